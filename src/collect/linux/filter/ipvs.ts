import { formatIp, type IpPrefix, parsePrefix } from '../../../base/text/net/ip.ts'
import { defineSysctlSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'

/** Keeps the row below 32,000 characters. */
const MAX_VIRTUAL_SERVICES = 600
const PREFIX_STEP_BITS = 8

/** The file exists while the module is loaded. Reading it, unlike `ipvsadm`, does not load the module. */
export const ipvsSource = { ...defineSysctlSource('IPVS', []), files: ['/proc/net/ip_vs'] }

interface VirtualService {
  readonly protocol: string
  readonly address: IpPrefix
  readonly port: number
}

/** Returns the row of the `ruleset` table with the virtual services, if there are any. */
export function parseVirtualServices(output = ''): Row[] {
  const services = [...output.matchAll(/^(TCP|UDP) +(?:\[(\S+)\]|(\w{8})):(\w{4}) /gm)].flatMap(
    ([, protocol, ipv6, ipv4 = '', port]): VirtualService | [] => {
      const address = parsePrefix(ipv6 ?? Buffer.from(ipv4, 'hex').join('.'))
      return address ? { protocol: protocol!.toLowerCase(), address, port: Number(`0x${port}`) } : []
    },
  )
  const marks = [...output.matchAll(/^FWM +(\w{8}) /gm)].map(([, mark]) => `fwmark 0x${mark}`)
  const entries = [...formatWithinLimit(services), ...new Set(marks)].sort()
  if (entries.length === 0) return []
  const set = { type: 'set', hook: null, priority: null, devices: null, policy: null }
  return [{ kind: 'ipvs', family: 'inet', tableName: 'ipvs', name: 'services', ...set, entries }]
}

const formatService = ({ protocol, address, port }: VirtualService): string =>
  `${protocol} ${formatIp(address)} ${port}`

function formatCoveringPrefix({ protocol, address }: VirtualService, hostBits: number): string {
  const bits = (address.bits >> BigInt(hostBits)) << BigInt(hostBits)
  return `${protocol} ${formatIp({ ...address, bits })}/${Math.max(0, address.length - hostBits)} 0`
}

/** Beyond the limit, the ports are left out, and then ever shorter prefixes stand for the addresses. */
function formatWithinLimit(services: readonly VirtualService[]): string[] {
  let entries = services.map(formatService)
  for (let hostBits = 0; entries.length > MAX_VIRTUAL_SERVICES; hostBits += PREFIX_STEP_BITS)
    entries = [...new Set(services.map((service) => formatCoveringPrefix(service, hostBits)))]
  return entries
}
