import type { SqlColumnType } from '../../src/protocol/query/sql-column.ts'
import { AFTER_SUFFIX, BEFORE_SUFFIX, type SqlView, sqlViews } from '../../src/query/sql/views.ts'
import { getCommandName } from './cli.ts'
import {
  bullets,
  codeBlock,
  codeList,
  linkToHeading,
  page,
  prose,
  requireDescriptions,
  table,
} from './markdown.ts'

/** The description of each table, by section. */
const SECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Interfaces: {
    link: `Interfaces of all kinds. \`state\` is the operational state and \`adminState\` the configured one.
      \`kind\` is the kernel's link kind, or null for hardware. \`lacp\` applies to members of a bond or team,
      and \`active\` lists the members that carry traffic. A team's \`mode\` and \`active\` are null while
      teamd does not respond. \`vtep\` is the local address of a VXLAN interface;
      \`local\` and \`remote\` are the endpoints of other tunnels.`,
    port: 'Physical ports. `module` is the transceiver type, `empty`, `RJ45`, or null if it is not reported.',
    probe: 'Results of the pings that agents send while [probes](../guides/probes.md) are on.',
    flow_probe: 'Results of the [probes of intent rules](../guides/flows.md#probe-a-flow).',
    socket: 'The summary of the TCP sockets, while [flow learning](../guides/flows.md#learn-flows) is on.',
    retransmission: `TCP retransmissions toward monitored nodes, while \`passive-loss\` is on. A host that measures
      them has one row of the \`kind\` \`status\`. A \`lossy\` row exists while the connections from \`source\` to
      \`target\` retransmit clearly more than is normal for them. \`lossPercent\` moves in coarse steps, and 1
      also stands for less.`,
    lldp: 'LLDP neighbors, as reported by lldpd.',
    interface_stats: `Interface counters over the last 5 minutes, from the nodes that collect
      [statistics](../guides/statistics.md). This table has no change table, and custom checks cannot use it.`,
  },
  'Layer 2': {
    mac: `Bridge MAC addresses. \`origin\` marks the host's own addresses, and \`remote\` those behind another
      VTEP (\`vtep\`). Multicast groups, flood lists and NIC filters are excluded. In JSON, an entry that cannot
      move to another port also has \`sticky\`.`,
    vlan: `Bridges and other interfaces that carry VLANs. \`svis\` lists the VLANs that have a VLAN interface on
      the bridge. \`ports\` lists each bridge port with its VLANs, such as \`swp1 1 20-30\`.`,
    vxlan: 'The VNIs of VXLAN interfaces, with their flood lists. `protocol` is the source of the list.',
    stp: `Bridges that run a spanning tree. \`blocked\` includes ports that are not forwarding yet. Only mstpd
      counts \`topologyChanges\`.`,
    clag: `MLAG pairs. \`dual\` lists the bonds and VNIs that are up on both switches, \`single\` those that are
      up only on this one, and \`down\` those that clagd holds down.`,
  },
  'Layer 3': {
    address: 'IPv4 and IPv6 interface addresses, except 127.0.0.0/8 and ::1.',
    neighbor: 'IPv4 and IPv6 neighbors that have a resolved MAC address.',
    route: `IPv4 and IPv6 routes of all VRFs. \`origin\` marks local addresses and connected networks.
      Multicast, broadcast, anycast, 127.0.0.0/8, ::1 and fe80::/10 are excluded.`,
    rule: 'IPv4 and IPv6 policy routing rules.',
    tunnel: `GRE and IP-in-IP [tunnels](../guides/tunnels.md). \`state\` is \`up\`, \`down\` or \`shutdown\`. A null
      \`local\` or \`remote\` means any address, and a null \`ttl\` that of the inner packet.`,
    wireguard: `[WireGuard](../guides/tunnels.md) peers. \`keyId\` and \`peer\` are digests of the public keys; an
      interface without peers has a row with a null \`peer\`. \`state\` is \`up\`, \`idle\` or \`down\`.
      \`lastHandshake\` is in seconds since the epoch, and null while the state is \`up\`.`,
    forwarding: `The settings of each interface that decide whether packets pass. \`ipv4Forwarding\` and
      \`ipv6Forwarding\` apply to packets received on it. Sysctls have their effective values, with \`all\` taken
      into account. \`portState\` to \`neighborSuppression\` apply to bridge ports, and \`udpPort\`, \`ttl\` and
      \`underlay\` to VXLAN interfaces.`,
    ruleset: 'The netfilter chains and sets that traces evaluate. Null `entries` are not known.',
    kube_service: `The Kubernetes services in kube-proxy's rules, with a row for each address. \`type\` is
      \`cluster-ip\`, \`external-ip\`, \`load-balancer\` or \`node-port\`, whose \`address\` is null.
      \`trafficPolicy\` is \`cluster\`, \`local\`, or null without endpoints. \`localEndpoints\` is null unless
      it is \`local\`.`,
    filter: `The nftables and iptables chains, tc filters, XDP programs and qdiscs that can drop packets. A null
      \`interface\` means all. \`drops\` is \`all\`, \`some\`, \`none\`, or null without a counter. \`dropped\` is
      the counter, rounded down to a power of ten.`,
  },
  'Routing protocols': {
    bgp: `BGP sessions. \`state\` is \`established\`, \`shut down\` or \`failed\`, which covers Idle, Connect and
      Active. \`reason\` is the daemon's reason for the failure.`,
    bgp_prefixes: 'The number of prefixes received in each BGP session. Join it to `bgp` on the key.',
    bgp_details: `The parameters and counters of each BGP session. Join it to \`bgp\` on the key. Timers are in
      seconds, and \`holdTime\` and \`keepalive\` are the negotiated values. \`lastReset\` is in seconds since
      the epoch. \`activeFamilies\` are the configured address families; a neighbor without any has no row in
      \`bgp\`. \`missingPolicies\` lists where eBGP discards all routes for lack of a policy, such as
      \`ipv4Unicast in\`.`,
    ospf: `OSPF interfaces and their neighbors. \`daemon\` is \`ospfd\`, an instance such as \`ospfd-1\`, or
      \`ospf6d\` for OSPFv3. For BIRD, it is \`bird/<protocol>/ospfd\` or \`bird/<protocol>/ospf6d\`. \`state\` is the state of the neighbors, or the reason that there are none.
      Intervals are in seconds.`,
    isis: `IS-IS and OpenFabric interfaces. \`area\` is the tag of \`router isis\`. \`state\` is the state of
      the adjacencies, or the reason that there are none. The four neighbor lists are parallel, and on a LAN a
      neighbor has one entry per level.`,
    rip: `RIP and RIPng instances. \`interfaces\` are up and send updates. \`neighbors\` are the addresses from which
      updates arrive. Times are in seconds.`,
    neighbor_state: `The ARP and NDP entries of gateways that have \`failed\`, and up to 100 \`permanent\` entries.`,
    bgp_ranges: 'The prefixes from which FRR accepts BGP sessions without a configured neighbor.',
    bfd: `BFD sessions. \`state\` is \`up\`, \`down\`, \`init\` or \`shutdown\`. \`diagnostic\` and
      \`peerDiagnostic\` are the local and remote reasons for going down. Intervals and \`detectionTime\` are in
      milliseconds.`,
    vrrp: `The VRRP routers of FRR's \`vrrpd\` and of \`keepalived\`. \`state\` is \`master\`, \`backup\`, \`fault\`,
      \`stopped\`, \`shutdown\` or \`unknown\`. \`interval\` is in milliseconds. Only keepalived reports \`name\` and \`vrf\`.`,
    evpn: `EVPN layer 2 and layer 3 VNIs. \`inKernel\` is true if the kernel has an interface for the VNI.
      \`vtepIp\` is the local VTEP. \`duplicates\` lists the MAC and IP addresses flagged by duplicate address
      detection. \`state\` is \`up\` or \`down\` for a layer 3 VNI.`,
  },
  Hosts: {
    alerts: `Open and recently resolved alerts. \`conditions\` is their number. This table has no change table,
      and custom checks cannot use it.`,
    agents: 'Agents and their [heartbeat status](../concepts/data-freshness.md). It has no change table.',
    labels: 'The [labels](../guides/labels.md) of the agents, one row per key. It has no change table.',
    services: `systemd services, FRR daemons and [user commands](configuration.md#user-commands). \`status\` is
      \`ok\`, \`warning\` (starting or stopping), \`error\` (should be running, or the command fails) or \`fail\`
      (crashed). \`monitored\` means that a supervisor restarts the service. \`since\` is the start time in
      seconds since the epoch.`,
    sensors: `Temperature sensors, fans, power supplies and voltage regulators: \`type\` is \`temp\`,
      \`fan\`, \`psu\` or \`regulator\`. \`state\` is \`ok\`, \`high\`, \`crit\`, \`absent\`
      or \`bad\`. Readings are not stored.`,
    config: `The running configuration, one row per line, with secrets masked. \`source\` is \`frr\`,
      \`sysctl\`, \`nftables\`, \`iptables\` or \`tc\`. \`section\` is the enclosing context, and is empty at the
      top level. \`moves\` counts how often a filter rule was reordered since the agent started.`,
    config_order: 'The order of the configuration lines within their source. Join it to `config` on the key.',
    ntp: `Clock synchronization. A host without a time daemon has no row. \`ntpSync\` is \`yes\`, \`no\`, or
      \`unknown\` if the daemon runs but does not respond.`,
  },
  Containers: {
    docker_summary: 'The Docker version and the container counts of each host.',
    docker_container: "Docker containers, including stopped ones. `ip` lists the container's addresses.",
    docker_network: 'Docker networks.',
    docker_service: 'Docker Swarm services, as reported by managers.',
    containerd: 'containerd containers. Kubernetes uses the namespace `k8s.io`.',
  },
  Inventory: {
    inventory: 'A summary of each host: switch model, operating system, CPU and ASIC.',
    asic: 'Broadcom and Mellanox switch ASICs.',
    board: 'The vendor, model and serial number of the board.',
    cpu: 'The CPU architecture, model, frequency and core count.',
    disk: 'Disks.',
    license: 'The license status of the switches that require a license.',
    memory: 'Memory modules, or the total memory if the host does not report modules.',
    os: 'The name and version of the operating system.',
  },
}

