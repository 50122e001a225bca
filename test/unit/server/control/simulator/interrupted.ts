import fc from 'fast-check'
import { decideNextAction } from '../../../../../src/server/control/decide/decide.ts'
import { ADDRESSES, newestOrder, THREE } from './story.ts'
import { World } from './world.ts'

/**
 * How long the servers may take to be one healthy cluster again once nothing is broken any more, in
 * milliseconds.
 */
const CONVERGE_MS = 60_000

/**
 * A change that an operator asks for, of servers that are in order, and the cts-auths that are killed
 * meanwhile.
 */
export interface Interrupted {
  readonly seed: number
  /** A new order, as positions in the list of now; 3 is a new server. */
  readonly change: readonly number[]
  /** Where it is asked for: a position in the list of now. */
  readonly on: number
  /** cts-auth of `on` is dead for `ms` milliseconds, `afterMs` after the kill before it. */
  readonly kills: readonly { readonly afterMs: number; readonly on: number; readonly ms: number }[]
  /** It is taken back before the kill of this number, or after the last one. */
  readonly takenBackAt?: number
}

const changes = [
  [1, 0, 2],
  [2, 0, 1],
  [0, 1, 3],
  [1, 2, 3],
  [1, 3, 2],
] as const

const parts = {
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
export const interrupted: fc.Arbitrary<Interrupted> = fc.record(parts)
export const takenBack: fc.Arbitrary<Interrupted> = fc.record({ ...parts, takenBackAt: fc.nat(5) })

/**
 * Plays it to its end.
 * @returns nothing if the change came true everywhere, or was taken back everywhere; else what happened
 */
export function playInterrupted(
  { seed, change, on, kills, takenBackAt }: Interrupted,
  rule = decideNextAction,
): string[] {
  const world = new World(seed, ADDRESSES, rule)
  for (const ip of THREE) world.server(ip).addServers(THREE)
  world.settle(60_000, () => THREE)
  const wanted = change.map((place) => ADDRESSES[place]!)
  // A server that is to leave is not where its successor's operator types.
  const asked = world.server(wanted.includes(THREE[on]!) ? THREE[on]! : wanted[0]!)
  const fresh = wanted.find((ip) => !THREE.includes(ip))
  if (fresh) world.server(fresh).addServers(wanted)
  world.tell(`--- ${wanted} is asked for on ${asked.ip}`)
  asked.addServers(wanted)
  const dead = new Map<string, number>()
  const run = (ms: number) => {
    for (const end = world.now + ms; world.now < end; ) {
      world.step()
      for (const [ip, until] of dead)
        if (until <= world.now) {
          world.server(ip).boot()
          dead.delete(ip)
          world.tell(`--- cts-auth of ${ip} is there again`)
        }
    }
  }
  const takeBack = () => {
    const { proposal } = asked.disk
    world.tell(`--- it is taken back${proposal ? '' : ', too late'}`)
    if (proposal) asked.disk.proposal = { ...proposal, cancelled: asked.ip }
  }
  for (const [number, { afterMs, on: at, ms }] of kills.entries()) {
    run(afterMs)
    if (number === takenBackAt) takeBack()
    const victim = world.servers[at]!
    victim.controller = undefined
    dead.set(victim.ip, world.now + ms)
    world.tell(`--- cts-auth of ${victim.ip} is killed`)
  }
  run(1000)
  if (takenBackAt !== undefined && takenBackAt >= kills.length) takeBack()
  run(3000)
  const missing = world.settle(CONVERGE_MS, () => (takenBackAt === undefined ? wanted : newestOrder(world)))
  if (missing !== undefined) world.fault(`the change is not made after ${CONVERGE_MS / 1000} s: ${missing}`)
  return world.faults.length > 0 ? world.story : []
}
