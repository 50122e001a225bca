import { memoizeText } from '../../base/text/text-cache.ts'
import { type Row, toListItems } from '../../tables/core/table.ts'
import { parseAddresses } from './fields.ts'
import { parseIptablesRule } from './iptables-parser.ts'
import { parseServiceLookup } from './kube-lookup.ts'
import type { KubeServices } from './kube-services.ts'
import { type MssClamp, parseClamp } from './mss-clamps.ts'
import { parseNftRule } from './nft-parser.ts'
import type { Rule } from './rule.ts'
import { parseTtlSetter, type SideEffect } from './side-effects.ts'
import { listVirtualServices } from './virtual-services.ts'

export interface Chain {
  /** As in the `filter` table, e.g. `nftables inet filter input`. */
  readonly name: string
  readonly rules: readonly Rule[]
  /** The chains of the same table. */
  readonly siblings: ChainLookup
}

export type ChainLookup = Pick<ReadonlyMap<string, Chain>, 'get'>

export interface BaseChain extends Chain {
  readonly siblings: ReadonlyMap<string, Chain>
  readonly family: string
  readonly isNat: boolean
  /** True if the node routes its own packet again when the chain changes its mark. */
  readonly isRoute: boolean
  readonly priority: number
  /** For the hooks `ingress` and `egress`. */
  readonly devices: readonly string[]
  readonly hasDropPolicy: boolean
}

/** The compiled rules of one node. */
export interface Ruleset {
  /** The base chains that can decide something, by hook and in order of priority. */
  readonly hooks: ReadonlyMap<string, readonly BaseChain[]>
  /** The names of all base chains. */
  readonly names: ReadonlySet<string>
  readonly hasNat: boolean
  /** The rows that the agent made of kube-proxy's rules, if they are known: see `addServices`. */
  readonly services?: KubeServices
  /** True if a rule may set a packet's mark. */
  readonly setsMarks: boolean
  /** True if a rule may mark a connection, or exempt a packet from tracking. */
  readonly altersConnections: boolean
  /** True if a rule looks up the route back to the source. */
  readonly readsRoutes: boolean
  /** For each rule that may read the size of a TCP segment, the addresses and prefixes that it names. */
  readonly sizeRules: readonly (readonly string[])[]
  readonly ttlSetters: readonly SideEffect[]
  readonly clamps: readonly MssClamp[]
  /** Those of IPVS: see `virtual-services.ts`. */
  readonly virtualServices: readonly string[]
  /** No rule tells apart two ports that lie between the same bounds. */
  listPortBounds(): number[]
  /** The destination ports that the rules name. Of a range, it has the ends. */
  listPorts(): number[]
  /** The addresses that rules drop in all protocols, other than by a named set. */
  listDropped(): { readonly sources: string[]; readonly destinations: string[] }
  /** In ascending order. No rule tells apart two addresses that lie between the same bounds. */
  readonly addressBounds: readonly bigint[]
  /** Like `addressBounds`, without the addresses of `services`. */
  readonly listedBounds: readonly bigint[]
  /** Like `addressBounds`, without the addresses that are only banned. */
  listAllowedBounds(): bigint[]
  /** Equal for equal bounds. */
  readonly addressKey: string
  /** Equal for equal rules. */
  readonly digest: string
  /** Lists the words of the rules that may select an interface. They treat two with the same words alike. */
  listInterfaceMatches(name: string): readonly string[]
}

const UNREPORTED_RULES: readonly Rule[] = [
  { text: '(too many rules to collect)', conditions: [], action: { type: 'limit' } },
]

const SET_REFERENCE = /(?:@|--match-set )([^\s,]+)/g

const isChain = ({ type }: Row): boolean => type !== 'set' && type !== 'large-set'

