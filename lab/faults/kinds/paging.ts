import { setTimeout as delay } from 'node:timers/promises'
import { BackgroundLoop } from '../../../src/base/platform/daemon/background-loop.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { RECEIVER_BLOCKS } from '../testbed/receivers.ts'
import { activeFault, type Fault } from './fault.ts'

const NOTIFIER = 'netq-notifier'
const HOLD_MS = [2000, 20_000] as const

/** The receiver shuts out the master, and `replicaCount` of the replicas. */
function createReceiverFault(kind: string, replicaCount: number): Fault {
  return {
    kind,
    weight: 1,
    hold: HOLD_MS,
    held: 'impairment',
    async begin(testbed, random) {
      const { server: master } = await testbed.pickVictim(random, 1)
      const replicas = random.shuffle(testbed.memberServers.filter((server) => server !== master))
      const servers = [master, ...replicas.slice(0, replicaCount)]
      const block = random.pick(RECEIVER_BLOCKS)
      const unblocks = servers.map(({ address }) => testbed.receivers!.block(address, block))
      return activeFault(`${servers.map(({ name }) => name).join(' and ')}: ${block}`, () => {
        for (const unblock of unblocks) unblock()
      })
    },
  }
}

const killNotifier: Fault = {
  kind: 'kill -9 of the notifier',
  weight: 1,
  hold: HOLD_MS,
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random, 1)
    await server.services.kill(NOTIFIER)
    return activeFault(label, () => server.services.start(NOTIFIER), [{ server: server.address }])
  },
}

const pauseNotifier: Fault = {
  kind: 'pause of the notifier',
  weight: 1,
  hold: HOLD_MS,
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random, 1)
    const running = await server.services.running(NOTIFIER)
    if (!running) throw new Error(`the notifier of ${label} is not running`)
    process.kill(running.pid, 'SIGSTOP')
    const resume = async () => {
      if ((await server.services.running(NOTIFIER))?.pid === running.pid) process.kill(running.pid, 'SIGCONT')
    }
    return activeFault(label, resume, [{ server: server.address }])
  },
}

/** It is not held, because it would go on starting the notifier of a server that is then lost. */
const crashLoop: Fault = {
  kind: 'crash loop of the notifier',
  weight: 1,
  hold: HOLD_MS,
  exclusive: 'it would start the notifier of a server that has lost power',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random, 1)
    const lifeMs = random.between(500, 4000)
    const loop = new BackgroundLoop('crash loop', createLog('lab'), async () => {
      await server.services.kill(NOTIFIER)
      await server.services.start(NOTIFIER)
      return lifeMs
    })
    return activeFault(`${label}, every ${(lifeMs / 1000).toFixed(1)} s`, () => loop.stop())
  },
}

/** The port is down for 1 to 12 s at a time, which also cuts the server off from the receiver. */
const flappingLink: Fault = {
  kind: 'flapping link of the master',
  weight: 2,
  hold: [10_000, 30_000],
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random, 1)
    const loop = new BackgroundLoop('flapping link', createLog('lab'), async (signal) => {
      const restorers = [
        testbed.firewall.add(server.address, 'drop'),
        ...testbed.network.addresses
          .filter((address) => address !== server.address)
          .map((address) => testbed.firewall.add(address, `ip saddr ${server.address} drop`)),
        testbed.receivers!.block(server.address, 'reset'),
      ]
      await delay(random.between(1000, 12_000), undefined, { signal }).catch(() => {})
      for (const restore of restorers) restore()
      return random.between(2000, 6000)
    })
    return activeFault(label, () => loop.stop())
  },
}

export const pagingFaults: readonly Fault[] = [
  createReceiverFault('receiver refuses the master', 0),
  createReceiverFault('receiver refuses two servers', 1),
  killNotifier,
  pauseNotifier,
  crashLoop,
  flappingLink,
]
