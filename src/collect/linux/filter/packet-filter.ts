import {
  defineExecSource,
  defineScriptSource,
  type ExecSource,
  type JsonObject,
} from '../../../tables/core/source-definitions.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { packetFilterTable } from '../../../tables/l3/packet-filter.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getObject, getString } from '../core/json-getters.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { type DropCounters, DropTracker } from './drop-tracker.ts'
import {
  formatChainName,
  legacyIptablesSource,
  type NetfilterChain,
  type NetfilterRule,
  nftablesSource,
  parseNetfilterChains,
} from './netfilter.ts'
import { SustainedLossMeter } from './sustained-loss.ts'
import {
  dropsEverything,
  parseQdiscs,
  parseTcFilters,
  type Qdisc,
  qdiscSource,
  type TcFilterList,
  tcFilterSource,
} from './traffic-control.ts'
import { listSonicAsics, listTcPrograms, listTcxPrograms, sonicSource, tcxSource } from './unread-filters.ts'

/** Not `interfaceSource`: tables that share a source wait for each other, and a ruleset can take seconds. */
const xdpSource = defineExecSource(['ip', '-j', 'link', 'show'], { triggers: ['link'], isEventDriven: true })

interface PacketFilter {
  readonly row: Row
  readonly counters?: DropCounters | undefined
  /** Set for a default qdisc, which every interface has. */
  readonly isListedOnlyWhileDropping?: boolean
}

/** Each definition remembers the counters of its previous poll. */
export function createLinuxPacketFilterTable(): LinuxTableDefinition {
  const tracker = new DropTracker()
  let meters = new Map<string, SustainedLossMeter>()
  const toKey = (row: Row) => formatRowKey(packetFilterTable, row)
  return defineLinuxTable(packetFilterTable, {
    sources: [
      nftablesSource,
      legacyIptablesSource,
      qdiscSource,
      tcFilterSource,
      xdpSource,
      legacyEbtablesSource,
      tcxSource,
      sonicSource,
    ],
    parse: (
      [nftables, iptables, qdiscOutput, tcFilters, linkOutput, ebtables, tcx, sonic],
      at = Date.now(),
    ) => {
      const qdiscs = parseQdiscs(qdiscOutput)
      const tcLists = parseTcFilters(tcFilters)
      const links = parseJsonObjects(linkOutput ?? '[]', xdpSource, ['ifname'])
      const names = links.map(({ ifname }) => ifname)
      const unread = [...listTcPrograms(tcLists), ...listTcxPrograms(tcx, names), ...listSonicAsics(sonic)]
      const filters: PacketFilter[] = [
        ...[nftables, iptables].flatMap((output) => listDroppingChains(parseNetfilterChains(output))),
        ...listDroppingChains(parseEbtablesChains(ebtables)),
        ...qdiscs.filter(({ isRoot }) => isRoot).map(toQdiscFilter),
        ...tcLists.map((list) => toTcFilter(list, qdiscs)),
        ...listXdpPrograms(links),
        ...unread.map((row) => ({ row })),
      ]
      const counted = filters.flatMap(({ row, counters }) =>
        counters ? [[toKey(row), counters] as const] : [],
      )
      const drops = tracker.update(new Map(counted), at)
      meters = new Map(
        filters.flatMap(({ row, counters }) =>
          counters && dropsOnlyExcess(row, tcLists)
            ? [[toKey(row), (meters.get(toKey(row)) ?? new SustainedLossMeter()).update(counters, at)]]
            : [],
        ),
      )
      return filters.flatMap(({ row, isListedOnlyWhileDropping }) => {
        const fields = drops.get(toKey(row)) ?? { drops: null, dropped: null }
        const lossPercent = meters.get(toKey(row))?.percent ?? null
        return isListedOnlyWhileDropping && fields.drops === 'none'
          ? []
          : [{ ...row, ...fields, lossPercent }]
      })
    },
  })
}

/** True for a queue or a policer whose counter includes no packets that a filter rejects on purpose. */
function dropsOnlyExcess({ kind, interface: name, hook }: Row, lists: readonly TcFilterList[]): boolean {
  if (kind !== 'qdisc' && kind !== 'tc') return false
  const sharing = lists.filter(
    (list) => list.interface === name && list.position.startsWith('parent') === (kind === 'qdisc'),
  )
  const has = (pattern: RegExp) => (list: TcFilterList) => list.filters.some((text) => pattern.test(text))
  if (sharing.some(has(/gact action drop|random type \S+ drop| bpf /))) return false
  // Both directions have one counter, which the first policer stands for.
  return kind === 'qdisc' || sharing.find(has(/\bpolice\b/))?.position === hook
}

const FAMILIES: Readonly<Record<string, string>> = { ip: 'ipv4', arp: 'ipv4', ip6: 'ipv6', bridge: 'bridge' }
/** Verdicts that end a packet's path, or leave the decision to a program. */
const DROP_VERDICT =
  /(^| )(drop|reject|queue)\b(?![-_.])|(-j|xt target) "?(DROP|REJECT|NFQUEUE|QUEUE|TARPIT)\b/
/** The policers of Cumulus Linux. Those of the input hook guard the CPU of every such switch. */
const POLICE_TARGET = /-j (tricolor)?police\b/i
const JUMP_VERDICT = /(?:^| )(?:jump|goto|-j|-g) ([^\s,]+)/g