/** Compiles a node's rows of the `ruleset` table. */
export function compileRuleset(rows: readonly Row[], digest = ''): Ruleset {
  const bases: (BaseChain & { readonly hook: string })[] = []
  const clamps: MssClamp[] = []
  const ttlSetters: SideEffect[] = []
  const ipsets = new Map(rows.filter(({ kind }) => kind === 'ipset').map((row) => [row.name, row]))
  for (const table of Map.groupBy(rows, (row) => `${row.kind} ${row.family} ${row.tableName}`)) {
    const [prefix, members] = table
    const sets = new Map(members.filter(({ type }) => type === 'set').map((row) => [row.name, row.entries]))
    const chains = members.filter(isChain)
    const largeSets = new Set(
      [...members, ...ipsets.values()].filter(({ type }) => type === 'large-set').map(({ name }) => name),
    )
    const applyLimit = (rule: Rule): Rule =>
      largeSets.size > 0 && rule.text.matchAll(SET_REFERENCE).some(([, name]) => largeSets.has(name))
        ? { ...rule, action: { type: 'limit' } }
        : rule
    const chainNames = new Set(chains.map(({ name }) => name))
    const findSet = (name: string) =>
      Array.isArray(sets.get(name)) ? toListItems(sets.get(name)) : undefined
    const parse = (text: string) =>
      /^(-|! -)/.test(text)
        ? parseIptablesRule(
            text,
            (name) => chainNames.has(name),
            (name) => ipsets.get(name),
          )
        : parseNftRule(text, findSet)
    const siblings = new Map<string, Chain>()
    for (const row of chains) {
      const rules = Array.isArray(row.entries)
        ? omitNestedRules(toListItems(row.entries))
            .flatMap((text) => parseServiceLookup(text, row, findSet) ?? parse(text))
            .map(applyLimit)
        : UNREPORTED_RULES
      clamps.push(...toListItems(row.entries).flatMap((text) => parseClamp(text, row, parse) ?? []))
      ttlSetters.push(...toListItems(row.entries).flatMap((text) => parseTtlSetter(text, row, parse) ?? []))
      const chain = { name: `${prefix} ${row.name}`, rules, siblings }
      siblings.set(String(row.name), chain)
      if (typeof row.hook !== 'string') continue
      bases.push({
        ...chain,
        hook: row.hook,
        family: String(row.family),
        isNat: row.type === 'nat',
        isRoute:
          row.hook === 'output' &&
          (row.kind === 'iptables' ? row.tableName === 'mangle' : row.type === 'route'),
        priority: Number(row.priority) || 0,
        devices: toListItems(row.devices),
        hasDropPolicy: row.policy === 'drop',
      })
    }
  }
  const active = bases
    .filter(({ rules, hasDropPolicy }) => rules.length > 0 || hasDropPolicy)
    .sort((a, b) => a.priority - b.priority || (a.name < b.name ? -1 : 1))
  const texts = rows.flatMap(({ entries }) => toListItems(entries))
  const mentions = (pattern: RegExp) => texts.some((text) => pattern.test(text))
  const addressBounds = listAddressBounds(texts)
  const sized = texts.filter((text) => SIZE_MATCH.test(text) && !OTHER_PROTOCOL_MATCH.test(text))
  return {
    addressBounds,
    listedBounds: addressBounds,
    listAllowedBounds: () => listAllowedBounds(rows),
    addressKey: addressBounds.join(),
    digest,
    listInterfaceMatches: createInterfaceMatcher(rows),
    hooks: Map.groupBy(active, ({ hook }) => hook),
    names: new Set(bases.map(({ name }) => name)),
    hasNat: active.some(({ isNat }) => isNat),
    setsMarks: mentions(/mark/i) || rows.some((row) => isChain(row) && row.entries === null),
    altersConnections: mentions(/notrack|ct mark set|-j CONNMARK/i),
    readsRoutes: mentions(/fib saddr .*oif|-m rpfilter/),
    sizeRules: sized.map((text) => [
      ...listMatchedAddresses([text], 's'),
      ...listMatchedAddresses([text], 'd'),
    ]),
    ttlSetters,
    clamps,
    virtualServices: listVirtualServices(rows),
    listPortBounds: () => listPortBounds(texts),
    listDropped: () => listDropped(active),
    listPorts: () => [...new Set(texts.flatMap((text) => text.match(PORT_NUMBER) ?? []).map(Number))],
  }
}

export const SIZE_MATCH = /\blength /

/** A match that only UDP or ICMP meets. `reject with icmp type` is none. */
const OTHER_PROTOCOL_MATCH =
  /\budp (?:[sd]port|length) |(?<!with )\bicmp(?:v6)? type |(?<!! )-p (?:udp|icmp|ipv6-icmp) /

