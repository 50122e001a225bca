import fc from 'fast-check'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { findClusterProblem, findNewestOrder } from './health.ts'
import { createCluster } from './operations.ts'
import { ADDRESSES, THREE, World } from './world.ts'

/** Time allowed for the cluster to become healthy after all faults are repaired. */
const CONVERGE_MS = 90_000
/** Interval at which the simulated operator checks for unfinished configuration. */
const OPERATOR_MS = 15_000

/** A fault or an operator command. Servers are indexes into ADDRESSES. */
type Event =
  | {
      readonly kind: 'crash' | 'boot' | 'kill redis' | 'kill sentinel' | 'restart cts-auth'
      readonly on: number
    }
  | { readonly kind: 'freeze'; readonly on: number; readonly ms: number }
  | { readonly kind: 'slow'; readonly on: number; readonly lag: number }
  | { readonly kind: 'cut'; readonly from: number; readonly to: number }
  | { readonly kind: 'isolate' | 'lose disk'; readonly on: number }
  | { readonly kind: 'close ports'; readonly on: number; readonly ports: readonly number[] }
  | { readonly kind: 'heal' }
  | { readonly kind: 'order'; readonly on: number; readonly turn: number }
  | { readonly kind: 'replace'; readonly on: number; readonly place: 1 | 2 }

export interface Scenario {
  readonly seed: number
  /** True if the cluster is formed before the first event. */
  readonly formed: boolean
  readonly events: readonly { readonly afterMs: number; readonly event: Event }[]
  /** The server that never returns; -1 for none. */
  readonly absent: number
}

const on = fc.nat(2)
const event: fc.Arbitrary<Event> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('crash' as const), on }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('boot' as const), on }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('kill redis' as const), on }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('kill sentinel' as const), on }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('restart cts-auth' as const), on }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('freeze' as const),
      on,
      ms: fc.integer({ min: 200, max: 6000 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('slow' as const), on, lag: fc.constantFrom(0, 0.5, 0.95) }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('cut' as const), from: on, to: fc.nat(5) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('close ports' as const),
      on,
      ports: fc.subarray([6379, 9001, 26379], { minLength: 1 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('isolate' as const), on }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('lose disk' as const), on }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('heal' as const) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('order' as const), on, turn: fc.nat(5) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('replace' as const),
      on,
      place: fc.constantFrom(1 as const, 2 as const),
    }),
  },
)

export const anyScenario: fc.Arbitrary<Scenario> = fc.record({
  seed: fc.nat(0xffffff),
  formed: fc.boolean(),
  events: fc.array(fc.record({ afterMs: fc.integer({ min: 0, max: 8000 }), event }), { maxLength: 14 }),
  absent: fc.integer({ min: -1, max: 2 }),
})

/**
 * Runs a scenario.
 * @returns an empty array on success, or else the log, in which violations are marked FAULT
 */
export async function runScenario(
  { seed, formed, events, absent }: Scenario,
  rule = decideNextAction,
): Promise<string[]> {
  const world = formed ? await createCluster(seed, rule) : new World(seed, rule)
  for (const ip of formed ? [] : [...THREE].sort(() => world.random() - 0.5)) {
    world.server(ip).boot()
    world.server(ip).addServers(THREE)
  }
  let changedMembers = false
  for (const { afterMs, event } of events) {
    await world.run(afterMs)
    world.record(`--- ${JSON.stringify(event)}`)
    await applyEvent(world, event)
    changedMembers ||= event.kind === 'replace' || event.kind === 'lose disk'
  }
  world.record('--- all faults repaired')
  world.heal()
  const away = absent < 0 || !formed || changedMembers ? undefined : ADDRESSES[absent]
  for (const server of world.servers) {
    server.lag = 0
    if (server.ip === away) server.crash()
    else if (THREE.includes(server.ip)) server.boot()
  }
  let problem: string | undefined
  const deadline = world.now + CONVERGE_MS
  do {
    problem = await world.runUntilResolved(OPERATOR_MS, () =>
      findClusterProblem(world, findNewestOrder(world, away), away),
    )
    if (problem !== undefined) {
      finishConfiguration(world, away)
      cancelStuckProposals(world, away)
    }
  } while (problem !== undefined && world.now < deadline)
  if (problem !== undefined) world.fault(`not healthy after ${CONVERGE_MS / 1000} s: ${problem}`)
  return world.failureLog
}

