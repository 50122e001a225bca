import type { Configured } from './faults.ts'

/** A row of the JSON answer of `netq show ...`. */
type Shown = Readonly<Record<string, unknown>>

/**
 * Two views of one thing: what netq shows of a node, and what the node itself says. Each is made a line a
 * row; the lines have to be the same.
 */
export interface View {
  /** After `netq`, without `json`. */
  readonly question: string
  readonly ours: (row: Shown) => string
  /** The command that says the same on the node, in words of its own: not those that the agent reads. */
  readonly asked: string
  readonly theirs: (output: string, self: Configured) => readonly string[]
}

const linesOf = (output: string) => output.split('\n').filter((line) => line.trim() !== '')
const isOwn = (address: string) => /^(127\.|::1$|fe80:)/.test(address)

/** The lines that the expression finds, made of its groups. */
const each = (pattern: RegExp) => (output: string) =>
  linesOf(output).flatMap((line) => pattern.exec(line)?.slice(1).join(' ') ?? [])

const addresses = (version: 4 | 6): View => ({
  question: `show ${version === 4 ? 'ip' : 'ipv6'} addresses`,
  ours: ({ interface: port, address }) => `${port} ${address}`,
  asked: `ip -${version} -o address`,
  theirs: (output) =>
    each(/^\d+: (\S+) +inet6? (\S+)/)(output).filter((line) => !/ (127\.|::1\/)/.test(line)),
})

const neighbours = (version: 4 | 6): View => ({
  question: `show ${version === 4 ? 'ip' : 'ipv6'} neighbors`,
  ours: ({ ipAddress, interface: port, macAddress }) => `${ipAddress} ${port} ${macAddress}`,
  asked: `ip -${version} neigh show nud all`,
  theirs: each(/^(\S+) dev (\S+) lladdr ([\da-f:]{17})(?! NOARP|.* (?:FAILED|INCOMPLETE))/),
})

const routes = (version: 4 | 6): View => ({
  question: `show ${version === 4 ? 'ip' : 'ipv6'} routes`,
  ours: ({ prefix, type, metric, nexthops }) =>
    `${type} ${prefix} metric ${metric}: ${[...(nexthops as string[])].sort()}`,
  asked: `ip -${version} -o route show table all`,
  theirs: (output) =>
    linesOf(output).flatMap((line) => {
      const [, type = 'unicast', dst = ''] =
        /^(?:(local|blackhole|broadcast|anycast|multicast) )?(\S+)/.exec(line) ?? []
      if (['broadcast', 'anycast', 'multicast'].includes(type) || isOwn(dst)) return []
      const whole = dst === 'default' ? (version === 4 ? '0.0.0.0/0' : '::/0') : dst
      const prefix = whole.includes('/') ? whole : `${whole}/${version === 4 ? 32 : 128}`
      const hops = [
        ...line.matchAll(/(?:via (?:inet6 )?(\S+) )?dev (\S+)((?: (?:weight \d+|onlink|dead|linkdown))*)/g),
      ]
      const nexthops = hops.map(([, via, dev, flags = '']) => {
        const notes = flags.match(/dead|linkdown/g) ?? []
        return `${via ? `${via}: ` : ''}${dev}${notes.length > 0 ? ` (${notes.join(', ')})` : ''}`
      })
      return [
        `${type} ${prefix} metric ${/ metric (\d+)/.exec(line)?.[1] ?? 0}: ${type === 'blackhole' ? '' : nexthops.sort()}`,
      ]
    }),
})

