import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { enableBreakpoints } from '../../support/breakpoint.ts'
import { TestCluster } from '../../support/cluster.ts'
import { interruptChange } from '../../support/interrupted.ts'
import { useSharedFixture } from '../../support/shared-fixture.ts'
import { whenLogged } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

enableBreakpoints()

let cluster: TestCluster
let a: string
let b: string
let c: string
useSharedFixture({
  start: async () => {
    cluster = new TestCluster()
    await cluster.form()
    ;[a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
  },
  stop: () => cluster.end(),
})

/** Turns HA on if the previous test left it off, and makes ts01 the master. */
async function restoreCluster(): Promise<void> {
  const names = ['ts01', 'ts02', 'ts03']
  for (const name of names)
    if ((await cluster.readServerList(name)) === '')
      await expect.poll(() => cluster.addServers(name)).toMatchObject({ status: 0 })
  await until('ts01 is the master', async () => {
    const { master } = await cluster.waitForAgreement(names)
    if (master !== a)
      await cluster.netq(names[cluster.addresses.indexOf(master)], 'config', 'ts', 'step-down')
    return master === a
  })
}

const turnOff = (on: string) => cluster.netq(on, 'config', 'ts', 'del', 'server', 'yes')

async function turnOn(names: readonly string[], order?: readonly string[]): Promise<void> {
  for (const name of names) {
    const { status, out, err } = await cluster.addServers(name, order)
    expect(status, `${name}: ${out}${err}`).toBe(0)
  }
}

async function signal(
  server: LabServer,
  name: 'redis' | 'sentinel' | 'cts-auth',
  kind: 'SIGSTOP' | 'SIGCONT',
) {
  process.kill((await server.services.running(name))!.pid, kind)
}

/** Checks that the servers are standalone and that ts01 has every change exactly once. */
async function expectOff(...names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.waitUntilStandalone(name)
  expect(await cluster.findViolations(['ts01'])).toBe('')
}

/** Runs an agent until the test ends or it is stopped, and lists the servers that acknowledge its batches. */
function startAgent(host: string) {
  const root = join(cluster.folder, 'agents', host)
  const acknowledgments: { seq: number; ip: string }[] = []
  const watch = () => ({
    spooled: () => {},
    acknowledged: (seq: number, ip: string) => void acknowledgments.push({ seq, ip }),
  })
  const options = { host, root, servers: [a, b, c], changesPerSecond: 40, history: { watch } }
  const { agent } = createSyntheticAgent(options)
  agent.start()
  let stopped: Promise<void> | undefined
  const stop = () => (stopped ??= agent.stop())
  onTestFinished(stop)
  return {
    stop,
    acknowledgments,
    getLastSeq: () => acknowledgments.at(-1)?.seq ?? 0,
    readLearned: (): string[] => JSON.parse(readFileSync(resolvePaths(root).agentState, 'utf8')).learned,
  }
}

describe('turning HA off', () => {
  beforeEach(restoreCluster)

  // test/unit/cluster/control/interruptions.test.ts interrupts every other step.
  test('completes with a frozen Sentinel, when cts-auth on the master is killed midway', async () => {
    await cluster.load()
    const one = cluster.getServer('ts01')
    const two = cluster.getServer('ts02')
    await signal(two, 'sentinel', 'SIGSTOP')
    const result = interruptChange(one, /commit: /, one, () => turnOff('ts03'))
    expect(await result).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('waits until a replica can acknowledge it', async () => {
    await cluster.load()
    const one = cluster.getServer('ts01')
    for (const name of ['ts02', 'ts03']) await signal(cluster.getServer(name), 'redis', 'SIGSTOP')
    const waits = new Promise<void>((resolve) => {
      // The second pattern appears if the master notices the lagging replicas before it writes the list.
      whenLogged(one, /commit: no replica|waiting for a replica to be available to acknowledge/, resolve)
    })
    const result = turnOff('ts01')
    await waits
    // It must not become standalone yet: the others could be partitioned off with their own master.
    expect(await cluster.readServerList('ts01')).toBe(`${a} ${b} ${c}`)
    for (const name of ['ts02', 'ts03']) await signal(cluster.getServer(name), 'redis', 'SIGCONT')
    expect(await result).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('and on again lets a stopped agent resume, even if the only server that it knew has failed', async () => {
    const stoppedEarly = startAgent('away1')
    const stoppedLate = startAgent('away2')
    // Otherwise an agent could first connect to a replica that has already become standalone.
    await until('their changes are acknowledged', () =>
      [stoppedEarly, stoppedLate].every(({ getLastSeq }) => getLastSeq() > 20),
    )
    await stoppedEarly.stop()
    expect((await turnOff('ts01')).status).toBe(0)
    await until('away2 knows one server', () => stoppedLate.readLearned().join() === a)
    await stoppedLate.stop()
    for (const name of ['ts02', 'ts03']) await cluster.waitUntilStandalone(name)
    await turnOn(['ts01', 'ts02', 'ts03'])
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])

    const resumed = startAgent('away1')
    await until('away1 is acknowledged again', () => resumed.getLastSeq() > stoppedEarly.getLastSeq() + 20)
    await resumed.stop()

    await cluster.getServer('ts01').kill()
    const { acknowledgments } = startAgent('away2')
    await until('another server acknowledges away2', () => acknowledgments.length > 0)
    expect(acknowledgments.map(({ ip }) => ip)).not.toContain(a)
    await cluster.getServer('ts01').start()
    await cluster.waitUntilResponsive('ts01')
  })

  test('and on again waits for a server that is still leaving, and accepts its add server command', async () => {
    const three = cluster.getServer('ts03')
    // A frozen Redis is slow to stop, which keeps the server a member for longer.
    await signal(three, 'redis', 'SIGSTOP')
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    for (const name of ['ts01', 'ts02'])
      expect((await cluster.addServers(name)).out).toMatch(new RegExp(`Now run the same command on .*${c}`))
    const result = cluster.addServers('ts03')
    // cts-auth kills it after 10 s, so it may be gone.
    await signal(three, 'redis', 'SIGCONT').catch(() => {})
    expect(await result).toMatchObject({ status: 0, out: expect.stringContaining('HA mode is on') })
    expect(await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).toEqual({
      master: a,
      order: `${a} ${b} ${c}`,
    })
  })

  test('and on again waits for a slow server that was down when HA was turned off', async () => {
    const three = cluster.getServer('ts03')
    await three.kill()
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    await cluster.addServers('ts01')
    await three.start()
    await cluster.waitUntilStandalone('ts03')
    await cluster.addServers('ts03')
    // The last that ts02 saw of ts03 is a refused connection.
    await signal(three, 'cts-auth', 'SIGSTOP')
    const result = cluster.addServers('ts02')
    const log = cluster.getServer('ts02').paths.logs['cts-auth']
    const logged = readFileSync(log, 'utf8').length
    await until('ts02 has waited for ts03', () =>
      readFileSync(log, 'utf8').includes('did not respond', logged),
    )
    await signal(three, 'cts-auth', 'SIGCONT')
    expect((await result).out).toContain(`HA mode is on: ${a} is the master`)
  })

  test('makes a member that was down standalone, even if a new cluster was formed meanwhile', async () => {
    await cluster.load()
    const fourth = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    const others = [a, b, fourth.address]
    await turnOn(['ts01', 'ts02', 'ts04'], others)
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
    await cluster.getServer('ts03').start()
    await cluster.waitUntilStandalone('ts03')
    expect(await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])).toEqual({
      master: a,
      order: others.join(' '),
    })

    await fourth.kill()
    expect((await turnOff('ts02')).status).toBe(0)
    // Withdraw the list before the cluster forms, then set it again. The dissolved cluster must be
    // remembered.
    await cluster.addServers('ts01', others)
    expect((await turnOff('ts01')).out).toMatch(/It is no longer waiting to form a cluster/)
    await cluster.waitUntilStandalone('ts01')
    await turnOn(['ts01', 'ts02'], others)
    await fourth.start()
    await cluster.waitUntilStandalone('ts04')
    expect((await cluster.addServers('ts04', others)).out).toContain(`HA mode is on: ${a} is the master`)
    expect(await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])).toEqual({
      master: a,
      order: others.join(' '),
    })
    expect(await cluster.findViolations(['ts01', 'ts02', 'ts04'])).toBe('')
  })
})
