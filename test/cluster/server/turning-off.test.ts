import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { interruptChange } from '../../support/interrupted.ts'
import { prepareKill, whenLogged } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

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

async function signal(server: LabServer, name: 'redis' | 'sentinel', kind: 'SIGSTOP' | 'SIGCONT') {
  process.kill((await server.services.running(name))!.pid, kind)
}

/** All three are single servers, and the first has every change once. */
async function expectOff(...names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.waitUntilStandalone(name)
  expect(await cluster.findViolations(['ts01'])).toBe('')
}

describe('HA is turned off', () => {
  test('while a Sentinel is frozen, and cts-auth of the master is killed in the middle of it', async () => {
    const [one, two] = [cluster.getServer('ts01'), cluster.getServer('ts02')]
    await signal(two, 'sentinel', 'SIGSTOP')
    let answer: ReturnType<typeof turnOff> | undefined
    const { killed } = await interruptChange(one, /commit: /, one, () => {
      answer = turnOff('ts03')
      return answer
    })
    expect(killed).toBe(true)
    expect(await answer).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('while no replica can confirm it: the master waits, and goes on alone when one has', async () => {
    const one = cluster.getServer('ts01')
    for (const name of ['ts02', 'ts03']) await signal(cluster.getServer(name), 'redis', 'SIGSTOP')
    const waits = new Promise<void>((resolve) => {
      // The second, if it has seen the replicas fall behind before it came to write the list.
      whenLogged(one, /commit: no replica|waiting for a replica that can confirm/, resolve)
    })
    const answer = turnOff('ts01')
    await waits
    // It must not go on alone yet: the others may be alive behind a cut, with a master of their own.
    expect(await cluster.readServerList('ts01')).toBe(`${a} ${b} ${c}`)
    for (const name of ['ts02', 'ts03']) await signal(cluster.getServer(name), 'redis', 'SIGCONT')
    expect(await answer).toMatchObject({ status: 0, out: expect.stringMatching(/HA mode is off\.\n$/) })
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('and the Redis of the master dies before it has the settings of a single server', async () => {
    const one = cluster.getServer('ts01')
    const kill = await prepareKill(one, 'redis')
    whenLogged(one, /stop-sentinel: HA is off/, kill)
    expect((await turnOff('ts02')).status).toBe(0)
    await expectOff('ts01', 'ts02', 'ts03')
  })

  test('and on again, while an agent was away: it belongs to the new cluster, and goes on', async () => {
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
    for (const name of ['ts01', 'ts02', 'ts03']) expect((await cluster.addServers(name)).status).toBe(0)
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
    const after = run()
    await until('its changes are acknowledged again', () => acknowledged > last + 20)
    await after.stop()
  })

  test('and on again, and the one that an agent knew is lost: it finds the others', async () => {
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
    // Else it may come to one of the others first, when that is a server of its own already.
    await until('its changes are acknowledged', () => acknowledged.length > 0)
    expect((await turnOff('ts01')).status).toBe(0)
    const state = resolvePaths(node.root).agentState
    await until('it knows one server', () => JSON.parse(readFileSync(state, 'utf8')).learned.join() === a)
    await before.stop()
    for (const name of ['ts02', 'ts03']) await cluster.waitUntilStandalone(name)
    for (const name of ['ts01', 'ts02', 'ts03']) expect((await cluster.addServers(name)).status).toBe(0)
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
    await cluster.getServer('ts01').kill()
    acknowledged = []
    const after = run()
    await until('another has its changes', () => acknowledged.length > 0)
    expect(acknowledged).not.toContain(a)
    await after.stop()
  })

  test('and on again while a server has still to leave: it is waited for, and its operator is heard', async () => {
    const three = cluster.getServer('ts03')
    // What is frozen takes its time to end, and the server is a member for as long.
    await signal(three, 'redis', 'SIGSTOP')
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    for (const name of ['ts01', 'ts02'])
      expect((await cluster.addServers(name)).out).toMatch(new RegExp(`Now run the same command on .*${c}`))
    const answer = cluster.addServers('ts03')
    // After 10 s its cts-auth has killed it.
    await signal(three, 'redis', 'SIGCONT').catch(() => {})
    expect(await answer).toMatchObject({ status: 0, out: expect.stringContaining('HA mode is on') })
    expect(await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).toEqual({
      master: a,
      order: `${a} ${b} ${c}`,
    })
  })

  test('and a member that was away returns to a cluster of others, or of the same, that was formed since', async () => {
    await cluster.getServer('ts03').kill()
    expect((await turnOff('ts01')).status).toBe(0)
    await cluster.waitUntilStandalone('ts02')
    const fourth = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
    const others = [a, b, fourth.address]
    for (const name of ['ts01', 'ts02', 'ts04'])
      expect((await cluster.addServers(name, others)).status).toBe(0)
    await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
    await cluster.getServer('ts03').start()
    await cluster.waitUntilStandalone('ts03')
    expect(await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])).toEqual({
      master: a,
      order: others.join(' '),
    })

    await fourth.kill()
    expect((await turnOff('ts02')).status).toBe(0)
    // The list is taken back before it comes true, and given again: what ended here before is not forgotten.
    await cluster.addServers('ts01', others)
    expect((await turnOff('ts01')).out).toMatch(/It waits for no other server any more/)
    await cluster.waitUntilStandalone('ts01')
    for (const name of ['ts01', 'ts02']) expect((await cluster.addServers(name, others)).status).toBe(0)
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

test('a replaced server whose cts-auth is dead is sent away by the members, and is never the master', async () => {
  const [one, three] = [cluster.getServer('ts01'), cluster.getServer('ts03')]
  const fourth = await cluster.newServer('ts04')
  await three.services.kill('cts-auth')
  const order = [a, b, fourth.address]
  await cluster.addServers('ts04', order)
  const { out, status } = await cluster.addServers('ts01', order)
  expect(out).not.toContain('Now run the same command')
  expect(status).toBe(0)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
  await until('its Sentinel watches nothing, and its Redis follows nobody', async () => {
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
