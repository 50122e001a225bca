import { existsSync } from 'node:fs'
import type { ServiceName } from '../../../src/base/platform/daemon/supervisor.ts'
import { type CancelWatch, onLogLine } from '../../util/on-log-line.ts'
import { activeFault, type Fault } from './fault.ts'

type Service = Extract<ServiceName, 'redis' | 'sentinel' | 'cts-auth' | 'netqd'>

const PROMOTION_TIMEOUT_MS = 15_000

/**
 * Kills one process of a server. cts-auth restarts Redis and Sentinel; healing restarts the others, as
 * systemd would.
 */
function createKillFault(service: Service, weight: number): Fault {
  return {
    kind: `kill -9 ${service}`,
    weight,
    hold: service === 'redis' || service === 'sentinel' ? [500, 2000] : [0, 10_000],
    async begin(testbed, random) {
      const { server, label } = await testbed.pickVictim(random)
      await server.services.kill(service)
      // An operator or a watchdog may restart it before cts-auth does.
      const restartNow =
        random.next() < 0.3 && (service !== 'sentinel' || existsSync(server.paths.sentinelConfig))
      if (restartNow) await server.services.start(service)
      return activeFault(`${label}${restartNow ? ', restarted immediately' : ''}`, async () => {
        if (service === 'cts-auth' || service === 'netqd') await server.services.start(service)
      })
    },
  }
}

const killServer: Fault = {
  kind: 'kill -9 of a whole server',
  weight: 3,
  hold: [0, 15_000],
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    await server.kill()
    return activeFault(label, () => server.start(), [{ server: server.address }])
  },
}

const killAgent: Fault = {
  kind: 'kill -9 of an agent',
  weight: 3,
  hold: [0, 8000],
  async begin(testbed, random) {
    const agent = random.pick(testbed.agents)
    await agent.kill()
    return activeFault(agent.host, () => agent.start())
  },
}

const pauseProcess: Fault = {
  kind: 'pause of a process',
  weight: 3,
  hold: [500, 30_000],
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const service = random.pick<Service>(['redis', 'redis', 'sentinel', 'cts-auth', 'netqd'])
    const running = await server.services.running(service)
    if (running) process.kill(running.pid, 'SIGSTOP')
    return {
      ...activeFault(`${service} of ${label}`, () => testbed.signal(server, 'SIGCONT')),
      // No failover needs netqd, and cts-auth may have replaced the process.
      async findImpairments() {
        const isPaused =
          running !== undefined && (await server.services.running(service))?.pid === running.pid
        return isPaused && service !== 'netqd' ? [{ server: server.address }] : []
      },
    }
  },
}

const pauseServer: Fault = {
  kind: 'pause of a whole server',
  weight: 3,
  hold: [500, 30_000],
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    await testbed.signal(server, 'SIGSTOP')
    return activeFault(label, () => testbed.signal(server, 'SIGCONT'), [{ server: server.address }])
  },
}

const pauseAgent: Fault = {
  kind: 'pause of an agent',
  weight: 1,
  hold: [500, 20_000],
  async begin(testbed, random) {
    const agent = random.pick(testbed.agents)
    agent.signal('SIGSTOP')
    return activeFault(agent.host, () => agent.signal('SIGCONT'))
  },
}

/** Kills the master and pauses its successor at the moment of promotion. */
const pauseAtPromotion: Fault = {
  kind: 'pause at the promotion',
  weight: 2,
  hold: [3000, 20_000],
  async begin(testbed, random) {
    const { master } = await testbed.waitForConvergence(10_000)
    const replicas = testbed.memberServers.filter(({ address }) => address !== master)
    const waits: CancelWatch[] = []
    const frozen = new Promise<string>((resolve) => {
      const timer = setTimeout(() => resolve(''), PROMOTION_TIMEOUT_MS)
      const pattern = random.next() < 0.5 ? /\+selected-slave slave (\S+):/ : /\+promoted-slave slave (\S+):/
      for (const { paths } of replicas) {
        const wait = onLogLine(paths.logs.sentinel, pattern, ([, ip = '']) => {
          clearTimeout(timer)
          resolve(ip)
        })
        waits.push(wait)
      }
    })
    await testbed.getServer(master).kill()
    const ip = await frozen
    for (const cancel of waits) cancel()
    if (ip !== '') await testbed.signal(testbed.getServer(ip), 'SIGSTOP')
    const on = `${testbed.getServer(master).name} killed, ${ip === '' ? 'no promotion' : `${testbed.getServer(ip).name} frozen`}`
    return activeFault(on, async () => {
      if (ip !== '') await testbed.signal(testbed.getServer(ip), 'SIGCONT')
      await testbed.getServer(master).start()
    })
  },
}

export const processFaults: readonly Fault[] = [
  createKillFault('redis', 3),
  createKillFault('sentinel', 2),
  createKillFault('cts-auth', 2),
  createKillFault('netqd', 1),
  killServer,
  killAgent,
  pauseProcess,
  pauseServer,
  pauseAgent,
  pauseAtPromotion,
]
