import type { ConfiguredNode } from './faults.ts'

/** A row of `netq show ... json`. */
type JsonRow = Readonly<Record<string, unknown>>

/**
 * Compares one `netq show` command with the node's own tools. Both sides are reduced to one line per row, and
 * the lines must match.
 */
export interface StateComparison {
  /** The command, without `netq` and `json`. */
  readonly query: string
  readonly formatRow: (row: JsonRow) => string
  /** The equivalent command on the node. It uses a different output format than the agent does. */
  readonly nodeCommand: string
  readonly parseNodeOutput: (output: string, self: ConfiguredNode) => readonly string[]
}

const splitLines = (output: string) => output.split('\n').filter((line) => line.trim() !== '')
const isLocalAddress = (address: string) => /^(127\.|::1$|fe80:)/.test(address)

/** Returns the capture groups of each matching line, joined by spaces. */
const extractGroups = (pattern: RegExp) => (output: string) =>
  splitLines(output).flatMap((line) => pattern.exec(line)?.slice(1).join(' ') ?? [])

const addresses = (version: 4 | 6): StateComparison => ({
  query: `show ${version === 4 ? 'ip' : 'ipv6'} addresses`,
  formatRow: ({ interface: port, address }) => `${port} ${address}`,
  nodeCommand: `ip -${version} -o address`,
  parseNodeOutput: (output) =>
    extractGroups(/^\d+: (\S+) +inet6? (\S+)/)(output).filter((line) => !/ (127\.|::1\/)/.test(line)),
})

const neighbors = (version: 4 | 6): StateComparison => ({
  query: `show ${version === 4 ? 'ip' : 'ipv6'} neighbors`,
  formatRow: ({ ipAddress, interface: port, macAddress }) => `${ipAddress} ${port} ${macAddress}`,
  nodeCommand: `ip -${version} neigh show nud all`,
  parseNodeOutput: extractGroups(/^(\S+) dev (\S+) lladdr ([\da-f:]{17})(?! NOARP|.* (?:FAILED|INCOMPLETE))/),
})

const routes = (version: 4 | 6): StateComparison => ({
  query: `show ${version === 4 ? 'ip' : 'ipv6'} routes`,
  formatRow: ({ prefix, type, metric, nexthops }) =>
    `${type} ${prefix} metric ${metric}: ${[...(nexthops as string[])].sort()}`,
  nodeCommand: `ip -${version} -o route show table all`,
  parseNodeOutput: (output) => {
    const entries = splitLines(output).flatMap((line) => {
      const [, type = 'unicast', dst = ''] =
        /^(?:(local|blackhole|broadcast|anycast|multicast) )?(\S+)/.exec(line) ?? []
      if (['broadcast', 'anycast', 'multicast'].includes(type) || isLocalAddress(dst)) return []
      const destination = dst === 'default' ? (version === 4 ? '0.0.0.0/0' : '::/0') : dst
      const prefix = destination.includes('/') ? destination : `${destination}/${version === 4 ? 32 : 128}`
      const hops = [
        ...line.matchAll(/(?:via (?:inet6 )?(\S+) )?dev (\S+)((?: (?:weight \d+|onlink|dead|linkdown))*)/g),
      ]
      const nexthops = hops.map(([, via, dev, flags = '']) => {
        const markers = flags.match(/dead|linkdown/g) ?? []
        return `${via ? `${via}: ` : ''}${dev}${markers.length > 0 ? ` (${markers.join(', ')})` : ''}`
      })
      const route = `${type} ${prefix} metric ${/ metric (\d+)/.exec(line)?.[1] ?? 0}`
      return [{ route, nexthops: type === 'blackhole' ? [] : nexthops }]
    })
    // An unnumbered address has a local route on each of its interfaces. netq shows them as one row.
    return [...Map.groupBy(entries, ({ route }) => route)].map(
      ([route, same]) => `${route}: ${same.flatMap(({ nexthops }) => nexthops).sort()}`,
    )
  },
})

