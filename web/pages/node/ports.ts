import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'

type Row = Readonly<Record<string, unknown>>

/** In bits per second. */
interface PortTraffic {
  readonly received: number
  readonly sent: number
}

export interface Port {
  readonly name: string
  readonly isManagement: boolean
  readonly traffic: PortTraffic | undefined
}

/** The rows of one host. */
export interface PortRows {
  readonly links: readonly Row[]
  readonly addresses: readonly Row[]
  /** From `interface-utilization` or `interface-stats`. */
  readonly counters: readonly Row[]
  /** The addresses of the telemetry servers. */
  readonly servers: readonly string[]
}

const PHYSICAL_TYPES: readonly unknown[] = ['swp', 'eth']
const MANAGEMENT_VRF = /^(mgmt|management)/i
const MANAGEMENT_NAME = /^(eth0|mgmt\d*|ma\d)$/

/** Lists the physical ports of a host in natural order. */
export function listPorts(rows: PortRows): Port[] {
  const physical = rows.links.filter(({ type }) => PHYSICAL_TYPES.includes(type))
  const names = [...new Set([...physical, ...rows.counters].map((row) => String(row.interface)))]
  const management = findManagementPorts(names, rows)
  const counters = new Map(rows.counters.map((row) => [row.interface, row]))
  return names.sort(naturalCompare).map((name) => ({
    name,
    isManagement: management.includes(name),
    traffic: toTraffic(counters.get(name)),
  }))
}

/** Uses the strongest evidence that the host offers. The name of a port is the last resort. */
function findManagementPorts(names: readonly string[], { links, addresses, servers }: PortRows): string[] {
  const byName = new Map(links.map((link) => [link.interface, link]))
  const isInManagementVrf = (name: unknown) => MANAGEMENT_VRF.test(String(byName.get(name)?.vrf))
  const inVrf = names.filter((name) => isInManagementVrf(name) || isInManagementVrf(byName.get(name)?.master))
  if (inVrf.length > 0) return inVrf
  const isSwitch = links.some(({ type }) => type === 'swp')
  const isOnServerSubnet = (name: string) =>
    addresses.some(
      (row) => row.interface === name && servers.some((server) => isInSubnet(server, String(row.address))),
    )
  // A member of a bond or bridge carries data, as does a switch port.
  const candidates = names.filter((name) => !byName.get(name)?.master && byName.get(name)?.type !== 'swp')
  const found = [
    isOnServerSubnet,
    (name: string) => isSwitch && byName.get(name)?.type === 'eth',
    (name: string) => MANAGEMENT_NAME.test(name),
  ]
    .map((isManagement) => candidates.filter(isManagement))
    .find((matches) => matches.length > 0)
  // A host without any other port is managed in-band.
  return found && found.length < names.length ? found : []
}

/** src/base/text/net/ip.ts needs Node's modules. */
function isInSubnet(address: string, subnet: string): boolean {
  const [network = '', length] = subnet.split('/')
  const bits = toBits(address)
  const networkBits = toBits(network)
  return bits.length === networkBits.length && bits.startsWith(networkBits.slice(0, Number(length ?? 128)))
}

function toBits(address: string): string {
  const isV6 = address.includes(':')
  const formatGroup = (group: string) =>
    Number.parseInt(group, isV6 ? 16 : 10)
      .toString(2)
      .padStart(isV6 ? 16 : 8, '0')
  const [head = '', tail = ''] = address
    .split('::')
    .map((part) => part.split(/[.:]/).filter(Boolean).map(formatGroup).join(''))
  return head.padEnd((isV6 ? 128 : 32) - tail.length, '0') + tail
}

function toTraffic(row: Row = {}): PortTraffic | undefined {
  const { rxBitsPerSecond, txBitsPerSecond, rxBytes, txBytes, seconds } = row
  if (typeof rxBitsPerSecond === 'number') return { received: rxBitsPerSecond, sent: Number(txBitsPerSecond) }
  if (typeof seconds !== 'number') return undefined
  return { received: (8 * Number(rxBytes)) / seconds, sent: (8 * Number(txBytes)) / seconds }
}

/** Returns undefined if the host has only management ports. */
export function findBusiestPort(ports: readonly Port[]): string | undefined {
  const getLoad = ({ traffic }: Port) => (traffic ? traffic.received + traffic.sent : -1)
  return ports.filter(({ isManagement }) => !isManagement).sort((a, b) => getLoad(b) - getLoad(a))[0]?.name
}
