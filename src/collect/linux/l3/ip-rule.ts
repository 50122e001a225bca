import {
  defineExecSource,
  type JsonObject,
  type TableSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { ipRuleTable } from '../../../tables/l3/ip-rule.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseInterfaces } from '../link/interface-source.ts'
import { createRouteTableLookup, defineTableNameSource } from './route-tables.ts'

/** The errors of a kernel that was booted without IPv6, or built without policy routing. */
const NO_RULES_PATTERN = /(family|operation) not supported/i

/** Netlink reports every rule change, so the periodic poll only catches missed events. */
const ruleSources: readonly TableSource[] = ([4, 6] as const).map((version) => ({
  ...defineExecSource(['ip', `-${version}`, '-d', '-j', 'rule', 'show'], {
    triggers: ['rule'],
    isEventDriven: true,
  }),
  toEmptyOutput: (_, stderr) => (NO_RULES_PATTERN.test(stderr) ? '[]' : undefined),
}))
/** Not `interfaceSource`, because tables that share a source wait for each other. */
const vrfSource = defineExecSource(['ip', '-d', '-j', 'link', 'show', 'type', 'vrf'], {
  triggers: ['link'],
  isEventDriven: true,
})

export const linuxIpRuleTable = defineLinuxTable(ipRuleTable, {
  sources: [...ruleSources, vrfSource, defineTableNameSource('rule table names', ['rule', 'link'])],
  parse: ([ipv4, ipv6, vrfs, tableNames]) => {
    const findTable = createRouteTableLookup(parseInterfaces(vrfs?.trim() || '[]'), tableNames)
    return [ipv4, ipv6].flatMap((output = '[]', i) =>
      parseJsonObjects(output, ruleSources[i]!, ['src']).map((item) => {
        const table = getString(item, 'table')
        return toRuleRow(table ? { ...item, table: findTable(table).name } : item, i === 0 ? 4 : 6)
      }),
    )
  },
})

function toRuleRow(item: JsonObject, version: 4 | 6): Row {
  return {
    version,
    priority: getNumber(item, 'priority') ?? 0,
    packets: formatSelector(item),
    action: formatAction(item),
    protocol: getString(item, 'protocol') ?? null,
  }
}

/** Maps the JSON keys of rule selectors to their `ip rule` keywords. */
const SELECTOR_KEYWORDS: Readonly<Record<string, string>> = {
  tos: 'tos',
  dscp: 'dscp',
  fwmark: 'fwmark',
  iif: 'iif',
  oif: 'oif',
  ipproto: 'ipproto',
  uid_start: 'uidrange',
  sport: 'sport',
  sport_start: 'sport',
  dport: 'dport',
  dport_start: 'dport',
  tun_id: 'tun_id',
  flowlabel: 'flowlabel',
}
/** The separator and JSON key of each selector's range end or mask. */
const SELECTOR_SUFFIXES: Readonly<Record<string, readonly [sign: string, field: string]>> = {
  uid_start: ['-', 'uid_end'],
  sport_start: ['-', 'sport_end'],
  dport_start: ['-', 'dport_end'],
  fwmark: ['/', 'fwmask'],
  sport: ['/', 'sport_mask'],
  dport: ['/', 'dport_mask'],
  dscp: ['/', 'dscp_mask'],
  flowlabel: ['/', 'flowlabel_mask'],
}
/** All-ones masks, which `ip` prints only in JSON. */
const FULL_MASKS: Readonly<Record<string, number>> = {
  sport: 0xffff,
  dport: 0xffff,
  dscp: 0x3f,
  flowlabel: 0xfffff,
}

/** The JSON keys that are formatted by name, or that do not select packets. */
const KNOWN_KEYS: ReadonlySet<string> = new Set([
  ...Object.keys(SELECTOR_KEYWORDS),
  ...Object.values(SELECTOR_SUFFIXES).map(([, field]) => field),
  ...['priority', 'protocol', 'not', 'src', 'srclen', 'dst', 'dstlen', 'iif_detached', 'oif_detached'],
  ...['table', 'suppress_prefixlen', 'suppress_ifgroup', 'l3mdev', 'goto', 'unresolved', 'nop', 'action'],
  ...['flow_from', 'flow_to', 'masquerade', 'nat_gateway', 'offload', 'trap'],
])

/** Formats a selector as `ip rule` does, e.g. `from 10.0.0.0/8 to 192.0.2.0/24 iif swp1`. */
function formatSelector(item: JsonObject): string {
  const prefix = (field: 'src' | 'dst') => {
    const length = getNumber(item, `${field}len`)
    return `${getString(item, field)}${length === undefined ? '' : `/${length}`}`
  }
  const selectors = Object.entries(SELECTOR_KEYWORDS).flatMap(([field, keyword]) => {
    const value = formatScalar(item[field])
    const [sign = '', end = ''] = SELECTOR_SUFFIXES[field] ?? []
    const last = Number(formatScalar(item[end])) === FULL_MASKS[field] ? undefined : formatScalar(item[end])
    return value === undefined ? [] : [`${keyword} ${value}${last === undefined ? '' : `${sign}${last}`}`]
  })
  // A selector of a later kernel is kept under its JSON key, or the rule would seem to match more packets.
  for (const [field, value] of Object.entries(item))
    if (!KNOWN_KEYS.has(field)) selectors.push(`${field} ${formatScalar(value) ?? 'set'}`)
  // With an action, `l3mdev` only selects the packets of VRFs.
  if ('l3mdev' in item && 'action' in item) selectors.push('l3mdev set')
  const from = `${'not' in item ? 'not ' : ''}from ${prefix('src')}`
  return [from, ...(getString(item, 'dst') ? [`to ${prefix('dst')}`] : []), ...selectors].join(' ')
}

function formatAction(item: JsonObject): string {
  const table = getString(item, 'table')
  const option = (keyword: string, field = keyword) =>
    field in item ? ` ${keyword} ${formatScalar(item[field])}` : ''
  if (table !== undefined)
    return `lookup ${table}${option('suppress_prefixlength', 'suppress_prefixlen')}${option('suppress_ifgroup')}`
  if ('l3mdev' in item && !('action' in item)) return 'lookup [l3mdev-table]'
  const to = formatScalar(item.goto)
  return to === undefined ? (getString(item, 'action') ?? 'nop') : `goto ${to}`
}

const formatScalar = (value: unknown) =>
  typeof value === 'string' || typeof value === 'number' ? String(value) : undefined
