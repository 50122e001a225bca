import { isIPv4, isIPv6 } from 'node:net'
import { parseTypedHostIp, parseTypedIp } from '../../base/text/net/typed-address.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { UsageGrammar } from './grammar.ts'
import { findPlaceholderType } from './placeholder-types.ts'

/** Values that hold a name, a pattern or an IP address. */
const PEER_VALUES = ['bgp-session', 'bfd-peer', 'probe-target']

/** Rewrites addresses in their canonical spelling, which handlers and servers of every release understand. */
export function normalizeArguments(
  grammar: UsageGrammar,
  args: QueryArguments,
): Record<string, string | true> {
  const result: Record<string, string | true> = {}
  for (const [name, value] of Object.entries(args)) {
    const normalize = PEER_VALUES.includes(name) ? parseTypedHostIp : findPlaceholderType(name)?.normalize
    result[name] = typeof value === 'string' ? (normalize?.(value) ?? value) : true
  }
  // In an IPv6 table, an IPv4-mapped address does not stand for the IPv4 address.
  if (
    grammar.prefixes.some((prefix) => prefix.endsWith('ipv6')) &&
    typeof args.ip === 'string' &&
    isIPv6(args.ip) &&
    isIPv4(String(result.ip))
  )
    result.ip = args.ip
  const zone = parseTypedIp(String(args.ip ?? args['ip/prefixlen'] ?? ''))?.zone
  if (zone === undefined) return result
  // A query selects the zone's interface. An address to connect to needs its zone.
  if (grammar.values.includes('remote-interface')) result['remote-interface'] ??= zone
  else if (grammar.prefixes[0] === 'config') result.ip = `${result.ip}%${zone}`
  return result
}
