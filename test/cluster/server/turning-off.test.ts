import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { enableBreakpoints } from '../../support/breakpoint.ts'
import { TestCluster } from '../../support/cluster.ts'
import { interruptChange } from '../../support/interrupted.ts'
import { whenLogged } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

enableBreakpoints()

let cluster: TestCluster
let a: string
let b: string
let c: string
beforeEach(async () => {
  cluster = new TestCluster()
  await cluster.form()
  ;[a, b, c] = cluster.addresses as [string, string, string]
  await cluster.load()
})
afterEach(() => cluster.end())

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

describe('turning HA off', () => {
  // test/unit/cluster/control/interruptions.test.ts interrupts every other step.
  test('completes with a frozen Sentinel, when cts-auth on the master is killed midway', async () => {
    const one = cluster.getServer('ts01')
    const two = cluster.getServer('ts02')
    await signal(two, 'sentinel', 'SIGSTOP')
    const result = interruptChange(one, /commit: /, one, () => turnOff('ts03'))
    expect(await result).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('waits until a replica can acknowledge it', async () => {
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

  test('and on again lets an agent that was stopped resume with the new cluster', async () => {
    let acknowledged = 0
    const watch = () => ({
      spooled: () => {},
      acknowledged: (seq: number) => {
        acknowledged = seq
      },
    })
    const node = { host: 'away1', root: join(cluster.folder, 'agents', 'away1'), servers: cluster.addresses }
    const run = () => {
      const { agent } = createSyntheticAgent({ ...node, changesPerSecond: 40, history: { watch } })
      agent.start()
      return agent
    }
    const before = run()
    await until('its changes are acknowledged', () => acknowledged > 20)
    await before.stop()
    const last = acknowledged
    expect((await turnOff('ts01')).status).toBe(0)
    for (const name of ['ts02', 'ts03']) await cluster.waitUntilStandalone(name)
    await turnOn(['ts01', 'ts02', 'ts03'])
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
    const after = run()
    await until('its changes are acknowledged again', () => acknowledged > last + 20)
    await after.stop()
  })

  test('and on again lets an agent find the other servers when the only one that it knew fails', async () => {
    const node = { host: 'away2', root: join(cluster.folder, 'agents', 'away2'), servers: cluster.addresses }
    let acknowledged: string[] = []
    const watch = () => ({
      spooled: () => {},
      acknowledged: (_: number, ip: string) => {
        acknowledged.push(ip)
      },
    })
    const run = () => {
      const { agent } = createSyntheticAgent({ ...node, changesPerSecond: 40, history: { watch } })
      agent.start()
      return agent
    }
    const before = run()
    // Otherwise the agent could first connect to a replica that has already become standalone.
    await until('its changes are acknowledged', () => acknowledged.length > 0)
    expect((await turnOff('ts01')).status).toBe(0)
    const state = resolvePaths(node.root).agentState
    await until('it knows one server', () => JSON.parse(readFileSync(state, 'utf8')).learned.join() === a)
    await before.stop()
    for (const name of ['ts02', 'ts03']) await cluster.waitUntilStandalone(name)
    await turnOn(['ts01', 'ts02', 'ts03'])
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
    await cluster.getServer('ts01').kill()
    acknowledged = []
    const after = run()
    await until('another server acknowledges its changes', () => acknowledged.length > 0)
    expect(acknowledged).not.toContain(a)
    await after.stop()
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
    await cluster.getServer('ts03').kill()
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    const fourth = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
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

test('the members evict a replaced server whose cts-auth is down, so that it never becomes the master', async () => {
  const one = cluster.getServer('ts01')
  const three = cluster.getServer('ts03')
  const fourth = await cluster.newServer('ts04')
  await three.services.kill('cts-auth')
  const order = [a, b, fourth.address]
  await cluster.addServers('ts04', order)
  const { out, status } = await cluster.addServers('ts01', order)
  expect(out).not.toContain('Now run the same command')
  expect(status).toBe(0)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
  await until('its Sentinel monitors no master and its Redis is fenced', async () => {
    const masters = await callAsAdmin(three, 'sentinel', 'SENTINEL', 'MASTERS')
    const [, followed] = (await callAsAdmin(three, 'redis', 'ROLE')) as string[]
    return (masters as unknown[]).length === 0 && followed === '127.0.0.1'
  })
  await one.kill()
  await until('another member is the master', async () =>
    (await cluster.showServers('ts02')).some((line) => / master .* ok$/.test(line)),
  )
  await one.start()
  await three.services.start('cts-auth')
  await cluster.waitUntilStandalone('ts03')
  expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])).order).toBe(order.join(' '))
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts04'])).toBe('')
})
