/** Gives back the rules that the agent folded into `kube-service` rows, for one packet at a time. */
import type { Row } from '../../tables/core/table.ts'
import { IPTABLES_LISTS, writeIptablesRules } from '../../tables/l3/kube-proxy/iptables.ts'
import { NFTABLES_LISTS, writeNftablesRules } from '../../tables/l3/kube-proxy/nftables.ts'
import {
  PLACEHOLDER_ELEMENT,
  PLACEHOLDER_RULE,
  type ServiceRules,
  toServiceAddress,
} from '../../tables/l3/kube-proxy/service-rules.ts'
import { equalsAny, fields } from './fields.ts'
import { parseIptablesRule } from './iptables-parser.ts'
import type { KubeServices } from './kube-services.ts'
import { parseNftRule, type SetLookup } from './nft-parser.ts'
import { type FilterPacket, type FoundRules, type Rule, UNKNOWN_CONDITION } from './rule.ts'

/** The nodes of a cluster have the same rows, and so share these. Each takes about 15 kB. */
const MAX_COMPILED_SERVICES = 2048
const NODE_PORT_LISTS: readonly string[] = [
  ...[IPTABLES_LISTS.nodePorts, IPTABLES_LISTS.externalDrops],
  ...[NFTABLES_LISTS.nodePorts, NFTABLES_LISTS.nodePortDrops],
]
/** The ways in which kube-proxy reads its sets. For any other, their elements are not known. */
const SET_LOOKUPS = [
  /ip6? daddr \. meta l4proto \. th dport vmap @(service-ips|no-endpoint-services|firewall-ips)$/,
  /(?<!\. )meta l4proto \. th dport vmap @(service-nodeports|no-endpoint-nodeports)$/,
  /^ip6? daddr @(cluster-ips) /,
]
const HAS_PORTS = equalsAny(fields.protocol, ['tcp', 'udp', 'sctp'])

/** Returns a rule that looks up the services, if this one reads a list from which the agent took them. */
export function parseServiceLookup(text: string, chain: Row, findSet: SetLookup): Rule | undefined {
  if (text === PLACEHOLDER_RULE) {
    const mode = chain.kind === 'iptables' ? 'iptables-legacy' : 'iptables'
    return toLookup(text, mode, `${chain.tableName} ${chain.name}`, (entries) =>
      entries.flatMap(parseIptables),
    )
  }
  if (chain.tableName !== 'kube-proxy') return undefined
  const set = SET_LOOKUPS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean)
  if (set === undefined || !findSet(set)?.includes(PLACEHOLDER_ELEMENT)) return undefined
  const others = findSet(set)!.filter((element) => element !== PLACEHOLDER_ELEMENT)
  const parse = (elements: readonly string[]) =>
    parseNftRule(text, (name) => (name === set ? elements : findSet(name)))
  const rest = others.length > 0 ? parse(others) : []
  return toLookup(text, 'nftables', set, (entries) =>
    entries.length > 0 ? [...parse(entries), ...rest] : rest,
  )
}

function toLookup(text: string, mode: string, list: string, parse: (entries: string[]) => Rule[]): Rule {
  const isByAddress = list === NFTABLES_LISTS.clusterIps
  const toUndecided = (type: 'limit' | 'opaque'): FoundRules => {
    const conditions = isByAddress ? [] : [HAS_PORTS]
    const undecided = { text, conditions: [...conditions, UNKNOWN_CONDITION], action: { type } }
    return { rules: [undecided, ...parse([])], findChain: () => undefined }
  }
  const find = (packet: FilterPacket, services: KubeServices | undefined): FoundRules => {
    if (!services?.hasMode(mode)) return toUndecided('limit')
    if (packet.destination === undefined) return toUndecided('opaque')
    const rows = [
      ...(isByAddress ? services.listAt(packet.destination) : services.listCandidates(packet, false)),
      ...(NODE_PORT_LISTS.includes(list) ? services.listCandidates(packet, true) : []),
    ]
    const found = rows.filter((row) => row.mode === mode && row.shape !== null).map(compileService)
    const byEntry = found.filter(({ entries }) => entries.some(([name]) => name === list))
    const chains = new Map(byEntry.flatMap((one) => [...one.chains]))
    const entries = byEntry.flatMap((one) => one.entries.flatMap(([name, own]) => (name === list ? own : [])))
    return { rules: parse(entries), findChain: (name) => chains.get(name) }
  }
  return { text, conditions: [], action: { type: 'lookup', find } }
}

interface CompiledService {
  readonly entries: ServiceRules['entries']
  readonly chains: ReadonlyMap<string, readonly Rule[]>
}

const parseIptables = (text: string): Rule[] =>
  parseIptablesRule(
    text,
    (name) => name.startsWith('KUBE-'),
    () => undefined,
  )

/** Packets fill the only sets that these rules read, those of session affinity. */
const parseNftables = (text: string): Rule[] => parseNftRule(text, () => undefined)

const compiled = new Map<string, CompiledService>()

function compileService(row: Row): CompiledService {
  const key = JSON.stringify(row)
  let service = compiled.get(key)
  if (!service) {
    const isNftables = row.mode === 'nftables'
    const { entries, chains } = (isNftables ? writeNftablesRules : writeIptablesRules)(toServiceAddress(row))
    const parse = isNftables ? parseNftables : parseIptables
    service = {
      entries,
      chains: new Map(chains.entries().map(([name, texts]) => [name, texts.flatMap(parse)])),
    }
    if (compiled.size >= MAX_COMPILED_SERVICES) compiled.clear()
    compiled.set(key, service)
  }
  return service
}
