import { formatShortList } from '../../text/format/short-list.ts'
import { getExampleAddress } from '../expectations/route-paths.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix } from '../forwarding/route-registry.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import type { ImpactFinding } from './failure.ts'
import { FATE, type FailureBranch } from './failure-solver.ts'
import { createVtepLookup } from './forwarding-graph.ts'
import type { ImpactContext } from './impact-context.ts'
import type { Port } from './port-map.ts'

/**
 * Assesses every route to a gateway that the failure touches, in all tables. This covers the prefixes that
 * have no agent in them, and the routes that only policy rules select.
 * @param reportedIps the addresses whose loss is already reported
 */
export function assessRoutes(context: ImpactContext, reportedIps: ReadonlySet<string>): ImpactFinding[] {
  const { snapshot, network, failure, findIsland } = context
  const assessor = new RouteAssessor(context, reportedIps)
  const failed = new Set(failure.ports.values().map(({ hostname }) => hostname))
  return snapshot.hostnames.flatMap((hostname) => {
    const isGone = failure.nodes.has(hostname) || (failed.has(hostname) && findIsland(hostname).size === 1)
    if (isGone || network.findRoutingBlocker('', hostname) || !context.hasTime()) return []
    return assessor.assess(hostname, network.getRoutes(hostname)!)
  })
}

/** A node's routes to a gateway, without those through an L3 VNI, of which a leaf has a thousand. */
const directActions = new WeakMap<
  RoutingTables,
  { readonly endpoints: object; readonly actions: RouteAction[] }
>()

class RouteAssessor {
  private readonly context: ImpactContext
  private readonly reportedIps: ReadonlySet<string>
  private readonly findVteps: ReturnType<typeof createVtepLookup>
  /** The routes of any node that have the address of a failed VTEP as a gateway. */
  private readonly orphaned: ReadonlySet<RouteAction>
  private readonly linkSubnets: ReadonlySet<string>
  private readonly examples = new Map<RoutePrefix, string | undefined>()

  constructor(context: ImpactContext, reportedIps: ReadonlySet<string>) {
    const { network, endpoints, ownIps } = context
    this.context = context
    this.reportedIps = reportedIps
    this.linkSubnets = listLinkSubnets(context)
    this.findVteps = createVtepLookup(context)
    const vteps = new Set(
      endpoints.routers.flatMap(({ ip, vnis }) =>
        vnis.length > 0 && ownIps.has(ip) ? [ip, `::ffff:${ip}`] : [],
      ),
    )
    this.orphaned = new Set(
      network.routes.registry.actions.flatMap((action) =>
        action?.nextHops.some((hop) => vteps.has(hop?.gateway ?? '')) ? action : [],
      ),
    )
  }

  assess(hostname: string, tables: RoutingTables): ImpactFinding[] {
    const { solver } = this.context
    const follow = (action: RouteAction, version: 4 | 6) =>
      solver.graph.getState(hostname, 'default', version).follow(action, '')
    const direct = new Map(
      this.listDirectActions(hostname, tables).map((action) => [action, follow(action, 4)]),
    )
    const touched = new Set(
      direct.keys().filter((action) => direct.get(action)!.some(({ isTouched }) => isTouched)),
    )
    const [lost, doubtful]: [string[], string[]] = [[], []]
    const ipv6 = new Map<RouteAction, readonly FailureBranch[]>()
    tables.forEachRoute(touched.union(this.orphaned), (table, prefix, action) => {
      const ip = this.findExample(prefix)
      if (ip === undefined || !this.context.hasTime()) return
      if (prefix.version === 6 && direct.has(action) && !ipv6.has(action)) ipv6.set(action, follow(action, 6))
      const branches = (prefix.version === 4 ? direct : ipv6).get(action)
      const fate = branches ? solver.combine(branches, solver.getAddress(ip)) : FATE.lost
      const name = table === 'default' ? prefix.text : `${prefix.text} vrf ${table}`
      if (fate & (FATE.lost | FATE.doubtful)) (fate & FATE.lost ? lost : doubtful).push(name)
    })
    const nodes = [hostname]
    const blindSpot = [...direct.values()].flat().find((branch) => branch.blindSpot)?.blindSpot
    const findings: ImpactFinding[] = []
    if (lost.length > 0)
      findings.push({
        result: 'reconvergence',
        code: 'route',
        nodes,
        reason: `a new route is needed for ${formatShortList(lost.sort())}`,
      })
    if (doubtful.length > 0)
      findings.push({
        result: 'unknown',
        code: 'doubtful-path',
        nodes,
        reason: `the remaining path to ${formatShortList(doubtful.sort())} drops packets, or cannot be traced`,
      })
    if (blindSpot) findings.push({ result: 'unknown', code: 'not-modeled', nodes, reason: blindSpot })
    return findings
  }

  /** The pairs of VTEPs stand for the routes through an L3 VNI. */
  private listDirectActions(hostname: string, tables: RoutingTables): readonly RouteAction[] {
    const { endpoints, hops } = this.context
    if (directActions.get(tables)?.endpoints !== endpoints) {
      const actions = tables
        .listGatewayActions()
        .filter(({ nextHops }) =>
          nextHops.some((hop) => !this.findVteps(hostname, hop) && hops.isFixed(hostname, hop)),
        )
      directActions.set(tables, { endpoints, actions })
    }
    return directActions.get(tables)!.actions
  }

  /** Returns an address of a prefix; undefined if its loss needs no report. */
  private findExample(prefix: RoutePrefix): string | undefined {
    if (!this.examples.has(prefix)) {
      const ip = prefix.isHost ? prefix.text.split('/')[0]! : getExampleAddress(prefix)
      const isSkipped = prefix.isHost
        ? this.context.ownIps.has(ip) || this.reportedIps.has(ip)
        : this.linkSubnets.has(prefix.text)
      this.examples.set(prefix, isSkipped ? undefined : ip)
    }
    return this.examples.get(prefix)
  }
}

/** Lists the subnets that exist only on a failed cable. */
function listLinkSubnets({ snapshot, failure }: ImpactContext): Set<string> {
  const listSubnets = (port: Port | undefined) =>
    port && !port.isBridged ? listInterfaceSubnets(snapshot, port.hostname, port.bundle) : []
  return new Set(
    [...failure.ports].flatMap((port) =>
      listSubnets(port).filter((text) => listSubnets(port.peer).includes(text)),
    ),
  )
}
