import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { formatIp, parsePrefix } from '../../../base/text/net/ip.ts'
import { findSelectorProblem } from '../../../base/text/net/node-selector.ts'
import { type IntentRule, omitStartTime } from '../../../settings/intent/schema.ts'
import type { NetworkState } from '../../state/network-state.ts'
import type { Baseline } from '../baseline.ts'
import type { BaselineSource, DestinationKey } from '../baseline-keys.ts'
import { SetAlgebra } from '../set-algebra.ts'
import type { NodeAddress, NodeAddresses } from './node-addresses.ts'
import { isHostPrefix } from './prefix-samples.ts'
import type { RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'

/** A target, and the hostnames and addresses that reach it. Equal sources often share one set. */
export interface LearnedTarget {
  readonly vrf: string
  readonly target: string
  readonly sources: ReadonlySet<string>
}

/** Names the baseline's destinations as a rule would. VTEPs as sources and discard routes have no rule. */
export function listLearnedTargets({ expectations }: Baseline, nodes: NodeAddresses): LearnedTarget[] {
  const findHostAddress = ({ hostname, interface: port, subnet: subnetText }: DestinationKey<'host'>) => {
    const isSame = ({ interface: other, subnet }: NodeAddress) =>
      other === port && `${formatIp(subnet)}/${subnet.length}` === subnetText
    return [...nodes.listMain(hostname, 'default'), ...nodes.listAll(hostname)].find(isSame)
  }
  const listMain = ({ hostname }: NodeAddress) => nodes.listMain(hostname, 'default')
  const toSource = (source: BaselineSource) => {
    if (typeof source === 'string') return source
    const address = source.kind === 'host' ? findHostAddress(source) : undefined
    return !address ? [] : listMain(address).includes(address) ? address.hostname : address.ip
  }
  const converted = new Map<ReadonlySet<BaselineSource>, ReadonlySet<string>>()
  const targets = new Map<string, LearnedTarget>()
  const sets = new SetAlgebra()
  for (const [key, expected] of expectations) {
    if (key.kind !== 'route' && key.kind !== 'router' && key.kind !== 'host') continue
    const vrf = key.kind === 'route' ? key.vrf : 'default'
    const text = key.kind === 'route' ? key.prefix : key.kind === 'router' ? key.ip : findHostAddress(key)?.ip
    const prefix = parsePrefix(text ?? '')
    if (!prefix) continue
    let target = isHostPrefix(prefix) ? formatIp(prefix) : `${formatIp(prefix)}/${prefix.length}`
    const [owner, other] = isHostPrefix(prefix) && vrf === 'default' ? nodes.listWithin(prefix) : []
    // A hostname outlives a DHCP lease, but it stands for the addresses of both IP versions.
    if (owner && !other && listMain(owner).length === 1 && listMain(owner)[0] === owner)
      target = owner.hostname
    if (!converted.has(expected.sources))
      converted.set(expected.sources, new Set([...expected.sources].flatMap(toSource)))
    const own = converted.get(expected.sources)!
    const known = targets.get(`${vrf} ${target}`)
    targets.set(`${vrf} ${target}`, {
      vrf,
      target,
      sources: known ? sets.apply('union', known.sources, own) : own,
    })
  }
  return [...targets.values()]
}

/** Makes one rule of the targets that have the same sources. The order depends only on the content. */
export function groupIntoRules(learned: readonly LearnedTarget[]): IntentRule[] {
  const lists = new Map<ReadonlySet<string>, string>()
  for (const { sources } of learned)
    if (!lists.has(sources)) lists.set(sources, [...sources].sort(naturalCompare).join(' '))
  const sorted = learned
    .filter(({ target, sources }) => sources.size > Number(sources.has(target)))
    .sort((a, b) => naturalCompare(`${a.vrf} ${a.target}`, `${b.vrf} ${b.target}`))
  const groups = [...Map.groupBy(sorted, ({ vrf }) => vrf).values()].flatMap((inVrf) => [
    ...Map.groupBy(inVrf, ({ sources }) => lists.get(sources)).values(),
  ])
  const names = new Set<string>()
  return groups.map((group) => {
    const { vrf, target, sources } = group[0]!
    // A rule is named after its first target, so that a new rule renames no other.
    const stem = `to-${vrf === 'default' ? '' : `${vrf}-`}${target}`.replace(/[^\w.-]/g, '_').slice(0, 58)
    const name = names.has(stem) ? `${stem}-${names.size}` : stem
    names.add(name)
    const targets = group.map((one) => one.target)
    return {
      name,
      kind: 'reach',
      sources: lists.get(sources)!.split(' '),
      targets,
      ...(vrf !== 'default' && { vrf }),
    }
  })
}

/** Returns the rule that declares a learned flow, if one of its clients is among the wanted nodes. */
export function toDeclaredRules(
  { rule, sources, learned }: RulePlan,
  nodes: NodeAddresses,
  wanted: ReadonlySet<string>,
): IntentRule[] {
  const isMain = ({ hostname, vrf, ip }: RuleSource) =>
    nodes.listMain(hostname, vrf).some((one) => one.ip === ip)
  const clients = sources.flatMap((one) =>
    !wanted.has(one.hostname) ? [] : isMain(one) ? one.hostname : one.ip,
  )
  const name = `tcp-${learned!.port}-${learned!.ip}${rule.vrf ? `-${rule.vrf}` : ''}`
    .replace(/[^\w.-]/g, '_')
    .slice(0, 64)
  return clients.length > 0
    ? [{ ...omitStartTime(rule), name, sources: clients.sort(naturalCompare), targets: [learned!.ip] }]
    : []
}

/** Fewer nodes are clearer by name. */
const MIN_NODES_PER_PATTERN = 3

/** Returns a function that replaces hostnames with the labels and globs that match none but them. */
export function createListShortener(
  snapshot: NetworkState,
  nodes: NodeAddresses,
): (items: readonly string[]) => string[] {
  const roles = nodes.hostnames.flatMap((hostname) => {
    const { role } = snapshot.getLabels(hostname)
    return role === undefined || findSelectorProblem(`role=${role}`) || /\s/.test(role) ? [] : `role=${role}`
  })
  const globs = nodes.hostnames.flatMap(
    (hostname) => hostname.match(/^[a-z][a-z_-]*(?=\d)/)?.[0].concat('*') ?? [],
  )
  const patterns = [...new Set(['*', ...roles, ...globs])]
    .map((pattern) => ({ pattern, matched: nodes.selectNodes(pattern) }))
    .filter(({ matched }) => matched.length >= MIN_NODES_PER_PATTERN)
  return (items) => {
    const rest = new Set(items)
    const used: string[] = []
    for (const { pattern, matched } of patterns) {
      if (!matched.every((hostname) => rest.has(hostname))) continue
      used.push(pattern)
      for (const hostname of matched) rest.delete(hostname)
    }
    return [...used, ...rest]
  }
}
