import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { LabServer } from '../../cluster/server.ts'
import { until } from '../../util/until.ts'
import { CONVERGENCE_TIMEOUT_MS } from '../checkers/convergence.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { type ActiveFault, activeFault, type Fault } from './fault.ts'

const REFILL_INTERVAL_MS = 500

/** Keeps the disks full, like a program that takes whatever netq frees. Half of the time the logs' too. */
function fillDisks(testbed: Testbed, servers: readonly LabServer[], on: string, random: Random): ActiveFault {
  const fillsLogs = random.next() < 0.5
  const fill = () => {
    for (const server of servers) testbed.getDisk(server).fill()
  }
  fill()
  if (fillsLogs) for (const { paths } of servers) testbed.disks.fill(paths.root)
  const timer = setInterval(fill, REFILL_INTERVAL_MS)
  const heal = () => {
    clearInterval(timer)
    for (const server of servers) {
      testbed.getDisk(server).free()
      testbed.disks.free(server.paths.root)
    }
  }
  const impairments = servers.map(({ address }) => ({ server: address }))
  return activeFault(`${on}${fillsLogs ? ', with the logs' : ''}`, heal, impairments)
}

const serverDiskFull: Fault = {
  kind: 'server disk full',
  weight: 3,
  hold: [2000, 15_000],
  held: 'impairment',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    return fillDisks(testbed, [server], label, random)
  },
}

const allDisksFull: Fault = {
  kind: 'all server disks full',
  weight: 1,
  hold: [2000, 15_000],
  held: 'outage',
  exclusive: 'another fault could free or replace one of the disks',
  async begin(testbed, random) {
    // Replicas that receive nothing have no write that fails.
    const { target, heal } = fillDisks(testbed, testbed.memberServers, 'all', random)
    return { target, heal }
  },
}

const agentDiskFull: Fault = {
  kind: 'agent disk full',
  weight: 2,
  hold: [2000, 15_000],
  fillsAgents: true,
  async begin(testbed, random) {
    const agent = random.pick(testbed.agents)
    testbed.disks.fill(agent.root)
    return activeFault(agent.host, () => testbed.disks.free(agent.root))
  },
}

const diskHangs: Fault = {
  kind: 'server disk hangs',
  weight: 2,
  hold: [2000, 20_000],
  held: 'impairment',
  exclusive: 'a process that waits for the disk cannot be killed',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    const disk = testbed.getDisk(server)
    disk.freeze()
    return activeFault(label, () => disk.thaw(), [{ server: server.address }])
  },
}

/** The file system aborts, as after an I/O error, and stays read-only until the server reboots. */
const readOnlyDisk: Fault = {
  kind: 'server disk read-only',
  weight: 1,
  hold: [2000, 15_000],
  held: 'impairment',
  exclusive: 'another fault could not change the files of that server',
  async begin(testbed, random) {
    const { server, label } = await testbed.pickVictim(random)
    execFileSync('mount', ['-o', 'remount,abort', join(server.paths.root, 'var/lib')])
    const reboot = async () => {
      const powerOn = await testbed.powerOff([server])
      await powerOn(server)
    }
    return activeFault(label, reboot, [{ server: server.address }])
  },
}

/** Starts rewrites of the append-only file, as its growth would, until one has failed. */
async function provokeFailedRewrite(testbed: Testbed, server: LabServer): Promise<void> {
  await until(`a rewrite fails on ${server.name}`, async () => {
    const redis = await testbed.redis(server)
    try {
      if ((await redis.info('persistence')).includes('aof_last_bgrewrite_status:err')) return true
      await redis.bgrewriteaof()
      return false
    } finally {
      redis.disconnect()
    }
  })
}

/**
 * Lets Redis append to its file, but not create one in its directory.
 * @returns a function that undoes it
 */
export async function failRewrites(testbed: Testbed, server: LabServer): Promise<() => void> {
  const setImmutable = (flag: '+i' | '-i') => void execFileSync('chattr', [flag, server.paths.redisData])
  setImmutable('+i')
  await provokeFailedRewrite(testbed, server).catch((error: unknown) => {
    setImmutable('-i')
    throw error
  })
  return () => setImmutable('-i')
}

const failingRewrites: Fault = {
  kind: 'failing rewrites',
  weight: 1,
  hold: [2000, 15_000],
  held: 'latent',
  exclusive: 'the first rewrite needs a Redis that responds',
  async begin(testbed, random) {
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    const { server, label } = await testbed.pickVictim(random)
    return activeFault(label, await failRewrites(testbed, server), [{ server: server.address }])
  },
}

export const diskFaults: readonly Fault[] = [
  serverDiskFull,
  allDisksFull,
  agentDiskFull,
  diskHangs,
  readOnlyDisk,
  failingRewrites,
]
