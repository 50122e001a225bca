import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { evaluateRules, selectIntentRows } from '../../checks/flows/intent-rules.ts'
import { evaluateLearnedFlows } from '../../checks/flows/learned-flows.ts'
import { listBaselineWarnings, reachabilityCheck } from '../../checks/reachability.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import {
  createListShortener,
  groupIntoRules,
  type LearnedTarget,
  listLearnedTargets,
  toDeclaredRules,
} from '../../network/expectations/intent/learned-rules.ts'
import { NodeAddresses } from '../../network/expectations/intent/node-addresses.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import { viewLoadedNetwork } from '../../network/graph/loaded-network.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../settings/framework/configuration.ts'
import { formatIntentFile } from '../../settings/intent/format.ts'
import { type IntentRule, MAX_INTENT_RULES } from '../../settings/intent/schema.ts'
import { buildResultJson, defineQuery, readSelectedHosts } from '../core/handler.ts'
import { stringSchema } from '../core/json-schema.ts'
import { defineColumns } from '../core/result-columns.ts'

const listSchema = { type: 'array', items: stringSchema } as const

const SCHEMA = {
  name: 'rules',
  columns: defineColumns({
    name: 'Name',
    from: 'From',
    reach: 'Reach',
    vrf: 'VRF',
    protocol: 'Protocol',
    port: 'Port',
  }),
  fields: {
    name: stringSchema,
    from: listSchema,
    reach: listSchema,
    vrf: stringSchema,
    protocol: stringSchema,
    port: listSchema,
  },
}

/** Handles `show learned-intent`. A hostname selects the sources. */
export const learnedIntentHandler = defineQuery(
  builtinQueries['learned-intent'],
  SCHEMA,
  async (params, sources, at) => {
    const { store } = sources
    const { agents: selected, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const agents = await store.agents()
    const baseline = Baseline.of(await store.baseline())
    const model = (await sources.model?.()) ?? new NetworkModel()
    const small = await model.takeSnapshot(store, reachabilityCheck.reads, { agents, health, at })
    const nodes = new NodeAddresses(small, viewLoadedNetwork(small))
    const wanted = new Set(
      selected.flatMap(({ hostname }) => [hostname, ...nodes.listAll(hostname).map(({ ip }) => ip)]),
    )
    const candidates = groupIntoRules(listLearnedTargets(baseline, nodes))
      .map((rule) => ({ ...rule, sources: rule.sources.filter((item) => wanted.has(item)) }))
      .filter((rule) => rule.sources.length > 0)
    // A rule asks for more than the baseline knows: the whole path to a prefix, and the reply of a node.
    const snapshot = await selectIntentRows(small, model.createSelector(store), candidates)
    const verified = evaluateRules(snapshot, candidates).flatMap(keepVerified)
    const shorten = createListShortener(small, nodes)
    const flows = evaluateLearnedFlows(snapshot).filter(
      ({ isFromOutside, pairs }) => !isFromOutside && pairs > 0,
    )
    const failing = flows.flatMap(({ problems, rule }) => (problems.length > 0 ? rule.name : []))
    const flowRules = flows.flatMap((flow) =>
      flow.problems.length > 0 ? [] : toDeclaredRules(flow, nodes, wanted),
    )
    const rules = [...groupIntoRules(verified), ...flowRules].map(
      (rule): IntentRule => ({ ...rule, sources: shorten(rule.sources), targets: shorten(rule.targets) }),
    )
    const omitted = [
      ...new Set(verified.flatMap(({ target, isPartial }) => (isPartial ? target : []))),
      ...failing,
    ].sort(naturalCompare)
    const isTooLarge = rules.length > MAX_INTENT_RULES || JSON.stringify(rules).length > MAX_CHECK_INPUT_CHARS
    const warnings = [
      ...hostWarnings,
      ...listBaselineWarnings(baseline),
      ...(omitted.length > 0
        ? [queryWarnings.create('intent-omitted', { targets: formatShortList(omitted) })]
        : []),
      ...(isTooLarge ? [queryWarnings.create('intent-too-large')] : []),
    ]
    if (params.args.json !== true) return { text: await formatIntentFile(rules), warnings }
    const records = rules.map(
      ({ name, sources: from, targets: reach, vrf = 'default', protocol = 'icmp', ports: port = [] }) => ({
        name,
        from,
        reach,
        vrf,
        protocol,
        port,
      }),
    )
    return { json: buildResultJson({ rules: records }, {}, warnings, { health, at }), warnings }
  },
)

/** Returns each target of a rule with the sources for which it passes. */
function keepVerified({
  rule,
  gaps,
  skipped,
  problems,
}: EvaluatedRule): (LearnedTarget & { isPartial: boolean })[] {
  const unknown = new Set([...gaps.map(({ item }) => item), ...skipped.map(({ target }) => target)])
  const known = new Set(rule.sources.filter((item) => !unknown.has(item)))
  const failing = new Map<string, Set<string>>()
  for (const problem of problems) {
    const items = problem.listSources().flatMap(({ hostname, ip }) => [hostname, ip])
    for (const { target } of problem.listDestinations()) {
      const all = failing.get(target) ?? failing.set(target, new Set()).get(target)!
      for (const item of items) all.add(item)
    }
  }
  return rule.targets.map((target) => {
    const failed = unknown.has(target) ? known : failing.get(target)
    const sources = failed ? known.difference(failed) : known
    return { vrf: rule.vrf ?? 'default', target, sources, isPartial: sources.size < rule.sources.length }
  })
}