/**
 * The operator finishes pending work: configures new and reinstalled servers, and trusts their certificates.
 */
function finishConfiguration(world: World, away: string | undefined): void {
  const order = findNewestOrder(world, away)
  const changes = world.servers.flatMap(({ disk }) =>
    disk.state.proposal ? [disk.state.proposal.order] : [],
  )
  for (const server of world.servers) {
    if (server.disk.state.desired?.formed) continue
    const wanted = order.includes(server.ip) ? order : changes.find((change) => change.includes(server.ip))
    if (wanted) server.addServers(wanted)
  }
  for (const server of world.servers) server.trustPeers()
}

/** The operator cancels proposals that wait for a server that will not return. */
function cancelStuckProposals(world: World, away: string | undefined): void {
  for (const { daemon } of world.servers)
    if (daemon?.state.proposal && daemon.state.proposal.order[0] === away) daemon.state.dropProposal()
}

async function applyEvent(world: World, event: Event): Promise<void> {
  switch (event.kind) {
    case 'heal':
      world.heal()
      break
    case 'cut':
      world.cut(ADDRESSES[event.from]!, [...ADDRESSES, 'agent1', 'agent2'][event.to]!)
      break
    case 'close ports':
      world.closePorts(ADDRESSES[event.on]!, event.ports)
      break
    case 'isolate':
      world.isolate(ADDRESSES[event.on]!)
      break
    case 'order':
    case 'replace':
      runCommand(world, world.servers[event.on]!, event)
      break
    default:
      await applyFault(world, world.servers[event.on]!, event)
  }
}

/** Runs an operator command on this server. */
function runCommand(
  world: World,
  server: Server,
  event: Extract<Event, { kind: 'order' | 'replace' }>,
): void {
  const order = server.disk.state.desired?.order ?? THREE
  if (event.kind === 'order') {
    const [a, b, c] = order as [string, string, string]
    server.addServers(
      [
        [a, b, c],
        [a, c, b],
        [b, a, c],
        [b, c, a],
        [c, a, b],
        [c, b, a],
      ][event.turn]!,
    )
    return
  }
  // A replacement while another server is being reinstalled would lose a second copy.
  if (world.servers.filter(({ disk }) => disk.state.desired?.formed).length !== 3) return
  const fresh = ADDRESSES.find((ip) => !order.includes(ip))!
  const change = order.with(event.place, fresh)
  server.addServers(change)
  if (fresh === ADDRESSES[3]) world.server(fresh).boot()
  world.server(fresh).addServers(change)
}

type Server = World['servers'][number]
type ServerFault = Exclude<Event, { kind: 'heal' | 'cut' | 'close ports' | 'isolate' | 'order' | 'replace' }>

async function applyFault(world: World, server: Server, event: ServerFault): Promise<void> {
  switch (event.kind) {
    case 'crash':
      server.crash()
      break
    case 'boot':
      server.boot()
      break
    case 'kill redis':
      server.stop('redis')
      break
    case 'kill sentinel':
      server.stop('sentinel')
      break
    case 'restart cts-auth':
      server.killDaemon()
      if (server.up) server.boot()
      break
    case 'freeze':
      if (server.redis) server.redis.frozenUntil = world.now + event.ms
      break
    case 'slow':
      server.lag = event.lag
      break
    case 'lose disk':
      // The guarantee assumes two remaining copies, so a disk is lost only while there are three.
      if (findClusterProblem(world, findNewestOrder(world)) !== undefined || !server.disk.state.desired) break
      server.loseDisk()
      // A machine with a new disk cannot return before its loss is noticed.
      await world.run(4000)
      server.boot()
  }
}
