import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { Random } from '../../faults/random.ts'
import { type IpVersion, type NetworkPlan, SHAPES } from './choices.ts'
import { FEATURES, ROUTING_FEATURES } from './features/index.ts'
import { createNamedRandom } from './named-random.ts'

export { type IpVersion, type NetworkPlan, SHAPES }

const MAX_NODES = 12

export const toRouterName = (id: number): string => `r${id}`
export const toHostName = (id: number): string => `h${id}`

/**
 * The mix is fixed: it may gain features, but no share may change. Every second seed has a provider behind a
 * firewall, and every third a router without an agent.
 * @param hasOwnKernel adds the features that need the lab's own kernel, and leaves out those that it lacks
 */
export function createPlan(seed: number, hasOwnKernel = false): NetworkPlan {
  const random = new Random(seed)
  const shape = random.pick(SHAPES)
  const { routers, links, edges } = createShape(shape, random)
  const hasProvider = seed % 2 === 0
  const hostCount = random.between(2, Math.min(6, MAX_NODES - routers.length - Number(hasProvider)))
  const order = random.shuffle(edges)
  const hosts = countTo(hostCount).map((id) => ({
    id,
    router: id <= 2 ? order[id - 1]! : random.pick(edges),
    lan: random.next() < 0.25 ? 1 : 0,
  }))
  const routerNames = routers.map(toRouterName)
  const hostNames = hosts.map(({ id }) => toHostName(id))
  const withoutAgent = [
    ...(seed % 3 === 0 ? [random.pick(routerNames)] : []),
    ...hostNames.filter(() => random.next() < 1 / 2),
  ]
  const withoutLldpd = [
    ...routerNames.filter(() => random.next() < 1 / 5),
    ...hostNames.filter(() => random.next() < 1 / 2),
  ]
  const versions = random.pick<IpVersion[]>([[4], [4], [6], [4, 6], [4, 6]])
  const routing = random.pickWeighted(ROUTING_FEATURES, ({ share }) => share)
  let plan: NetworkPlan = {
    ...{ seed, shape, versions, routers, links, hosts, withoutAgent, withoutLldpd },
    features: [
      routing.name,
      ...(hasProvider ? ['provider'] : []),
      ...(hasProvider && !hasOwnKernel ? ['edge-firewall'] : []),
    ],
  }
  for (const feature of FEATURES) {
    const { name, share, needsOwnKernel, needsNftables, isPossible } = feature
    if (ROUTING_FEATURES.includes(feature) || (hasOwnKernel ? needsNftables : needsOwnKernel)) continue
    if (isPossible?.(plan) !== false && createNamedRandom(seed, name).next() < share)
      plan = { ...plan, features: [...plan.features, name] }
  }
  return plan
}

const countTo = (last: number, first = 1) => Array.from({ length: last - first + 1 }, (_, i) => first + i)

/** `edges` are the routers that may have hosts. */
function createShape(shape: NetworkPlan['shape'], random: Random) {
  if (shape === 'ring') {
    const routers = countTo(random.between(3, 5))
    const links = routers.map((id) => (id === routers.length ? [1, id] : [id, id + 1]) as [number, number])
    return { routers, links, edges: routers }
  }
  const spines = countTo(shape === 'clos' ? 2 : 1)
  const leaves = countTo(spines.length + random.between(spines.length, 4), spines.length + 1)
  const routers = [...spines, ...leaves]
  const links = spines.flatMap((spine) => leaves.map((leaf): [number, number] => [spine, leaf]))
  return { routers, links, edges: shape === 'clos' ? leaves : routers }
}

export function describePlan(plan: NetworkPlan): string {
  const { shape, routers, hosts, versions, features, withoutAgent } = plan
  return [
    `${shape} of ${pluralize(routers.length, 'router')} and ${pluralize(hosts.length, 'host')}`,
    versions.map((version) => `IPv${version}`).join(' and '),
    ...features,
    `no agent on ${withoutAgent.join(' ') || 'none'}`,
  ].join(', ')
}

/** Lists the features of a network that need the lab's own kernel. */
export const listKernelFeatures = ({ features }: NetworkPlan): string[] =>
  FEATURES.flatMap(({ name, needsOwnKernel }) => (needsOwnKernel && features.includes(name) ? name : []))
