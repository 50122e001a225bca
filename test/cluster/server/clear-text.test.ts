import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import type { AgentStatus } from '../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const names = ['ts01', 'ts02', 'ts03']
const set = (on: string, choice: string) => cluster.netq(on, 'config', 'ts', 'set', 'clear-text', choice)

/** Every server does what was chosen, and says so. */
async function everywhere(choice: string, on = names): Promise<void> {
  await until(`clear text is ${choice}`, async () => {
    for (const name of on) {
      const { out } = await cluster.netq(name, 'config', 'ts', 'show', 'clear-text', 'json')
      const { clearText, servers } = JSON.parse(out)
      const ways = servers.map((one: { clearText: string }) => one.clearText).join(' ')
      if (clearText !== choice || ways !== `${choice} ${choice} ${choice}`) throw new Error(out)
    }
    return true
  })
}

/** What Redis or Sentinel of a server says to who speaks clear text. */
async function inClear(host: string, port: number): Promise<string> {
  let redis: Redis | undefined
  try {
    redis = await connect({ host, port, connectMs: 300, commandMs: 500 })
    return await redis.ping()
  } catch {
    return 'nothing'
  } finally {
    redis?.disconnect()
  }
}
const allInClear = () =>
  Promise.all(
    cluster.addresses
      .slice(0, 3)
      .flatMap((host) => [REDIS_PORT, SENTINEL_PORT].map((port) => inClear(host, port))),
  )

test('refused: servers and agents go over to TLS as they run, and nobody else gets a word', async () => {
  await cluster.load()
  const old = await connect({ host: cluster.addresses[0]!, port: REDIS_PORT })
  const told = await cluster.netq('ts01', 'config', 'ts', 'show', 'clear-text')
  expect(told.out).toMatch(/^In clear text (is|are) connected to this server: 127\./m)
  // It is refused while a server is late with its report.
  await expect.poll(() => set('ts02', 'refused'), { interval: 200 }).toMatchObject({ status: 0 })
  await everywhere('refused')
  await cluster.waitForAgreement(names)
  expect(await allInClear()).toEqual(Array(6).fill('nothing'))
  // What was connected before is ended, too.
  await expect(old.ping()).rejects.toThrow()
  old.disconnect()
  for (const { paths } of cluster.servers) {
    const config = readFileSync(paths.sentinelConfig, 'utf8')
    expect(config).toMatch(/^tls-replication yes$/m)
  }
  const detail = await cluster.netq('ts01', 'config', 'ts', 'show', 'server', cluster.addresses[1]!)
  expect(detail.out).toMatch(/^Clear text +refused: agents of protocol 1 \(build f0105f5\) cannot report$/m)
  // A node that knows no server yet finds its way, too.
  const root = join(cluster.folder, 'agents', 'fresh')
  const { agent, pause } = createSyntheticAgent({
    host: 'fresh',
    root,
    servers: cluster.addresses,
    changesPerSecond: 20,
    history: { watch: () => ({}) },
  })
  agent.start()
  try {
    await until('it is connected over TLS', () => {
      const status = JSON.parse(readFileSync(resolvePaths(root).agentStatus, 'utf8')) as AgentStatus
      return status.state === 'connected' && status.secure === true
    })
  } finally {
    pause()
    await agent.stop()
  }
  const { out } = await cluster.netq('ts01', 'show', 'agents', 'json')
  expect(out).toContain('"load1"')
  const shown = await cluster.netq('ts03', 'config', 'ts', 'show', 'clear-text')
  expect(shown.out).toMatch(/^Clear text is refused\.$/m)
})

test('refused: a lost master is replaced, comes back, and hands over, all over TLS', async () => {
  const { master } = await cluster.waitForAgreement(names)
  const first = cluster.servers.find(({ address }) => address === master)!
  await first.kill()
  await until('there is another master', async () => (await cluster.master()) !== first)
  await first.restart()
  await cluster.waitForAgreement(names)
  await everywhere('refused')
  const now = await cluster.waitForAgreement(names)
  const next = cluster.servers.findLast(
    ({ address }) => address !== now.master && !now.order.startsWith(address),
  )!
  const order = [next.address, ...cluster.addresses.filter((ip) => ip !== next.address)]
  expect(await cluster.addServers('ts02', order)).toMatchObject({ status: 0 })
  await until('it is the master', async () => (await cluster.master()) === next)
  await cluster.waitForAgreement(names)
  expect(await allInClear()).toEqual(Array(6).fill('nothing'))
})

test('refused: all stop and start again, and a new server takes the place of another', async () => {
  const [a, b] = cluster.addresses as [string, string, string]
  await Promise.all(cluster.servers.map((server) => server.kill()))
  await Promise.all(cluster.servers.map((server) => server.restart()))
  await cluster.waitForAgreement(names)
  await everywhere('refused')
  const added = await cluster.newServer('ts04')
  const list = [a, b, added.address]
  expect(await cluster.addServers('ts04', list)).toMatchObject({ status: 0 })
  expect((await cluster.addServers('ts01', list)).status).not.toBe(2)
  const now = ['ts01', 'ts02', 'ts04']
  await cluster.waitForAgreement(now)
  await everywhere('refused', now)
  expect(await inClear(added.address, REDIS_PORT)).toBe('nothing')
  expect(await inClear(added.address, SENTINEL_PORT)).toBe('nothing')

  expect(await set('ts04', 'allowed')).toMatchObject({ status: 0 })
  await everywhere('allowed', now)
  await cluster.waitForAgreement(now)
  // The Sentinels follow once all three Redis have changed.
  for (const port of [REDIS_PORT, SENTINEL_PORT])
    await until(`${port} answers in clear text`, async () => (await inClear(added.address, port)) === 'PONG')
  expect(await cluster.findViolations(now)).toBe('')
})

test('is not refused while a server is away, which would be shut out', async () => {
  const now = ['ts01', 'ts02', 'ts04']
  const { master } = await cluster.waitForAgreement(now)
  const lost = cluster.servers.find(({ name, address }) => now.includes(name) && address !== master)!
  await lost.kill()
  await until('it is seen to be gone', async () => {
    const on = now.find((name) => name !== lost.name)!
    const answer = await set(on, 'refused')
    if (answer.status === 0) throw new Error('it was refused')
    expect(answer.err).toMatch(
      new RegExp(`offer TLS, and ${lost.address} is not there yet: see netq config ts show server`),
    )
    return true
  })
  const [other] = now.filter((name) => name !== lost.name).map((name) => cluster.getServer(name))
  expect(await callAsAdmin(other!, 'redis', 'CONFIG', 'GET', 'port')).toEqual(['port', String(REDIS_PORT)])
})