/** Removes comments and log prefixes, whose words are not verdicts. */
const stripStrings = ({ text }: NetfilterRule): string => text.replace(/(comment|prefix) ("[^"]*"|\S+)/g, '')

/** Lists the base chains that can drop a packet, by their policy or by a rule that they reach. */
function listDroppingChains(chains: readonly NetfilterChain[]): PacketFilter[] {
  const byName = new Map(chains.map((chain) => [formatChainName(chain), chain]))
  return chains.flatMap((chain) => {
    if (chain.hook === undefined || chain.isDormant) return []
    const rules = listReachableRules(chain, byName)
    const dropRules = rules.filter((rule) => DROP_VERDICT.test(stripStrings(rule)))
    // The verdicts of a named map are among its elements, which are not listed.
    const hasVerdictMap = rules.some((rule) => stripStrings(rule).includes(' vmap @'))
    const hasPolicer = chain.hook !== 'input' && rules.some((rule) => POLICE_TARGET.test(stripStrings(rule)))
    if (dropRules.length === 0 && !chain.hasDropPolicy && !hasVerdictMap && !hasPolicer) return []
    const counts = [
      ...dropRules.map(({ packets }) => packets),
      chain.hasDropPolicy ? chain.policyPackets : undefined,
    ]
    const known = counts.filter((count) => count !== undefined)
    const [first] = chain.rules
    const passesNothing = first ? /^(counter drop|-j DROP)$/.test(first.text) : chain.hasDropPolicy
    const counters = {
      dropped: known.reduce((sum, count) => sum + count, 0),
      passed: passesNothing ? 0 : undefined,
      settings: [chain.declaration, first?.text, ...dropRules.map(({ text }) => text)].join('\n'),
    }
    return (chain.devices ?? [null]).map((device) => ({
      row: {
        kind: chain.kind,
        name: formatChainName(chain),
        interface: device,
        hook: chain.hook!,
        family: FAMILIES[chain.family] ?? 'any',
      },
      counters: known.length > 0 ? counters : undefined,
    }))
  })
}

function listReachableRules(
  base: NetfilterChain,
  byName: ReadonlyMap<string, NetfilterChain>,
): NetfilterRule[] {
  const reached = new Set([base])
  const follow = (name: string) => {
    const target = byName.get(formatChainName({ ...base, name }))
    if (target) reached.add(target)
  }
  for (const { rules } of reached)
    for (const text of rules.map(stripStrings))
      for (const [, name] of text.matchAll(JUMP_VERDICT)) follow(name!)
  return [...reached].flatMap(({ rules }) => rules)
}

/** A root qdisc's counters include those of its children. */
function toQdiscFilter(qdisc: Qdisc): PacketFilter {
  return {
    row: { kind: 'qdisc', name: qdisc.kind, interface: qdisc.interface, hook: 'egress', family: 'any' },
    counters: {
      dropped: qdisc.dropped,
      passed: qdisc.packets,
      settings: `${qdisc.handle} ${qdisc.options}`,
      dropsAll: dropsEverything(qdisc),
    },
    isListedOnlyWhileDropping: !qdisc.isConfigured,
  }
}

/** The clsact or ingress qdisc counts for its filters. Its packets include those that they dropped. */
function toTcFilter(
  { interface: name, position, filters }: TcFilterList,
  qdiscs: readonly Qdisc[],
): PacketFilter {
  const qdisc = position.startsWith('parent')
    ? undefined
    : qdiscs.find((other) => other.interface === name && other.handle === 'ffff:')
  const hook = position === 'ingress' ? 'ingress' : 'egress'
  return {
    row: { kind: 'tc', name: 'filter', interface: name, hook, family: 'any' },
    counters: qdisc && {
      dropped: qdisc.dropped,
      passed: qdisc.packets - qdisc.dropped,
      settings: filters.join('\n'),
    },
  }
}

function listXdpPrograms(links: readonly JsonObject[]): PacketFilter[] {
  return links
    .filter((link) => 'xdp' in link)
    .map((link) => {
      const name = getString(getObject(getObject(link, 'xdp'), 'prog'), 'name') ?? 'program'
      return {
        row: { kind: 'xdp', name, interface: getString(link, 'ifname')!, hook: 'ingress', family: 'any' },
      }
    })
}

/**
 * Lists the `filter` table of legacy ebtables, which holds the MAC ACLs of Cumulus Linux. Elsewhere it runs
 * only if the module is loaded, because a listing would load it. The rules of ebtables-nft are in nftables.
 */
const legacyEbtablesSource: ExecSource = {
  ...defineScriptSource(
    'ebtables',
    `program=$(command -v ebtables-legacy || command -v ebtables) || exit 127
case $("$program" --version) in *nf_tables*) exit 127 ;; esac
{ error=$("$program" -L 2>&1 >&3); } 3>&1 && exit
case $error in *"doesn't support"*) exit 0 ;; esac
echo "$error" >&2
exit 1`,
  ),
  subject: 'ebtables-legacy',
  requiresAnyOf: ['/sys/module/ebtable_filter/initstate', '/etc/cumulus/switchd.conf'],
}

/** Parses the output of `legacyEbtablesSource`. */
function parseEbtablesChains(output = ''): NetfilterChain[] {
  return output.split(/^(?=Bridge chain: )/m).flatMap((section) => {
    const [head = '', ...lines] = section.trim().split('\n')
    const [, name, policy] = /^Bridge chain: (\S+), .*policy: (\w+)/.exec(head) ?? []
    if (name === undefined) return []
    // Unlike in iptables, a user's chain has a policy too, so it is written as a last rule.
    const rules = [...lines, `-j ${policy}`].map((text) => ({ text: text.trim(), packets: undefined }))
    const base = /^(INPUT|FORWARD|OUTPUT)$/.test(name) && { hook: name.toLowerCase() }
    return { kind: 'ebtables', family: 'bridge', table: 'filter', name, rules, ...base }
  })
}