const TYPES = {
  text: ['A string', 'A string'],
  integer: ['An integer', 'A number'],
  boolean: ['1 or 0', '`true` or `false`'],
  list: ['A JSON array as text; expand it with `json_each`', 'An array of strings'],
  time: ['ISO 8601 text in UTC, such as `2026-11-23T15:00:00.000Z`', 'The same text'],
} satisfies Partial<Record<SqlColumnType, readonly [string, string]>>

export function renderTablesPage(): string {
  const views = new Map(sqlViews.flatMap((view) => (view.isChangeLog ? [] : [[view.name, view] as const])))
  requireDescriptions('table', [...views.keys()], Object.values(SECTIONS).flatMap(Object.keys))
  return page(
    'Tables reference',
    prose(`netq stores the state of the network in tables. This page lists their fields as
      [SQL queries](../guides/sql.md) and [custom checks](../guides/custom-checks.md) see them. The key is the
      set of fields that identifies a row. \`lastChanged\` is the time of the row's last change. A field that
      does not apply to a row is null.`),
    codeBlock('sh', 'netq query show tables\nnetq query show fields bgp'),
    bullets(
      Object.entries(SECTIONS).map(
        ([title, descriptions]) => `${title}: ${Object.keys(descriptions).map(linkToHeading).join(', ')}`,
      ),
    ),
    '## Types',
    table(
      ['Type', 'In SQL', 'In the `json` output of `netq query`'],
      Object.entries(TYPES).map(([type, forms]) => [type, ...forms]),
    ),
    '## Change tables',
    prose(`A table such as \`link\` has a change table, \`link_changes\`, with one row per change. It has the key
      fields of its table, \`dbState\` (\`Add\`, \`Update\` or \`Del\`) and \`lastChanged\`, the time of the change.
      Every other field appears twice: \`mtu\` becomes \`mtu${BEFORE_SUFFIX}\` and \`mtu${AFTER_SUFFIX}\`.`),
    codeBlock(
      'sh',
      'netq query "select hostname, interface, mtuBefore, mtuAfter from link_changes" between 1d and now',
    ),
    Object.entries(SECTIONS).flatMap(([title, descriptions]) => [
      `## ${title}`,
      ...Object.entries(descriptions).flatMap(([name, text]) => renderView(views.get(name)!, text)),
    ]),
  )
}

function renderView({ name, fields, keys, table: source }: SqlView, description: string): string[] {
  const commands = [...new Set(source?.shows.map((show) => `netq ${getCommandName(show)}`))]
  const byType = Map.groupBy(Object.keys(fields), (field) => fields[field]!)
  return [
    `### ${name}`,
    prose(description),
    bullets([`Key: ${codeList(keys)}`, ...(commands.length > 0 ? [`Shown by: ${codeList(commands)}`] : [])]),
    table(
      ['Type', 'Fields'],
      [...byType].map(([type, names]) => [type, codeList(names)]),
    ),
  ]
}
