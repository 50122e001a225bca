import { type Row, toListItems } from '../../tables/core/table.ts'
import { fields } from './fields.ts'
import { type Condition, matchAll, matchAny, type Truth, UNKNOWN_CONDITION } from './rule.ts'

/** Returns the row of an ipset in the `ruleset` table. */
export type IpsetLookup = (name: string) => Row | undefined

/** These sets have no family, and match the packets of both IP versions. */
const VERSIONLESS_TYPES: readonly unknown[] = ['bitmap:port', 'hash:mac']

/**
 * Compiles `--match-set`.
 * @param sides `src` or `dst`, for each part of an element
 */
export function matchIpset(name: string, sides: readonly string[], findIpset: IpsetLookup): Condition {
  const row = findIpset(name)
  if (!row || !Array.isArray(row.entries)) return UNKNOWN_CONDITION
  const entries = toListItems(row.entries)
  if (row.tableName === 'list:set') {
    // The kernel does not nest lists.
    const members = entries.map((member) => matchIpset(member, sides, (one) => omitList(findIpset(one))))
    return (packet) => matchAny(members, packet)
  }
  const types = String(row.tableName).replace(/.*:/, '').split(',')
  if (sides.length < types.length) return () => false
  const version = VERSIONLESS_TYPES.includes(row.tableName) ? undefined : row.family === 'ip6' ? 6 : 4
  // The longest prefix decides, which may be an exception.
  const elements = entries
    .map((entry) => ({
      length: Number(/\/(\d+)/.exec(entry)?.[1] ?? 128),
      isMember: !entry.endsWith(' nomatch'),
      parts: types.map((type, i) => matchPart(type, entry.split(/[ ,]/)[i] ?? '', sides[i] === 'src')),
    }))
    .sort((a, b) => b.length - a.length)
  return (packet) => {
    if (packet.version !== (version ?? packet.version)) return false
    const possible = new Set<Truth>()
    const decisive = elements.find(({ parts, isMember }) => {
      const truth = matchAll(parts, packet)
      if (truth === undefined) possible.add(isMember)
      return truth
    })
    const result = decisive?.isMember ?? false
    return possible.has(!result) ? undefined : result
  }
}

const omitList = (row: Row | undefined) => (row?.tableName === 'list:set' ? undefined : row)

function matchPart(type: string, value: string, isSource: boolean): Condition {
  if (type === 'ip' || type === 'net') return fields[isSource ? 'source' : 'destination'].equals(value)
  if (type === 'iface' && !value.includes(':'))
    return fields[isSource ? 'input' : 'output'].equals(`"${value}"`)
  if (type !== 'port') return UNKNOWN_CONDITION
  const [port = '', protocol] = value.split(':').reverse()
  const protocols = (protocol ? [protocol] : ['tcp', 'udp']).map(fields.protocol.equals)
  const number = protocol?.startsWith('icmp')
    ? fields.icmpType.equals(port)
    : fields[isSource ? 'sourcePort' : 'destinationPort'].equals(port)
  const parts: Condition[] = [(packet) => matchAny(protocols, packet), number]
  return (packet) => matchAll(parts, packet)
}
