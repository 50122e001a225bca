/** Turns the service addresses that the network routes into rules. */

import { compareStrings, naturalCompare } from '../../../base/text/format/natural-sort.ts'
import type { IntentRule } from '../../../settings/intent/schema.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { getIpVersion } from '../../forwarding/packet.ts'
import { findEndpoints } from '../../graph/endpoints.ts'
import { findPaths } from '../../graph/path-model.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { Baseline, type Expectation } from '../baseline.ts'
import { getSourceHost, type KubeKey, toKubeKey } from '../baseline-keys.ts'
import { NodeAddresses } from '../intent/node-addresses.ts'
import type { RulePlan } from '../intent/rule-plan.ts'
import { findClusters, type KubeService } from './clusters.ts'
import { type ServiceRoute, ServiceRoutes } from './service-routes.ts'

/** A path is an address and a node that announces it. Each takes 0.5 ms after a change of any such node. */
const MAX_SERVICE_PATHS = 2500
/** Beyond this number, an address is followed from only one gateway, and so to the nodes behind that. */
const MAX_COMPLETE_PATHS = 1200
/** The sources besides the gateways of the nodes. */
const MAX_FURTHER_ROUTERS = 6
const MAX_SOURCE_HOSTS = 2

/** An address of a service that is routed to its nodes, or has been. */
export interface ServiceFlow {
  readonly key: KubeKey
  readonly service: KubeService
  readonly route: ServiceRoute | undefined
  readonly expected: Expectation | undefined
  /** Set if it is followed only from this router. */
  readonly gateway?: string
}

class ServicePlanner {
  /** Those in the baseline come first. */
  readonly flows: ServiceFlow[] = []
  /** The routed addresses beyond `MAX_SERVICE_PATHS`. */
  readonly unwatched: ServiceFlow[] = []
  private readonly network: ForwardingView
  private readonly addresses: NodeAddresses
  private readonly routes: ServiceRoutes
  /** The hosts with an agent that are not Kubernetes nodes. */
  private readonly hosts: ReadonlySet<string>

  constructor(snapshot: NetworkState) {
    const services = listServices(snapshot)
    const nodes = new Set([...new Set(services.map((one) => one.nodes))].flatMap((some) => [...some]))
    this.network = findPaths(snapshot).network
    this.addresses = new NodeAddresses(snapshot, this.network)
    const hosts = new Set(findEndpoints(snapshot).hosts.map(({ hostname }) => hostname))
    this.hosts = hosts.difference(nodes)
    this.routes = new ServiceRoutes(snapshot, this.network, this.addresses)
    let paths = 0
    for (const whole of this.listFlows(snapshot, services)) {
      const fits = paths + countPaths(whole) <= MAX_COMPLETE_PATHS
      const flow = fits ? whole : narrowToGateway(whole, this.flows.length)
      paths += countPaths(flow)
      this[flow.expected || paths <= MAX_SERVICE_PATHS ? 'flows' : 'unwatched'].push(flow)
    }
  }

  get vrfs(): readonly string[] {
    return this.routes.vrfs
  }

  /** Lists the nodes from which a flow may be learned. */
  listCandidates({ route, gateway }: ServiceFlow): string[] {
    if (!route) return []
    if (gateway !== undefined) return [gateway]
    const others = route.routers.filter((name) => !route.gateways.includes(name))
    const hosts = this.hosts.difference(new Set(route.routers)).values().take(MAX_SOURCE_HOSTS)
    return [...route.gateways, ...others.slice(0, MAX_FURTHER_ROUTERS), ...hosts]
  }

  /**
   * The plan of a service without endpoints has no destination.
   * @param hostnames the sources; by default those that have worked, or else the candidates
   */
  plan(flow: ServiceFlow, hostnames = this.listSources(flow)): RulePlan {
    const { key, service, expected } = flow
    const { vrf, ip, protocol, port } = key
    const version = getIpVersion(ip)
    const sources = hostnames.flatMap((hostname) => {
      const own = this.addresses.listMain(hostname, this.hosts.has(hostname) ? 'default' : vrf)
      return own.filter((one) => one.version === version)
    })
    const rule: IntentRule = {
      name: service.name,
      kind: 'reach',
      sources: hostnames.toSorted(naturalCompare),
      targets: [ip],
      ...(vrf !== 'default' && { vrf }),
      protocol,
      ports: [String(port)],
      ...(expected?.since !== undefined && { since: expected.since }),
    }
    const served = {
      announcers: listAnnouncers(flow),
      gateways: flow.route?.gateways ?? [],
      nodes: service.nodes,
      agreedEndpoints: service.isDisputed ? service.endpoints : undefined,
    }
    const destination = { target: ip, ip, version, attached: [], repliers: [], service: served }
    const destinations = service.hasEndpoints ? [destination] : []
    return { rule, sources, destinations, entrances: [], gaps: [], learned: key }
  }

