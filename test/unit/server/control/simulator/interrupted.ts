import fc from 'fast-check'
import { decideNextAction } from '../../../../../src/server/control/decide/decide.ts'
import { ADDRESSES, newestOrder, THREE } from './scenario.ts'
import { World } from './world.ts'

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
export function runInterruptedChange(
  { seed, change, on, kills, takenBackAt }: InterruptedChange,
  rule = decideNextAction,
): string[] {
  const world = new World(seed, ADDRESSES, rule)
  for (const ip of THREE) world.server(ip).addServers(THREE)
  world.runUntilHealthy(60_000, () => THREE)
  const wanted = change.map((index) => ADDRESSES[index]!)
  // The operator does not run the command on the server that is being removed.
  const proposer = world.server(wanted.includes(THREE[on]!) ? THREE[on]! : wanted[0]!)
  const fresh = wanted.find((ip) => !THREE.includes(ip))
  if (fresh) world.server(fresh).addServers(wanted)
  world.record(`--- ${wanted} is proposed on ${proposer.ip}`)
  proposer.addServers(wanted)
  const dead = new Map<string, number>()
  const run = (ms: number) => {
    for (const end = world.now + ms; world.now < end; ) {
      world.step()
      for (const [ip, until] of dead)
        if (until <= world.now) {
          world.server(ip).boot()
          dead.delete(ip)
          world.record(`--- cts-auth of ${ip} is back`)
        }
    }
  }
  const cancel = () => {
    const { proposal } = proposer.disk
    world.record(`--- the proposal is canceled${proposal ? '' : ', too late'}`)
    if (proposal) proposer.disk.proposal = { ...proposal, cancelled: proposer.ip }
  }
  for (const [number, { afterMs, on: at, ms }] of kills.entries()) {
    run(afterMs)
    if (number === takenBackAt) cancel()
    const victim = world.servers[at]!
    victim.controller = undefined
    dead.set(victim.ip, world.now + ms)
    world.record(`--- cts-auth of ${victim.ip} is killed`)
  }
  run(1000)
  if (takenBackAt !== undefined && takenBackAt >= kills.length) cancel()
  run(3000)
  const problem = world.runUntilHealthy(CONVERGE_MS, () =>
    takenBackAt === undefined ? wanted : newestOrder(world),
  )
  if (problem !== undefined)
    world.fault(`the change is not applied after ${CONVERGE_MS / 1000} s: ${problem}`)
  return world.faults.length > 0 ? world.events : []
}