/** What is compared, a line each; whoever adds a table adds its line. */
export const views: readonly View[] = [
  {
    question: 'show interfaces',
    ours: ({ interface: port, macAddress, mtu, state }) =>
      `${port} ${macAddress ?? '00:00:00:00:00:00'} ${mtu} ${state}`,
    asked: 'ip -o link',
    theirs: (output) =>
      linesOf(output).map((line) => {
        const [, port, mtu] = /^\d+: ([^:@]+).* mtu (\d+)/.exec(line) ?? []
        const [, mac] = / link\/\w+ (\S+)/.exec(line) ?? []
        return `${port} ${mac} ${mtu} ${/[<,]LOWER_UP[,>]/.test(line) ? 'up' : 'down'}`
      }),
  },
  addresses(4),
  addresses(6),
  routes(4),
  routes(6),
  neighbours(4),
  neighbours(6),
  {
    question: 'show macs',
    ours: ({ macAddress, bridge, egressPort, vtep }) => `${macAddress} ${bridge} ${egressPort} ${vtep ?? ''}`,
    asked: 'bridge fdb show; bridge link show',
    theirs: (output) => {
      const vteps = new Map(
        linesOf(output).flatMap((line) => {
          const [, address, port, vtep] = /^(\S+) dev (\S+) dst (\S+)/.exec(line) ?? []
          return vtep === undefined ? [] : [[`${address} ${port}`, vtep]]
        }),
      )
      const bridged = linesOf(output).flatMap((line) => {
        const [, address, port, bridge] = /^(\S+) dev (\S+) .*?master (\S+)/.exec(line) ?? []
        return bridge === undefined
          ? []
          : [`${address} ${bridge} ${port} ${vteps.get(`${address} ${port}`) ?? ''}`]
      })
      // What a bridge has forgotten, its VXLAN device may still know.
      const tunnelled = [...vteps].flatMap(([entry, vtep]) => {
        const [address, port] = entry.split(' ')
        const place = `${address} ${new RegExp(`^\\d+: ${port}: .* master (\\S+)`, 'm').exec(output)?.[1]} `
        const isSaid = address === '00:00:00:00:00:00' || bridged.some((one) => one.startsWith(place))
        return isSaid ? [] : [`${place}${port} ${vtep}`]
      })
      return [...bridged, ...tunnelled]
    },
  },
  {
    question: 'show lldp',
    ours: ({ interface: port, peerHostname, peerInterface }) => `${port} ${peerHostname} ${peerInterface}`,
    // What is compared is the wiring itself.
    asked: ':',
    theirs: (_, { neighbours }) =>
      neighbours.map(({ port, peer, peerPort }) => `${port} ${peer.name} ${peerPort}`),
  },
  {
    question: 'show bgp',
    ours: ({ peerName, peerAsn, state, pfxRx }) =>
      `${peerName} ${peerAsn} ${state === 'established' ? pfxRx : state}`,
    asked: "vtysh -c 'show bgp summary' 2>&1",
    theirs: (output) => {
      // A table a family, each with the same neighbours: `leaf01(swp1) 4 65101 ... 00:00:03 2 3 N/A`.
      const rows = [...output.matchAll(/^(?:\S+\()?([\w.:]+)\)? +4 +(\d+)(?: +\d+){5} +\S+ +(\S+) +\d+ /gm)]
      return [...Map.groupBy(rows, ([, peer]) => peer)].map(([peer, same]) => {
        const counts = same.map(([, , , received]) => received)
        const [state] = counts.filter((one) => !/^\d+$/.test(one!))
        return `${peer} ${same[0]![2]} ${state === undefined ? counts.join('/') : /\(Admin\)/.test(state) ? 'shut down' : 'failed'}`
      })
    },
  },
  {
    question: 'show ospf',
    ours: ({ interface: port, daemon, area, neighborStates }) => {
      const full = (neighborStates as string[]).filter((state) => state === 'Full').length
      return daemon === 'ospfd' ? `${port} ${area} ${full}` : `${port} ${area}`
    },
    asked: "vtysh -c 'show ip ospf interface' -c 'show ipv6 ospf6 interface' 2>&1",
    theirs: (output) =>
      [
        // `swp1 is up`, then lines that are indented, and of version 3 `swp1 is up, type BROADCAST`.
        ...output.matchAll(
          /^(\S+) is up\n(?: .*\n)*? .*, Area ([\d.]+).*\n(?: .*\n)*? .*djacent neighbor count is (\d+)/gm,
        ),
        ...output.matchAll(/^(\S+) is up, type .*\n(?: .*\n)*? +Area ID ([\d.]+),/gm),
      ].map(([, ...found]) => found.join(' ')),
  },
  {
    question: 'show bfd',
    ours: ({ peer, state }) => `${peer} ${state}`,
    asked: "vtysh -c 'show bfd peers brief' 2>&1",
    theirs: each(/^\d+ +\S+ +(\S+) +(\S+) *$/),
  },
  {
    question: 'show evpn',
    ours: ({ vni, type, rd, inKernel }) => `${inKernel ? '*' : ''} ${vni} ${type} ${rd}`,
    asked: "vtysh -c 'show bgp l2vpn evpn vni' 2>&1",
    theirs: each(/^(\*?) +(\d+) +(L\d) +(\S+)/),
  },
  {
    question: 'show vxlan',
    ours: ({ vni, interface: port, replicationList }) => `${port} ${vni}: ${replicationList}`,
    asked: "ip -d -o link show type vxlan; bridge fdb show | grep '^00:00:00:00:00:00 '",
    theirs: (output) =>
      linesOf(output).flatMap((line) => {
        const [, port, vni] = /^\d+: ([^:@]+).* vxlan id (\d+)/.exec(line) ?? []
        const flooded = [...output.matchAll(new RegExp(`^\\S+ dev ${port} dst (\\S+)`, 'gm'))].map(
          ([, to]) => to,
        )
        return port === undefined ? [] : [`${port} ${vni}: ${flooded.sort()}`]
      }),
  },
  {
    question: 'show services',
    ours: ({ service, pid }) => `${service} ${pid}`,
    asked: 'ps -C watchfrr,zebra,staticd,bgpd,ospfd,ospf6d,bfdd -o comm=,pid=',
    theirs: each(/^(\S+) +(\d+)$/),
  },
]
