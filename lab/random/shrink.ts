import { type LabEnvironment, LiveNetwork } from './live/live-network.ts'
import { TrialRecorder } from './live/recorder.ts'
import { FEATURES, ROUTING_FEATURES } from './network/features/index.ts'
import { describePlan, type NetworkPlan, toHostName, toRouterName } from './network/plan.ts'
import type { Change, Trial } from './recording.ts'
import type { SavedCase } from './saved-case.ts'
import { formatSignature } from './score/outcome.ts'
import { replayTrial } from './server/replay.ts'

/** Building a network is mostly waiting. */
const PARALLEL_ATTEMPTS = 3

/** One way to make a case smaller. */
interface Reduction {
  readonly name: string
  readonly plan: NetworkPlan
  readonly changes: readonly Change[]
}

/** Removes changes, features and nodes for as long as a real network still shows the same failure. */
export async function shrinkCase(
  saved: SavedCase,
  environment: LabEnvironment,
  { signal, print }: { readonly signal?: AbortSignal; print(line: string): void },
): Promise<SavedCase> {
  let best = saved
  const tried = new Set<string>()
  while (!signal?.aborted) {
    const batch = listReductions(best.trial)
      .filter(({ name }) => !tried.has(name))
      .slice(0, PARALLEL_ATTEMPTS)
    if (batch.length === 0) break
    const attempts = await Promise.allSettled(
      batch.map((reduction) => reproduce(reduction, saved, environment)),
    )
    // Ctrl-C also stops the nodes.
    const failed = attempts.find((attempt) => attempt.status === 'rejected')
    if (failed && !signal?.aborted) throw failed.reason
    const results = attempts.map((attempt) => (attempt.status === 'fulfilled' ? attempt.value : undefined))
    for (const [i, { name }] of batch.entries()) if (!results[i]) tried.add(name)
    const index = results.findIndex((result) => result !== undefined)
    if (index < 0) continue
    best = results[index]!
    print(`${batch[index]!.name}: ${describePlan(best.trial.plan)}`)
  }
  return best
}

async function reproduce(
  { plan, changes }: Reduction,
  { failure: wanted }: SavedCase,
  environment: LabEnvironment,
): Promise<SavedCase | undefined> {
  const network = new LiveNetwork(plan, environment)
  try {
    if (
      !(await network.start().then(
        () => true,
        () => false,
      ))
    )
      return undefined
    const recorder = await TrialRecorder.begin(network)
    for (const change of changes) if (typeof (await recorder.change(change)) === 'string') return undefined
    if (wanted.kind === 'stuck-alert') await recorder.repair()
    const { outcomes } = await replayTrial(recorder.trial)
    const failure = outcomes.find(
      (one) => one.failure && formatSignature(one.failure) === formatSignature(wanted),
    )?.failure
    return failure && { failure, trial: recorder.trial }
  } finally {
    await network.remove()
  }
}

/** Lists the reductions that leave a valid network. Those that make the next attempts faster come first. */
export function listReductions({ plan, steps }: Pick<Trial, 'plan' | 'steps'>): Reduction[] {
  const changes = steps.map(({ change }) => change)
  const { features, routers, links, hosts, versions, withoutAgent, withoutLldpd } = plan
  const routing = features.filter((name) => ROUTING_FEATURES.some((feature) => feature.name === name))
  const extras = features.filter((name) => !routing.includes(name))
  const isChanged = (name: string) => changes.some(({ node }) => node === name)
  const reductions: Reduction[] = []
  const add = (name: string, parts: Partial<NetworkPlan>, kept = changes) =>
    reductions.push({ name, plan: dropImpossibleFeatures({ ...plan, ...parts }), changes: kept })
  for (const change of changes) add(`without ${change.node} ${change.summary}`, {}, without(changes, change))
  if (extras.length > 1) add('without features', { features: routing })
  if (routing[0] !== 'static') add('with static routes', { features: ['static', ...extras] })
  for (const id of routers.filter((one) => !isChanged(toRouterName(one)))) {
    const remaining = links.filter((link) => !link.includes(id))
    add(`without ${toRouterName(id)}`, {
      ...{ routers: without(routers, id), links: remaining },
      hosts: hosts.filter(({ router }) => router !== id),
    })
  }
  for (const name of extras) add(`without ${name}`, { features: without(features, name) })
  if (versions.length > 1) for (const version of versions) add(`only IPv${version}`, { versions: [version] })
  for (const host of hosts) add(`without ${toHostName(host.id)}`, { hosts: without(hosts, host) })
  for (const link of links) add(`without link ${link.join('-')}`, { links: without(links, link) })
  for (const name of withoutAgent.filter((one) => listNames(plan).includes(one)))
    add(`with an agent on ${name}`, { withoutAgent: without(withoutAgent, name) })
  if (withoutLldpd.length > 0) add('with lldpd everywhere', { withoutLldpd: [] })
  return reductions.filter(isValid)
}

const without = <T>(items: readonly T[], item: T) => items.filter((other) => other !== item)

const listNames = ({ routers, hosts }: NetworkPlan) => [
  ...routers.map(toRouterName),
  ...hosts.map(({ id }) => toHostName(id)),
]

function dropImpossibleFeatures(plan: NetworkPlan): NetworkPlan {
  const names = listNames(plan)
  const isPossible = (name: string) => FEATURES.find((one) => one.name === name)!.isPossible?.(plan) !== false
  return {
    ...plan,
    features: plan.features.filter(isPossible),
    withoutAgent: plan.withoutAgent.filter((name) => names.includes(name)),
  }
}

function isValid({ plan, changes }: Reduction): boolean {
  const { routers, links, hosts, withoutAgent, features } = plan
  const reached = new Set(routers.slice(0, 1))
  for (const id of reached)
    for (const link of links) if (link.includes(id)) for (const end of link) reached.add(end)
  const names = [...listNames(plan), ...(features.includes('provider') ? ['isp'] : [])]
  return (
    hosts.length > 0 &&
    reached.size === routers.length &&
    withoutAgent.length < routers.length + hosts.length &&
    changes.every(({ node }) => names.includes(node))
  )
}
