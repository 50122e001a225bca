import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { AGENTS_ADDRESS, findNetworkBlocker } from '../../../../lab/cluster/netns.ts'
import { type CheckResult, RoundChecker } from '../../../../lab/faults/checkers/checker.ts'
import { findMajorityMaster } from '../../../../lab/faults/checkers/convergence.ts'
import { LivenessChecker } from '../../../../lab/faults/checkers/liveness.ts'
import { Testbed } from '../../../../lab/faults/testbed/testbed.ts'
import { monotonicMs } from '../../../../lab/verify/agent-journal.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { skip } from '../../../setup/skip.ts'
import { until } from '../../../support/until.ts'

const blocker = findNetworkBlocker()
let folder: string
let testbed: Testbed
let checker: RoundChecker
let liveness: LivenessChecker

/** Three naive writers. Each is configured with one server, whose Sentinel points it to the master. */
beforeAll(async () => {
  if (blocker !== undefined) return
  folder = mkdtempSync(join(tmpdir(), 'f-'))
  testbed = new Testbed({
    folder,
    prefix: `nqt-${process.env.NETQ_TEST_RUN}-controls-`,
    programs: join(import.meta.dirname, '../../../../dist'),
    agents: {
      kind: 'plain',
      count: 3,
      changesPerSecond: 0,
      resends: true,
      servers: (members, i) => [members[i]!],
    },
  })
  await testbed.start()
  checker = new RoundChecker(testbed)
  liveness = new LivenessChecker(testbed)
})
afterAll(async () => {
  liveness?.stop()
  await testbed?.end()
  if (folder) rmSync(folder, { recursive: true, force: true })
})

/** Lets the writers run, injects a fault and verifies the round. */
async function checked(happens: () => Promise<void>): Promise<CheckResult> {
  if (blocker !== undefined) skip(blocker)
  checker.begin()
  checker.resume()
  await checker.waitForProgress(30, 20_000)
  await happens()
  return checker.check({ diskFull: false }, liveness)
}

async function redis(address: string, ...commands: string[][]): Promise<void> {
  const connection = await testbed.redis(testbed.getServer(address))
  try {
    for (const [command = '', ...words] of commands) await connection.call(command, ...words)
  } finally {
    connection.disconnect()
  }
}

/** Returns the newest log entry's ID on a server. */
async function newest(address: string): Promise<{ key: string; id: string }> {
  const key = buildStoreKeys(readSecrets(testbed.getServer(address).paths)!.prefix).log
  const connection = await testbed.redis(testbed.getServer(address))
  try {
    const [entry] = await connection.xrevrange(key, '+', '-', 'COUNT', 1)
    return { key, id: entry![0] }
  } finally {
    connection.disconnect()
  }
}

describe('RoundChecker with naive writers (negative controls)', () => {
  it('reports nothing without a fault', async () => {
    const { acknowledged, faults } = await checked(async () => {})
    expect(faults).toEqual([])
    expect(acknowledged).toBeGreaterThan(50)
  })

  it('detects a log entry deleted on one server, and then on all', async () => {
    const replica = testbed.members[2]!
    let gone: Awaited<ReturnType<typeof newest>>
    const removed = await checked(async () => {
      gone = await newest(replica)
      await redis(replica, ['CONFIG', 'SET', 'replica-read-only', 'no'], ['XDEL', gone.key, gone.id])
    })
    expect(removed.faults.join('\n')).toMatch(/the logs of ts01 and ts03 have \d+ and \d+ entries/)
    const { faults, lost } = await checked(async () => {
      const { key, id } = await newest(testbed.members[0]!)
      await redis(testbed.members[0]!, ['XDEL', key, id], ['XDEL', gone.key, gone.id])
    })
    expect(lost).toBe(1)
    expect(faults.join('\n')).toContain('is missing from the log')
    expect(faults.join('\n')).toContain('verified entries have changed')
  })

  it('detects changes resent under a new sequence number', async () => {
    const { master } = await testbed.waitForConvergence(20_000)
    const { duplicated, faults } = await checked(async () => {
      // The master applies the writes, but its replies are dropped.
      testbed.network.cut(master, AGENTS_ADDRESS)
      await until('the writers have given up', () => monotonicMs() - checker.findLastAckTime() > 7000)
      testbed.network.restore(master, AGENTS_ADDRESS)
      await checker.waitForProgress(30, 20_000)
    })
    expect(duplicated).toBeGreaterThan(0)
    expect(faults.join('\n')).toContain('it is not in the journal')
  })

  it('detects writes lost on an isolated master without WAIT', async () => {
    const { master } = await testbed.waitForConvergence(30_000)
    const { lost } = await checked(async () => {
      const others = testbed.members.filter((ip) => ip !== master)
      for (const ip of others) {
        testbed.network.partition(master, ip)
        testbed.network.partition(AGENTS_ADDRESS, ip)
      }
      await until('another one is promoted', async () => {
        return others.includes((await findMajorityMaster(others.map((ip) => testbed.getServer(ip)))) ?? '')
      })
      testbed.network.heal()
      await testbed.waitForConvergence(30_000)
      await checker.waitForProgress(30, 20_000)
    })
    expect(lost).toBeGreaterThan(0)
  })

  it('detects two servers that accept writes concurrently', async () => {
    const { master } = await testbed.waitForConvergence(30_000)
    const others = testbed.members.filter((ip) => ip !== master)
    const { faults } = await checked(async () => {
      for (const { services } of testbed.memberServers) await services.kill('cts-auth')
      for (const { services } of testbed.memberServers) await services.kill('sentinel')
      for (const ip of others) await redis(ip, ['REPLICAOF', 'NO', 'ONE'])
      for (const ip of testbed.members) await redis(ip, ['CONFIG', 'SET', 'min-replicas-to-write', '0'])
      // Disconnect the writers, so that each rediscovers its own configured server.
      await redis(master, ['CLIENT', 'KILL', 'USER', 'default'])
      await checker.waitForProgress(30, 20_000)
    })
    expect(faults.join('\n')).toMatch(/and 10\.99\.1\.\d both acknowledged within/)
  })
})
