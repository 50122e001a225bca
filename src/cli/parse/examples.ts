import type { CommandHandler } from '../core/command.ts'
import { printResult } from '../core/io.ts'

interface Example {
  readonly title: string
  /** Maps each command line, without `netq`, to its explanation. */
  readonly steps: Readonly<Record<string, string>>
}

/** The walkthroughs of `netq example`, by topic. */
export const EXAMPLE_TOPICS: Readonly<Record<string, Example>> = {
  startup: {
    title: 'Connect a node to the telemetry servers and verify that it reports',
    steps: {
      'config add server 10.0.0.5 10.0.0.6 10.0.0.7':
        'on the node: list all three servers, or the standalone server',
      'config restart agent': 'apply the change',
      'config show server': 'show the status of each connection',
      'show agents': 'list all nodes with their heartbeat status',
    },
  },
  'ha-setup': {
    title: 'Form a cluster of three telemetry servers',
    steps: {
      'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7':
        'run on all three servers, in any order; the first address becomes the master',
      'config ts show server': 'show the role and health of each server',
      'config ts check': 'report cluster health as an exit status, for scripts',
      'config ts step-down': 'switch over to a replica before maintenance on the master',
    },
  },
  'check bgp': {
    title: 'Find out why a BGP session is down',
    steps: {
      'check bgp': 'list failed sessions and sessions that could not be checked',
      'check bgp explain': 'show when each failure began and what changed just before it',
      'check bgp hostnames leaf01,leaf02 exclude 3': 'check two nodes, skipping test 3',
      'leaf01 show bgp': 'list all sessions of one node',
      'leaf01 show interfaces physical peer': 'verify the cabling',
      'check mtu': 'an MTU mismatch is a common cause of flapping sessions',
    },
  },
  'check upgrade': {
    title: 'Check for regressions after a network change',
    steps: {
      'check all save before-upgrade':
        'before the change, save a snapshot; optional, because a time such as 2h also works',
      'check all against before-upgrade': 'after the change, list new, resolved and unchanged failures',
      'diff before-upgrade now': 'list all other differences',
    },
  },
  'check schedule': {
    title: 'Keep a history of the results of checks',
    steps: {
      'show validation': 'show the current result of each check',
      'add validation peering type bgp every 5m': 'keep a row of history for every five minutes',
      'show validation peering': 'show its result and the number of items checked',
      'add blueprint topology.dot': 'set the expected cabling for check topology',
    },
  },
  'check mtu': {
    title: 'Find MTU mismatches',
    steps: {
      'check mtu': 'list all links with an MTU mismatch',
      'leaf01 show interfaces swp51': 'show one end of a link, with its MTU',
      'leaf01 show lldp swp51': 'find the peer at the other end',
    },
  },
  'find-duplicates': {
    title: 'Find duplicate addresses',
    steps: {
      'check addresses': 'list all duplicate addresses',
      'show ip addresses 10.0.0.11': 'find the nodes that have this address',
      'show ip routes 10.0.0.11/32 origin': 'find the nodes that originate its route',
      'show macs 00:02:00:00:00:11 origin': 'find the owner of a MAC address',
    },
  },
  'find-origin': {
    title: 'Find the origin of a route or MAC address',
    steps: {
      'show ip routes 10.1.13.0/24 origin': 'find the nodes that originate the route',
      'show macs 00:02:00:00:00:11 origin': 'find the node that owns the MAC address',
      'show ip neighbors 10.1.13.101': 'find the nodes and interfaces that have a neighbor entry for it',
      'show mac-history 00:02:00:00:00:11': 'show where the MAC address was learned or moved in the last day',
      'show address-history 10.1.13.101': 'show which hosts and MAC addresses have used this IP address',
    },
  },
  resolve: {
    title: 'Annotate addresses in command output with their host and interface',
    steps: {
      resolve: 'use it as a filter: ip route | netq resolve',
      'resolve vrf red': 'resolve the addresses within a VRF',
      'resolve 10.1.13.101,00:02:00:00:00:11': 'look up addresses directly',
    },
  },
  trace: {
    title: 'Trace the path of packets and find where they are dropped',
    steps: {
      'trace 10.1.13.101 from server01': 'show all paths to the address and any points of failure',
      'trace 10.1.13.101 from 10.1.11.101 bidir': 'trace the forward and return paths',
      'trace server03 from server01 between 2h and now': 'list when the path worked, changed or dropped',
      'trace 10.1.13.101 from leaf01 vrf red detail': 'trace within a VRF, with one row per hop',
      'trace 00:02:00:00:00:11 vlan 13 from leaf01':
        'trace to a MAC address through bridges and VXLAN tunnels',
      'leaf01 show ip routes 10.1.13.101': 'show the route used at a specific hop',
    },
  },
  history: {
    title: 'View historical network state and changes',
    steps: {
      'leaf01 show bgp around 2h':
        'show the state 2 hours ago; around also works with other show and check commands',
      'show events level error between 1d and now': 'list errors from the last 24 hours',
      'leaf01 show changes between 2h and now': 'list all changes on a node, newest first',
      'show bgp changes': 'list BGP session changes in the last hour',
      'diff 2h now': 'show the net difference between 2 hours ago and now',
      'add snapshot before-upgrade': 'on a server: save the current time as a snapshot',
      'diff before-upgrade now': 'use the snapshot name wherever a time is accepted',
    },
  },
  query: {
    title: 'Query the network with SQL',
    steps: {
      'query "select hostname, peerName, reason from bgp where state = \'failed\'"':
        'query the current state of any table',
      'query show tables': 'list the tables; each also has a change table, such as bgp_changes',
      'query show fields link_changes': 'list the fields of a table',
      'query "select hostname, interface, count(*) from link_changes where stateAfter = \'down\' group by 1, 2" between 1d and now':
        'count how often each link went down in the last day',
      'query "select * from bgp" around 2h csv': 'export all sessions as of 2 hours ago as CSV',
      'query "select * from link_changes" between 1d and now parquet links.parquet':
        'export to Parquet, for pandas or DuckDB',
    },
  },
  regexp: {
    title: 'Select several nodes or interfaces with quoted shell-style patterns',
    steps: {
      "'leaf*' show interfaces": 'all nodes whose names start with leaf',
      "'leaf0[1-3]' show bgp": 'leaf01, leaf02 and leaf03',
      "show interfaces 'swp5*'": 'swp5, swp51, swp52 and so on, on all nodes',
    },
  },
  stats: {
    title: 'View interface counters and rates',
    steps: {
      'config add agent stats': 'enable statistics on the node, then run: netq config restart agent',
      'leaf01 show interface-stats swp1': 'show traffic rates for one interface over the last 5 minutes',
      'show interface-utilization': "show the current traffic in percent of each port's speed",
      'show interface-stats errors': 'list only interfaces with errors or drops',
    },
  },
}

const TOPICS = Object.keys(EXAMPLE_TOPICS)

export const printExample: CommandHandler = async (args, { io }) => {
  const topic = TOPICS.find((name) => name.split(' ').every((word) => args[word]))
  if (topic === undefined) {
    const width = Math.max(...TOPICS.map((name) => name.length))
    const lines = TOPICS.map((name) => `netq example ${name.padEnd(width)}  ${EXAMPLE_TOPICS[name]!.title}\n`)
    return printResult(io, lines.join(''))
  }
  const { title, steps } = EXAMPLE_TOPICS[topic]!
  const lines = Object.entries(steps).map(
    ([words, explanation]) => `\n  netq ${words}\n      ${explanation}\n`,
  )
  return printResult(io, `${title}:\n${lines.join('')}`)
}

export const EXAMPLE_USAGE = `example [${TOPICS.join('|')}]`
