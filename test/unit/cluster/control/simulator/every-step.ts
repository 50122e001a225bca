import { createCluster, type Operation } from './operations.ts'
import type { ModelServer } from './server.ts'
import type { World } from './world.ts'

/** Time allowed for an operation to complete, including the outage. */
const CONVERGE_MS = 90_000
/** Each server has observed the final state by then, and has left it alone. */
const STABLE_CHECKS = 3

/** Breaks something right after a step that `actor` has performed. */
export interface Interruption {
  strike(actor: ModelServer): void
  /** Time until everything is started and connected again. */
  readonly repairAfterMs: number
  /** True if every Redis and Sentinel stays up and connected. */
  readonly sparesStore?: boolean
  /** The steps after which it leads to a state of its own. The default is all. */
  readonly after?: RegExp
}

/** Steps on which other servers act, or which change who may write. */
const VISIBLE_STEP = /cluster\.json|keyring|FCALL|REPLICAOF|SLAVEOF|PUBLISH|PAUSE|priority|safety/
/** Those, and the steps that outlive a process. The others only change the memory of a process that dies. */
const LASTING_STEP = new RegExp(`${VISIBLE_STEP.source}|secrets|archive|FUNCTION|REWRITE|FLUSHCONFIG| stop `)

/** The longer outages outlast Sentinel's 3 s, so that a lost master is replaced. */
export const INTERRUPTIONS = {
  'its cts-auth is killed': { strike: (actor) => actor.killDaemon(), repairAfterMs: 1000, sparesStore: true },
  "the other servers' cts-auth is killed": {
    strike(actor) {
      for (const server of actor.world.servers) if (server !== actor) server.killDaemon()
    },
    repairAfterMs: 1000,
    sparesStore: true,
  },
  'its Redis is killed': { strike: (actor) => actor.stop('redis'), repairAfterMs: 0, after: LASTING_STEP },
  'its Sentinel is killed': {
    strike: (actor) => actor.stop('sentinel'),
    repairAfterMs: 0,
    after: LASTING_STEP,
  },
  'its machine loses power': { strike: (actor) => actor.crash(), repairAfterMs: 5000, after: LASTING_STEP },
  'its network is cut': {
    strike: ({ world, ip }) => world.isolate(ip),
    repairAfterMs: 5000,
    after: VISIBLE_STEP,
  },
  'all machines lose power': {
    strike({ world }) {
      for (const server of world.servers) server.crash()
    },
    repairAfterMs: 1000,
    after: LASTING_STEP,
  },
} satisfies Record<string, Interruption>

const startingStates = new Map<Operation, World>()

interface Run {
  /** Each side effect from the start of the operation, as `<server> <step>`. */
  readonly steps: readonly string[]
  /** Empty unless an invariant was violated. */
  readonly failureLog: readonly string[]
}

/**
 * Runs an operation to its end. Runs with the same seed are identical up to the interruption.
 * @param at the interruption, and the index of the step that it follows
 */
export async function runOperation(
  operation: Operation,
  seed: number,
  at?: { readonly step: number; readonly interruption: Interruption },
  decide?: World['decide'],
): Promise<Run> {
  if (operation.prepare && !startingStates.has(operation))
    startingStates.set(operation, await operation.prepare())
  const world = await (startingStates.get(operation)?.fork(seed, decide) ?? createCluster(seed, decide))
  const machines = world.servers.filter(({ up }) => up)
  const steps: string[] = []
  let isRepaired = at === undefined
  world.record('--- the operation begins')
  operation.begin(world)
  world.onStep = (actor, name) => {
    steps.push(`${actor.ip} ${name}`)
    if (steps.length - 1 !== at?.step) return
    world.record(`--- interrupted after ${steps.at(-1)}`)
    at.interruption.strike(actor)
    world.timeline.setTimer(at.interruption.repairAfterMs, () => {
      world.record('--- repaired')
      world.heal()
      for (const server of machines) server.boot()
      isRepaired = true
    })
  }
  const problem = await world.runUntilResolved(
    CONVERGE_MS,
    () => (isRepaired ? operation.findProblem(world, at === undefined) : 'the interruption did not happen'),
    STABLE_CHECKS,
  )
  if (problem !== undefined) world.fault(`not complete after ${CONVERGE_MS / 1000} s: ${problem}`)
  const { master } = operation
  if (master && (!at || at.interruption.sparesStore) && world.server(master).redis?.role !== 'master')
    world.fault(`${master} is not the master`)
  return { steps, failureLog: world.failureLog }
}
