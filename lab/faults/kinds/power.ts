import { statSync, truncateSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabServer } from '../../cluster/server.ts'
import { CONVERGENCE_TIMEOUT_MS } from '../checkers/convergence.ts'
import { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { findNewestAofFile, TAIL_DAMAGES } from '../testbed/unsynced-tails.ts'
import { activeFault, type Fault } from './fault.ts'

/** About one second of this load. */
const MAX_LOST_AOF_BYTES = 64 * 1024
const MAX_SYNC_STALL_MS = 5000

/** Cuts the power, and damages each append-only file beyond its last sync. */
async function losePower(testbed: Testbed, servers: readonly LabServer[], random: Random) {
  const isStalled = random.next() < 0.5
  const stallMs = random.between(0, MAX_SYNC_STALL_MS)
  const damage = random.pick(TAIL_DAMAGES)
  const fractions = servers.map(() => (random.next() < 0.3 ? 1 : random.next()))
  // The size of a tail varies between runs, and must not change later choices.
  const noise = new Random(random.between(0, 2 ** 31))
  // Stalled syncs lengthen the tails, and expose an agent that trusts the age of a batch.
  if (isStalled) {
    for (const { services } of servers) {
      const running = await services.running('cts-auth')
      if (running) process.kill(running.pid, 'SIGSTOP')
    }
    await delay(stallMs)
  }
  const tails: string[] = []
  const powerOn = await testbed.powerOff(servers, (server) => {
    const fraction = fractions[servers.indexOf(server)]!
    const { bytes, apply } = testbed.tails.prepareDamage(server, fraction, damage, noise)
    tails.push(`${bytes} bytes on ${server.name}`)
    return apply
  })
  return { powerOn, tails: `AOF tails ${damage} (${tails.sort().join(', ')})` }
}

const powerLossOfAll: Fault = {
  kind: 'power loss of all servers',
  weight: 3,
  hold: [0, 5000],
  async begin(testbed, random) {
    const servers = testbed.memberServers
    const order = random.shuffle(servers).map((server) => ({ server, after: random.between(0, 2500) }))
    const { powerOn, tails } = await losePower(testbed, servers, random)
    const names = order.map(({ server }) => server.name).join(', ')
    return activeFault(`${tails}, back in the order ${names}`, async () => {
      for (const { server, after } of order) {
        await delay(after)
        await powerOn(server)
      }
    })
  },
}

/** Half of the time the third server loses power too, and returns at once to find no peer. */
const powerLossOfTwo: Fault = {
  kind: 'power loss of two servers',
  weight: 2,
  hold: [0, 10_000],
  held: 'outage',
  async begin(testbed, random) {
    const [third, ...two] = random.shuffle(testbed.memberServers)
    const rebootsThird = random.next() < 0.5
    const { powerOn, tails } = await losePower(testbed, rebootsThird ? [third!, ...two] : two, random)
    if (rebootsThird) await powerOn(third!)
    return activeFault(
      `${tails}, ${third!.name} ${rebootsThird ? 'reboots' : 'stays up'}`,
      async () => {
        for (const server of two) await powerOn(server)
      },
      two.map(({ address }) => ({ server: address })),
    )
  },
}

/** The server also loses the end of its AOF, whether or not that was synced. */
const powerLossOfOne: Fault = {
  kind: 'power loss of a server',
  weight: 2,
  hold: [0, 10_000],
  held: 'impairment',
  exclusive: 'only the other two servers have the writes that this one loses',
  async begin(testbed, random) {
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    const { server, label } = await testbed.pickVictim(random)
    let lost = random.between(1, MAX_LOST_AOF_BYTES)
    const powerOn = await testbed.powerOff([server], () => () => {
      const path = findNewestAofFile(server)
      lost = Math.min(statSync(path).size, lost)
      truncateSync(path, statSync(path).size - lost)
    })
    const heal = async () => {
      await powerOn(server)
      await testbed.waitForRepair()
    }
    return activeFault(`${label}, AOF truncated by ${lost} bytes`, heal, [{ server: server.address }])
  },
}

export const powerFaults: readonly Fault[] = [powerLossOfAll, powerLossOfTwo, powerLossOfOne]