/** Takes every number that is no part of a name or of an IPv4 prefix for a port. */
export function listPortBounds(texts: readonly string[]): number[] {
  const numbers = new Set(texts.flatMap((text) => text.match(/(?<![\w./])\d{1,5}(?![\w.])/g) ?? []))
  return [...numbers].flatMap((text) => [Number(text), Number(text) + 1])
}

/** A number in a match of the destination port, or at the start of a set's element. */
const PORT_NUMBER =
  /(?<![\w.])(?=\d)(?<=^|(?:dports?|dstport|proto-dst) (?:(?:v?map )?\{[^}]*|[\d,:-]*))\d{1,5}(?![\w.])/g

/** A match of the source or the destination that is not negated, with an address or a list. */
const ADDRESS_MATCH = /(?:\bip6? ([sd])addr|(?<!! |\S)-([sd])) (\{[^}]*|[\da-f][^ ]*)/g

/** A rule may also leave that to a chain that logs the packet first. */
const isDrop = ({ action }: Rule, chains: Chain['siblings']): boolean =>
  action.type === 'drop' ||
  ('chain' in action &&
    chains.get(action.chain)?.rules.every((rule) => rule.action.type === 'drop') === true &&
    chains.get(action.chain)!.rules.length > 0)

function listDropped(bases: readonly BaseChain[]): ReturnType<Ruleset['listDropped']> {
  const texts = [...new Set(bases.map(({ siblings }) => siblings))]
    .flatMap((chains) =>
      [...chains.values()].flatMap(({ rules }) => rules.filter((rule) => isDrop(rule, chains))),
    )
    .filter(({ text }) => !/\b(?:tcp|udp|sctp|[sd]ports?) /.test(text))
    .map(({ text }) => text)
  return { sources: listMatchedAddresses(texts, 's'), destinations: listMatchedAddresses(texts, 'd') }
}

function listMatchedAddresses(rules: readonly string[], side: 's' | 'd'): string[] {
  return rules
    .flatMap((text) => [...text.matchAll(ADDRESS_MATCH)])
    .flatMap(([, nft, iptables, value]) => ((nft ?? iptables) === side ? value!.split(/[{,\s]+/) : []))
}

export function listAddressBounds(texts: readonly string[]): bigint[] {
  const words = texts.flatMap((text) => text.split(/[^\w.:/]+/))
  const bounds = [...new Set(words)].flatMap((word) => {
    const range = parseAddresses(word)
    return range ? [range[0], range[1] + 1n] : []
  })
  return [...new Set(bounds)].sort((a, b) => (a < b ? -1 : 1))
}

function listAllowedBounds(rows: readonly Row[]): bigint[] {
  const listTexts = (some: readonly Row[]) => some.flatMap(({ entries }) => toListItems(entries))
  const rules = listTexts(rows.filter(isChain)).filter(
    (text) => text.includes('!') || !/drop|reject/i.test(text),
  )
  const sets = new Set<unknown>(
    rules.flatMap((text) => [...text.matchAll(SET_REFERENCE)].map(([, name]) => name)),
  )
  return listAddressBounds([
    ...rules,
    ...listTexts(rows.filter((row) => !isChain(row) && sets.has(row.name))),
  ])
}

function createInterfaceMatcher(rows: readonly Row[]): Ruleset['listInterfaceMatches'] {
  return memoizeText((name) => {
    const texts = rows.flatMap(({ entries, devices }) => [...toListItems(entries), ...toListItems(devices)])
    const words = new Set(texts.flatMap((text) => text.split(/[\s",{}]+/)))
    const matches = (word: string) =>
      word === name || (/[*+]$/.test(word) && name.startsWith(word.slice(0, -1)))
    return [...words].filter(matches)
  })
}

/** `jump {` opens a chain without a name, whose rules follow on lines of their own. It is not evaluated. */
function omitNestedRules(lines: readonly string[]): string[] {
  let depth = 0
  return lines.filter((line) => {
    const isOuter = depth === 0
    depth += Number(line.endsWith('{')) - Number(depth > 0 && line.startsWith('}'))
    return isOuter
  })
}
