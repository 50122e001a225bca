/** The addresses and ports that IPVS serves. Its real servers are not collected. */

import { isInSubnet } from '../../base/text/net/ip.ts'
import { type Row, toListItems } from '../../tables/core/table.ts'
import { type Mark, toMark } from './marks.ts'
import type { Port } from './rule.ts'

/** One end of a connection. What is undefined may have any value. */
export interface ServiceEnd {
  readonly protocol: 'tcp' | 'udp' | undefined
  readonly ip: string
  readonly port: Port
  readonly mark: Mark
}

/** Returns the entries of a node's `ruleset` rows that stand for virtual services. */
export const listVirtualServices = (rows: readonly Row[]): readonly string[] =>
  rows.flatMap(({ kind, entries }) => (kind === 'ipvs' ? toListItems(entries) : []))

/** True if IPVS may take the connections to this end. */
export function isVirtualService(services: readonly string[], end: ServiceEnd): boolean {
  return services.some((service) => {
    const [type, address = '', port] = service.split(' ')
    if (type === 'fwmark') return toMark(Number(address), end.mark.unknownBits).value === end.mark.value
    if (type !== (end.protocol ?? type)) return false
    if (port !== '0' && end.port !== undefined && port !== String(end.port)) return false
    return address.includes('/') ? isInSubnet(address, end.ip) : address === end.ip
  })
}
