import { getIpVersion } from '../forwarding/packet.ts'
import type { FlowEndpoint, HostEndpoint } from '../graph/endpoints.ts'
import type { ImpactFinding, ImpactResult } from './failure.ts'
import { FATE, type FailureState, type SolvedAddress } from './failure-solver.ts'
import type { ImpactContext } from './impact-context.ts'

/** With more, the hosts of one subnet on the same switches are represented by one, away from the failure. */
const MAX_SEPARATE_HOSTS = 100

const OUTCOMES = {
  'no-cabling': { result: 'cut', reason: 'no cabling is left' },
  'no-next-hop': { result: 'reconvergence', reason: 'no installed path is left' },
  withdrawal: { result: 'reconvergence', reason: 'some flows are lost until the failed path is withdrawn' },
  'doubtful-path': { result: 'unknown', reason: 'the remaining path drops packets, or cannot be traced' },
} as const
type PairCode = keyof typeof OUTCOMES

export type PairListener = (source: FlowEndpoint, destination: FlowEndpoint, result: ImpactResult) => void

export interface PairImpact {
  readonly counts: Readonly<Record<ImpactResult, number>>
  readonly findings: readonly ImpactFinding[]
  /** The destinations that the findings cover. */
  readonly reportedIps: ReadonlySet<string>
}

interface End {
  readonly endpoint: FlowEndpoint
  readonly state: FailureState
  readonly address: SolvedAddress
  readonly isFailed: boolean
  /** The number of its pairs that do not survive. */
  losses: number
}

/** Assesses the round trips among loopbacks, VTEPs and hosts that work now. */
export function assessPairs(context: ImpactContext, onPair?: PairListener): PairImpact {
  const counts = { cut: 0, reconvergence: 0, unknown: 0, survives: 0 }
  const losses: { readonly to: End; readonly code: PairCode; readonly sources: End[] }[] = []
  const hosts = selectHosts(context)
  for (const version of [4, 6] as const) {
    const { sources, destinations } = listEnds(context, hosts, version)
    // One address at a time is several times faster than the order of the replies.
    for (const [to] of destinations)
      if (context.hasTime()) for (const { state } of sources) context.solver.solve(state, to!.address)
    for (const owners of destinations) {
      if (!context.hasTime()) break
      const to = owners[0]!
      const byCode = new Map<PairCode, End[]>()
      for (const from of sources) {
        const code = assessPair(context, from, owners)
        if (code === undefined) continue
        const result = code === 'survives' ? code : OUTCOMES[code].result
        counts[result]++
        onPair?.(from.endpoint, to.endpoint, result)
        if (code === 'survives') continue
        from.losses++
        to.losses++
        ;(byCode.get(code) ?? byCode.set(code, []).get(code)!).push(from)
      }
      for (const [code, lost] of byCode) losses.push({ to, code, sources: lost })
    }
  }
  const findings = [...Map.groupBy(losses, ({ code }) => code)].map(([code, group]): ImpactFinding => {
    // The end on the smaller island, or else the one that loses more, is the one behind the failure.
    const measure = ({ state }: End) => (code === 'no-cabling' ? context.findIsland(state.hostname).size : 0)
    const choose = (a: End, b: End) => ((measure(b) - measure(a) || a.losses - b.losses) > 0 ? a : b)
    const nodes = new Set<string>()
    for (const { to, sources } of group)
      for (const from of sources) nodes.add(choose(from, to).endpoint.hostname)
    const pairs = group.reduce((sum, { sources }) => sum + sources.length, 0)
    const { to, sources } = group.at(-1)!
    const example = `${sources.at(-1)!.endpoint.hostname} to ${to.endpoint.ip}`
    return { ...OUTCOMES[code], code, nodes: [...nodes], pairs, example }
  })
  return { counts, findings, reportedIps: new Set(losses.map(({ to }) => to.endpoint.ip)) }
}

/** Returns undefined for a pair that does not work now. */
function assessPair(
  { solver, findIsland }: ImpactContext,
  from: End,
  owners: readonly End[],
): PairCode | 'survives' | undefined {
  const request = solver.solve(from.state, owners[0]!.address)
  if (!(request & (FATE.delivered | FATE.unknown))) return undefined
  let reply = 0
  let failedReply = 0
  for (const { state, isFailed } of owners) {
    if (state.hostname === from.state.hostname) return undefined
    if (isFailed) failedReply |= solver.solve(state, from.address)
    else reply |= solver.solve(state, from.address)
  }
  // The other owners of an anycast address may have no return path.
  if (failedReply & FATE.delivered && (reply & FATE.dropped || !(reply & FATE.delivered)))
    reply |= FATE.delivered | FATE.doubtful
  if (!(reply & (FATE.delivered | FATE.unknown))) return undefined
  if ((request | reply) & FATE.lost) {
    const island = findIsland(from.state.hostname)
    // A path that leaves the monitored network may end at another owner of the address.
    if (!(request & FATE.unknown) && !owners.some(({ state }) => island.has(state.hostname)))
      return 'no-cabling'
    return request & reply & FATE.avoided ? 'withdrawal' : 'no-next-hop'
  }
  if ((request | reply) & FATE.doubtful) return 'doubtful-path'
  return request & reply & FATE.delivered ? 'survives' : undefined
}

function listEnds(
  { endpoints, solver, failure, ownIps }: ImpactContext,
  hosts: readonly HostEndpoint[],
  version: 4 | 6,
): { sources: End[]; destinations: End[][] } {
  const all = [...endpoints.routers, ...hosts].filter(
    ({ ip }) => getIpVersion(ip) === version && !ownIps.has(ip),
  )
  const states = all.map(({ hostname, vrf }) => solver.graph.getState(hostname, vrf, version))
  const ends = all.map((endpoint, i) => ({
    endpoint,
    state: states[i]!,
    address: solver.getAddress(endpoint.ip),
    isFailed: failure.nodes.has(endpoint.hostname),
    losses: 0,
  }))
  const sources = ends.filter(
    ({ endpoint, isFailed }) =>
      !isFailed && (!('vnis' in endpoint) || endpoint.isPrimary || endpoint.vnis.length > 0),
  )
  return { sources, destinations: [...Map.groupBy(ends, ({ endpoint }) => endpoint.ip).values()] }
}

function selectHosts({ endpoints, ports, failure }: ImpactContext): HostEndpoint[] {
  const hosts = endpoints.hosts.filter((host) => !ports.find(host)[0]?.isManagement)
  if (hosts.length <= MAX_SEPARATE_HOSTS) return hosts
  const groups = Map.groupBy(hosts, ({ hostname, subnetText }) => {
    const own = ports.list(hostname).filter(({ isManagement }) => !isManagement)
    const isOrdinary = own.every((port) => port.peer && !failure.ports.has(port))
    return `${subnetText} ${isOrdinary ? own.map(({ peer, isActive }) => [peer!.hostname, isActive]) : hostname}`
  })
  return [...groups.values()].map(([first]) => first!)
}