/** Add an entry here for each new table. */
export const comparisons: readonly StateComparison[] = [
  {
    query: 'show interfaces',
    formatRow: ({ interface: port, macAddress, mtu, state }) =>
      `${port} ${macAddress ?? '00:00:00:00:00:00'} ${mtu} ${state}`,
    nodeCommand: 'ip -o link',
    parseNodeOutput: (output) =>
      splitLines(output).map((line) => {
        const [, port, mtu] = /^\d+: ([^:@]+).* mtu (\d+)/.exec(line) ?? []
        const [, mac] = / link\/\w+ (\S+)/.exec(line) ?? []
        return `${port} ${mac} ${mtu} ${/[<,]LOWER_UP[,>]/.test(line) ? 'up' : 'down'}`
      }),
  },
  addresses(4),
  addresses(6),
  routes(4),
  routes(6),
  neighbors(4),
  neighbors(6),
  {
    query: 'show macs',
    formatRow: ({ macAddress, bridge, egressPort, vtep }) =>
      `${macAddress} ${bridge} ${egressPort} ${vtep ?? ''}`,
    nodeCommand: 'bridge fdb show; bridge link show',
    parseNodeOutput: (output) => {
      const vteps = new Map(
        splitLines(output).flatMap((line) => {
          const [, address, port, vtep] = /^(\S+) dev (\S+) dst (\S+)/.exec(line) ?? []
          return vtep === undefined ? [] : [[`${address} ${port}`, vtep]]
        }),
      )
      const bridged = splitLines(output).flatMap((line) => {
        const [, address, port, bridge] = /^(\S+) dev (\S+) .*?master (\S+)/.exec(line) ?? []
        return bridge === undefined
          ? []
          : [`${address} ${bridge} ${port} ${vteps.get(`${address} ${port}`) ?? ''}`]
      })
      // A VXLAN device can keep an entry that its bridge has aged out.
      const tunnelled = [...vteps].flatMap(([entry, vtep]) => {
        const [address, port] = entry.split(' ')
        const prefix = `${address} ${new RegExp(`^\\d+: ${port}: .* master (\\S+)`, 'm').exec(output)?.[1]} `
        const isListed = address === '00:00:00:00:00:00' || bridged.some((one) => one.startsWith(prefix))
        return isListed ? [] : [`${prefix}${port} ${vtep}`]
      })
      return [...bridged, ...tunnelled]
    },
  },
  {
    query: 'show lldp',
    formatRow: ({ interface: port, peerHostname, peerInterface }) =>
      `${port} ${peerHostname} ${peerInterface}`,
    // The expected value is the topology itself.
    nodeCommand: ':',
    parseNodeOutput: (_, { neighbors }) =>
      neighbors.map(({ port, peer, peerPort }) => `${port} ${peer.name} ${peerPort}`),
  },
  {
    query: 'show bgp',
    formatRow: ({ peerName, peerAsn, state, pfxRx }) =>
      `${peerName} ${peerAsn} ${state === 'established' ? pfxRx : state}`,
    nodeCommand: "vtysh -c 'show bgp summary' 2>&1",
    parseNodeOutput: (output) => {
      // One table per address family, with the same neighbors: `leaf01(swp1) 4 65101 ... 00:00:03 2 3 N/A`.
      const rows = [...output.matchAll(/^(?:\S+\()?([\w.:]+)\)? +4 +(\d+)(?: +\d+){5} +\S+ +(\S+) +\d+ /gm)]
      return [...Map.groupBy(rows, ([, peer]) => peer)].map(([peer, same]) => {
        const counts = same.map(([, , , received]) => received)
        const [state] = counts.filter((one) => !/^\d+$/.test(one!))
        return `${peer} ${same[0]![2]} ${state === undefined ? counts.join('/') : /\(Admin\)/.test(state) ? 'shut down' : 'failed'}`
      })
    },
  },
  {
    query: 'show ospf',
    formatRow: ({ interface: port, daemon, area, neighborStates }) => {
      const full = (neighborStates as string[]).filter((state) => state === 'Full').length
      return daemon === 'ospfd' ? `${port} ${area} ${full}` : `${port} ${area}`
    },
    nodeCommand: "vtysh -c 'show ip ospf interface' -c 'show ipv6 ospf6 interface' 2>&1",
    parseNodeOutput: (output) =>
      [
        // Blocks start with `swp1 is up` (OSPFv2) or `swp1 is up, type BROADCAST` (OSPFv3).
        ...output.matchAll(
          /^(\S+) is up\n(?: .*\n)*? .*, Area ([\d.]+).*\n(?: .*\n)*? .*djacent neighbor count is (\d+)/gm,
        ),
        ...output.matchAll(/^(\S+) is up, type .*\n(?: .*\n)*? +Area ID ([\d.]+),/gm),
      ].map(([, ...found]) => found.join(' ')),
  },
  {
    query: 'show bfd',
    formatRow: ({ peer, state }) => `${peer} ${state}`,
    nodeCommand: "vtysh -c 'show bfd peers brief' 2>&1",
    parseNodeOutput: extractGroups(/^\d+ +\S+ +(\S+) +(\S+) *$/),
  },
  {
    query: 'show evpn',
    formatRow: ({ vni, type, rd, inKernel }) => `${inKernel ? '*' : ''} ${vni} ${type} ${rd}`,
    nodeCommand: "vtysh -c 'show bgp l2vpn evpn vni' 2>&1",
    parseNodeOutput: extractGroups(/^(\*?) +(\d+) +(L\d) +(\S+)/),
  },
  {
    query: 'show vxlan',
    formatRow: ({ vni, interface: port, replicationList }) => `${port} ${vni}: ${replicationList}`,
    nodeCommand: "ip -d -o link show type vxlan; bridge fdb show | grep '^00:00:00:00:00:00 '",
    parseNodeOutput: (output) =>
      splitLines(output).flatMap((line) => {
        const [, port, vni] = /^\d+: ([^:@]+).* vxlan id (\d+)/.exec(line) ?? []
        const flooded = [...output.matchAll(new RegExp(`^\\S+ dev ${port} dst (\\S+)`, 'gm'))].map(
          ([, to]) => to,
        )
        return port === undefined ? [] : [`${port} ${vni}: ${flooded.sort()}`]
      }),
  },
  {
    query: 'show services',
    formatRow: ({ service, pid }) => `${service} ${pid}`,
    nodeCommand: 'ps -C watchfrr,mgmtd,zebra,staticd,bgpd,ospfd,ospf6d,bfdd -o comm=,pid=',
    parseNodeOutput: extractGroups(/^(\S+) +(\d+)$/),
  },
]
