import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'

interface Example {
  readonly title: string
  /** What is typed, without `netq`, and what it tells. */
  readonly steps: readonly (readonly [words: string, tells: string])[]
}

/** By the topics of `netq example`. */
export const EXAMPLE_TOPICS: Readonly<Record<string, Example>> = {
  startup: {
    title: 'Have a node report to the telemetry servers, and see that it does',
    steps: [
      ['config add server 10.0.0.5 10.0.0.6 10.0.0.7', 'on the node: the three servers, or the one'],
      ['config restart agent', 'the agent uses them from now on'],
      ['config show server', 'how it gets on with each'],
      ['show agents', 'every node that reports, and whether it is heard of'],
    ],
  },
  'ha-setup': {
    title: 'Make a cluster of three telemetry servers',
    steps: [
      [
        'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7',
        'on each of the three, in any order; the first becomes the master',
      ],
      ['config ts show server', 'their roles, and whether all are in order'],
      ['config ts check', 'the same as an exit status, for scripts'],
      ['config ts step-down', 'before work on the master: the next one takes over'],
    ],
  },
  'check bgp': {
    title: 'Find out why a BGP session is down',
    steps: [
      ['check bgp', 'which sessions are not right, and which could not be judged'],
      ['check bgp explain', 'since when each is not, and what changed before'],
      ['check bgp hostnames leaf01,leaf02 exclude 3', 'of two nodes, by all tests but the last'],
      ['leaf01 show bgp', 'all sessions of one node'],
      ['leaf01 show interfaces physical peer', 'whether the cable leads where it should'],
      ['check mtu', 'a session that flaps is often an MTU that differs'],
    ],
  },
  'check upgrade': {
    title: 'Find out whether a change of the network did harm',
    steps: [
      ['check all save before-upgrade', 'before it; any time does as well, such as 2h'],
      ['check all against before-upgrade', 'after it: what fails since, what has healed, what is as it was'],
      ['diff before-upgrade now', 'what has changed besides'],
    ],
  },
  'check schedule': {
    title: 'Have the servers check by themselves, and tell when something fails',
    steps: [
      ['show validation', 'what came of every check the last time; each is made every hour'],
      ['config ts add validation peering type bgp every 5m', 'more often, and with a notification'],
      ['show validation peering', 'its last verdict, when that was, and how much was judged'],
      ['config ts add blueprint topology.dot', 'how the cables should be, for check topology'],
    ],
  },
  'check mtu': {
    title: 'Find links whose ends have different MTUs',
    steps: [
      ['check mtu', 'every link whose ends differ'],
      ['leaf01 show interfaces swp51', 'one end of it, with its MTU'],
      ['leaf01 show lldp swp51', 'who is at the other end'],
    ],
  },
  'find-duplicates': {
    title: 'Find an address that two nodes have',
    steps: [
      ['check addresses', 'all that are there twice'],
      ['show ip addresses 10.0.0.11', 'who has this one'],
      ['show ip routes 10.0.0.11/32 origin', 'who announces it'],
      ['show macs 00:02:00:00:00:11 origin', 'whose MAC address it is'],
    ],
  },
  'find-origin': {
    title: 'Find out where a route or a MAC address comes from',
    steps: [
      ['show ip routes 10.1.13.0/24 origin', 'the nodes that have it as their own'],
      ['show macs 00:02:00:00:00:11 origin', 'the node whose interface it is'],
      ['show ip neighbors 10.1.13.101', 'who has it for a neighbour, and behind which interface'],
      ['show mac-history 00:02:00:00:00:11', 'where it was learned since yesterday, and where it moved'],
      ['show address-history 10.1.13.101', 'who had that address, and by which MAC address'],
    ],
  },
  resolve: {
    title: 'Read whose the addresses in the output of other programs are',
    steps: [
      ['resolve', 'at the end of a pipe: ip route | netq resolve'],
      ['resolve vrf red', 'the same, for the addresses of a VRF'],
      ['resolve 10.1.13.101,00:02:00:00:00:11', 'whose these are, without a text'],
    ],
  },
  trace: {
    title: 'Find out where packets go, and where they get lost',
    steps: [
      ['trace 10.1.13.101 from server01', 'every way to that address, and where one ends before it'],
      ['trace 10.1.13.101 from 10.1.11.101 bidir', 'there and back'],
      ['trace 10.1.13.101 from leaf01 vrf red detail', 'in a VRF; a row for each node on the way'],
      ['trace 00:02:00:00:00:11 vlan 13 from leaf01', 'through bridges and VXLAN tunnels to a MAC address'],
      ['leaf01 show ip routes 10.1.13.101', 'what a node on the way goes by'],
    ],
  },
  past: {
    title: 'Find out how it was, and what changed since',
    steps: [
      ['leaf01 show bgp around 2h', 'how it was 2 hours ago; every show and check takes this'],
      ['show events level error between 1d and now', 'what went wrong since yesterday'],
      ['leaf01 show changes between 2h and now', 'all that changed on a node, the newest first'],
      ['show bgp changes', 'what became of every session in the last hour'],
      ['diff 2h now', 'what is different from 2 hours ago, whatever was in between'],
      ['config ts add moment before-upgrade', 'on a server: a name for this moment'],
      ['diff before-upgrade now', 'the name stands wherever a time can'],
    ],
  },
  query: {
    title: 'Ask what no other command answers, in SQL',
    steps: [
      [`query "select hostname, peerName, reason from bgp where state = 'failed'"`, 'any table as it is now'],
      ['query show tables', 'the tables; each has one of its changes besides, such as bgp_changes'],
      ['query show fields link_changes', 'the fields of one'],
      [
        `query "select hostname, interface, count(*) from link_changes where stateAfter = 'down' group by 1, 2" between 1d and now`,
        'how often each link went down since yesterday',
      ],
      ['query "select * from bgp" around 2h csv', 'all sessions of 2 hours ago, for a spreadsheet'],
      ['query "select * from link_changes" between 1d and now parquet links.parquet', 'for pandas or DuckDB'],
    ],
  },
  regexp: {
    title: 'Ask of several nodes or interfaces at once, by patterns as in a shell, in quotes',
    steps: [
      ["'leaf*' show interfaces", 'of all nodes whose names begin with leaf'],
      ["'leaf0[1-3]' show bgp", 'of leaf01, leaf02 and leaf03'],
      ["show interfaces 'swp5*'", 'swp5, swp51, swp52 ... of all nodes'],
    ],
  },
  stats: {
    title: 'See what interfaces count, and how fast',
    steps: [
      ['config add agent stats', 'on the node, and then: netq config restart agent'],
      ['leaf01 show interface-stats swp1', 'its rates of the last 5 minutes'],
      ['show interface-stats errors', 'only interfaces that count errors or drops'],
    ],
  },
}

const TOPICS = Object.keys(EXAMPLE_TOPICS)

/** `netq example [<topic>]` */
export async function printExample(args: QueryArguments, { io }: CommandContext): Promise<number> {
  const topic = TOPICS.find((one) => one.split(' ').every((word) => args[word]))
  if (topic === undefined) {
    const width = Math.max(...TOPICS.map((one) => one.length))
    const lines = TOPICS.map((one) => `netq example ${one.padEnd(width)}  ${EXAMPLE_TOPICS[one]!.title}\n`)
    await io.out(lines.join(''))
    return EXIT.success
  }
  const { title, steps } = EXAMPLE_TOPICS[topic]!
  await io.out(`${title}:\n${steps.map(([words, tells]) => `\n  netq ${words}\n      ${tells}\n`).join('')}`)
  return EXIT.success
}

export const EXAMPLE_USAGE = `example [${TOPICS.join('|')}]`