  listSources(flow: ServiceFlow): string[] {
    const { expected, service, gateway } = flow
    if (!expected || gateway !== undefined) return this.listCandidates(flow)
    // A host may since have joined the cluster.
    return [...expected.sources].map(getSourceHost).filter((name) => !service.nodes.has(name))
  }

  private listFlows(snapshot: NetworkState, services: readonly KubeService[]): ServiceFlow[] {
    const { routes } = this
    const learned = Map.groupBy(Baseline.of(snapshot.baseline).list('kube'), ([key]) => key.service)
    const { nodes } = findClusters(snapshot)
    // Two clusters may have a service with the same name and address.
    const isOwn = (origins: readonly string[], service: KubeService) =>
      origins.every((name) => !nodes.has(name)) ||
      origins.some((name) => nodes.has(name) && service.nodes.has(name))
    const ranked = services.flatMap((service) =>
      service.addresses.flatMap(({ ip, protocol, port, isExternal }) => {
        // A host that is its own endpoint needs no translation.
        if (service.endpoints.includes(ip)) return []
        const covering = this.network.routes.registry.listCovering(ip)
        const known = (learned.get(service.name) ?? []).filter(([key]) => key.ip === ip)
        return [...new Set([...routes.vrfs, ...known.map(([key]) => key.vrf)])].flatMap((vrf) => {
          const route = routes.find(vrf, covering, service.nodes)
          // Without endpoints, an address is often withdrawn, and still worth showing.
          const isIdle = isExternal && vrf === 'default' && !service.hasEndpoints
          if (!route && !isIdle && known.length === 0) return []
          const key = toKubeKey({ vrf, ip, protocol, port, service: service.name })
          const expected = known.find(([one, { origins }]) => one === key && isOwn(origins, service))?.[1]
          const rank = [!expected, !route, !isExternal, !route?.isExact].map(Number).join('')
          return route || expected || isIdle ? { flow: { key, service, route, expected }, rank } : []
        })
      }),
    )
    ranked.sort(
      (a, b) =>
        compareStrings(a.rank, b.rank) ||
        countPaths(a.flow) - countPaths(b.flow) ||
        compareStrings(a.flow.key.text, b.flow.key.text),
    )
    return [...Map.groupBy(ranked, ({ flow }) => flow.key).values()].map(([first]) => first!.flow)
  }
}

function countPaths({ route, gateway }: ServiceFlow): number {
  if (!route) return 1
  return gateway === undefined ? route.announcers.length : route.shares[route.gateways.indexOf(gateway)]!
}

/** @param turn selects among the gateways, so that the flows together still cover all nodes */
function narrowToGateway(flow: ServiceFlow, turn: number): ServiceFlow {
  const { route, expected } = flow
  const gateways = route?.gateways.filter((name) => expected?.sources.has(name) !== false) ?? []
  if (gateways.length === 0 || route!.gateways.length === 1) return flow
  return { ...flow, gateway: gateways[turn % gateways.length]! }
}

/** A node that has lost all its rules stays in its cluster while it is known to announce an address. */
function listServices(snapshot: NetworkState): readonly KubeService[] {
  const { services, nodes } = findClusters(snapshot)
  const learned = Baseline.of(snapshot.baseline).list('kube')
  const emptied = new Set(learned.flatMap(([, { origins }]) => origins)).difference(nodes)
  if (emptied.size === 0) return services
  return [...Map.groupBy(services, (service) => service.nodes)].flatMap(([members, some]) => {
    const all = members.union(emptied)
    return some.map((service) => ({ ...service, nodes: all }))
  })
}

/** Returns the nodes that announce an address, or else those that should. */
function listAnnouncers({ service, route, expected }: ServiceFlow): readonly string[] {
  const candidates = route?.announcers ?? service.listLocalNodes()
  return (candidates.length > 0 ? candidates : (expected?.origins ?? [])).toSorted(naturalCompare)
}

/** Returns undefined for a network without Kubernetes. */
export const createServicePlanner = (snapshot: NetworkState): ServicePlanner | undefined =>
  findClusters(snapshot).services.length > 0 ? new ServicePlanner(snapshot) : undefined
