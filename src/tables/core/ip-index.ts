import { formatIp, type IpPrefix, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { TableIndexSpec } from './table.ts'

/** The same values recur on every host, and parsing one costs more than the rest of indexing its row. */
const MAX_REMEMBERED_VALUES = 50_000

/** Returns the canonical text of the network that contains a prefix. */
export const formatNetwork = (prefix: IpPrefix): string =>
  `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`

/** Indexes a field of IP addresses, or of networks with their lengths. The kind is the IP version. */
export function createIpIndex(field: string, holds: 'addresses' | 'networks'): TableIndexSpec {
  const format = holds === 'networks' ? formatNetwork : formatIp
  const kinds = new Map<string, string>()
  const classify = (value: string) => {
    const known = kinds.get(value)
    if (known !== undefined) return known
    const prefix = parsePrefix(value)
    if (!prefix || format(prefix) !== value) return undefined
    if (kinds.size === MAX_REMEMBERED_VALUES) kinds.clear()
    const kind = prefix.version === 4 ? 'ipv4' : 'ipv6'
    kinds.set(value, kind)
    return kind
  }
  return { field, classify }
}
