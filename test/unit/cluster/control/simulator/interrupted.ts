import fc from 'fast-check'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { findClusterProblem, findNewestOrder } from './health.ts'
import { createCluster } from './operations.ts'
import { ADDRESSES, THREE } from './world.ts'

/** Time allowed for the cluster to become healthy after all faults are repaired. */
const CONVERGE_MS = 60_000

/** A proposal on a healthy cluster, during which cts-auth processes are killed. */
export interface InterruptedChange {
  readonly seed: number
  /** The new list, as indexes into the current one; 3 is a new server. */
  readonly change: readonly number[]
  /** Index of the server on which the command runs. */
  readonly on: number
  /** The cts-auth of server `on` is down for `ms`, starting `afterMs` after the previous kill. */
  readonly kills: readonly { readonly afterMs: number; readonly on: number; readonly ms: number }[]
  /** The proposal is canceled before the kill with this index, or after the last kill. */
  readonly takenBackAt?: number
}

const changes = [
  [1, 0, 2],
  [2, 0, 1],
  [0, 1, 3],
  [1, 2, 3],
  [1, 3, 2],
] as const

const fields = {
  seed: fc.nat(0xffffff),
  change: fc.constantFrom(...changes),
  on: fc.nat(2),
  kills: fc.array(
    fc.record({
      afterMs: fc.integer({ min: 0, max: 2000 }),
      on: fc.nat(3),
      ms: fc.integer({ min: 0, max: 3000 }),
    }),
    { maxLength: 5 },
  ),
}
export const anyInterruptedChange: fc.Arbitrary<InterruptedChange> = fc.record(fields)
export const anyCanceledChange: fc.Arbitrary<InterruptedChange> = fc.record({
  ...fields,
  takenBackAt: fc.nat(5),
})

/**
 * Runs the scenario.
 * @returns an empty array if the change was applied or canceled everywhere, or else the log
 */
export async function runInterruptedChange(
  { seed, change, on, kills, takenBackAt }: InterruptedChange,
  rule = decideNextAction,
): Promise<string[]> {
  const world = await createCluster(seed, rule)
  const wanted = change.map((index) => ADDRESSES[index]!)
  // The operator does not run the command on the server that is being removed.
  const proposer = world.server(wanted.includes(THREE[on]!) ? THREE[on]! : wanted[0]!)
  const fresh = wanted.find((ip) => !THREE.includes(ip))
  if (fresh) {
    world.server(fresh).boot()
    world.server(fresh).addServers(wanted)
  }
  world.record(`--- ${wanted} is proposed on ${proposer.ip}`)
  proposer.addServers(wanted)
  const cancel = async () => {
    // The command needs the proposer's cts-auth.
    while (!proposer.daemon) await world.run(100)
    const { state, controller } = proposer.daemon
    world.record(`--- the proposal is canceled${state.proposal ? '' : ', too late'}`)
    if (state.proposal) controller.cancel(state.proposal.id, proposer.ip)
  }
  for (const [number, { afterMs, on: at, ms }] of kills.entries()) {
    await world.run(afterMs)
    if (number === takenBackAt) await cancel()
    const victim = world.servers[at]!
    if (!victim.daemon) continue
    victim.killDaemon()
    world.record(`--- cts-auth of ${victim.ip} is killed for ${ms} ms`)
    world.timeline.setTimer(ms, () => victim.boot())
  }
  await world.run(1000)
  if (takenBackAt !== undefined && takenBackAt >= kills.length) await cancel()
  const problem = await world.runUntilResolved(CONVERGE_MS, () =>
    findClusterProblem(world, takenBackAt === undefined ? wanted : findNewestOrder(world)),
  )
  if (problem !== undefined)
    world.fault(`the change is not applied after ${CONVERGE_MS / 1000} s: ${problem}`)
  return world.failureLog
}
