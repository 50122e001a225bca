import { errorMessage } from '../../../src/base/platform/log.ts'
import type { LabServer } from '../../cluster/server.ts'
import { TAKEOVER_TARGET_MS } from '../checkers/devices.ts'
import type { Testbed } from '../testbed/testbed.ts'
import type { Fault } from './fault.ts'

/** Stops a server's poller in some way, and returns the function that undoes it. */
export type PollerLoss = (testbed: Testbed, server: LabServer) => Promise<() => Promise<void> | void>

export const pollerLosses = {
  'power loss of a server with devices': async (testbed, server) => {
    const powerOn = await testbed.powerOff([server])
    return () => powerOn(server)
  },
  'kill -9 netq-poller': async (_, { services }) => {
    await services.kill('netq-poller')
    return () => services.start('netq-poller')
  },
  'pause of netq-poller': async (testbed, server) => {
    process.kill((await server.services.running('netq-poller'))!.pid, 'SIGSTOP')
    return () => testbed.signal(server, 'SIGCONT')
  },
  // Its poller goes on reading the devices, and has their changes to deliver when it returns.
  'server cut off, together with the devices': async ({ network, servers }, { address }) => {
    const others = servers.map((other) => other.address).filter((ip) => ip !== address)
    for (const ip of others) network.partition(address, ip)
    return () => {
      for (const ip of others) {
        network.restore(address, ip)
        network.restore(ip, address)
      }
    }
  },
} as const satisfies Record<string, PollerLoss>

/** Injects a loss, and waits until the other pollers have taken over. */
export async function losePoller(testbed: Testbed, server: LabServer, loss: PollerLoss) {
  let heal: Awaited<ReturnType<PollerLoss>> = () => {}
  const takeoverMs = await testbed.deviceChecker!.measureTakeover(server, async () => {
    heal = await loss(testbed, server)
  })
  return { takeoverMs, heal }
}

/** The hold begins after the takeover. */
export const pollerFaults: readonly Fault[] = Object.entries(pollerLosses).map(([kind, loss]) => ({
  kind,
  weight: 10,
  hold: [0, 20_000],
  exclusive: 'the time limit of a takeover holds for one fault',
  async begin(testbed, random) {
    await testbed.waitForConvergence(30_000)
    const { server, label } = await testbed.pickVictim(random)
    const checker = testbed.deviceChecker!
    const { takeoverMs, heal } = await losePoller(testbed, server, loss).catch((error: unknown) => {
      checker.recordViolation(`${kind}: ${errorMessage(error)}`)
      throw error
    })
    const outcome = `${label}: its devices were polled again after ${takeoverMs} ms`
    if (takeoverMs > TAKEOVER_TARGET_MS) checker.recordViolation(`${kind}: ${outcome}`)
    return {
      target: outcome,
      async heal() {
        await heal()
        return undefined
      },
    }
  },
}))
