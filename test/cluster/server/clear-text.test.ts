import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../../src/base/protocol/local-api.ts'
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
const set = (on: string, choice: string) => cluster.netq(on, 'set', 'clear-text', choice)

/** Waits until every server reports that it is in the given mode. */
async function waitForMode(choice: string, on = names): Promise<void> {
  await until(`clear text is ${choice}`, async () => {
    for (const name of on) {
      const { out } = await cluster.netq(name, 'show', 'clear-text', 'json')
      const { clearText, servers } = JSON.parse(out)
      const modes = servers.map((server: { clearText: string }) => server.clearText).join(' ')
      if (clearText !== choice || modes !== `${choice} ${choice} ${choice}`) throw new Error(out)
    }
    return true
  })
}

/** Sends PING in clear text. Returns the reply, or 'nothing' on failure. */
async function pingInClear(host: string, port: number): Promise<string> {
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
const pingAllInClear = () =>
  Promise.all(
    cluster.addresses
      .slice(0, 3)
      .flatMap((host) => [REDIS_PORT, SENTINEL_PORT].map((port) => pingInClear(host, port))),
  )

test('refusing clear text moves running servers and agents to TLS, and locks out other clients', async () => {
  await cluster.load()
  const old = await connect({ host: cluster.addresses[0]!, port: REDIS_PORT })
  const initial = await cluster.netq('ts01', 'show', 'clear-text')
  expect(initial.out).toMatch(/^Clients connected to this server in clear text: 127\./m)
  // The command fails while any server's report is late, so retry.
  await expect.poll(() => set('ts02', 'refused'), { interval: 200 }).toMatchObject({ status: 0 })
  await waitForMode('refused')
  await cluster.waitForAgreement(names)
  expect(await pingAllInClear()).toEqual(Array(6).fill('nothing'))
  // Existing clear-text connections are closed too.
  await expect(old.ping()).rejects.toThrow()
  old.disconnect()
  for (const { paths } of cluster.servers) {
    const config = readFileSync(paths.sentinelConfig, 'utf8')
    expect(config).toMatch(/^tls-replication yes$/m)
  }
  const detail = await cluster.netq('ts01', 'config', 'ts', 'show', 'server', cluster.addresses[1]!)
  expect(detail.out).toMatch(/^Clear text +refused$/m)
  // A new node without any pins can still connect.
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
      const status = JSON.parse(readFileSync(resolvePaths(root).agentStatus, 'utf8')) as AgentStatusFile
      return status.state === 'connected' && status.secure === true
    })
  } finally {
    pause()
    await agent.stop()
  }
  const { out } = await cluster.netq('ts01', 'show', 'agents', 'json')
  expect(out).toContain('"load1"')
  const shown = await cluster.netq('ts03', 'show', 'clear-text')
  expect(shown.out).toMatch(/^Clear text is refused\.$/m)
})

test('failover, rejoin and switchover work with clear text refused', async () => {
  const { master } = await cluster.waitForAgreement(names)
  const first = cluster.servers.find(({ address }) => address === master)!
  await first.kill()
  await until('there is another master', async () => (await cluster.master()) !== first)
  await first.restart()
  await cluster.waitForAgreement(names)
  await waitForMode('refused')
  const current = await cluster.waitForAgreement(names)
  const next = cluster.servers.findLast(
    ({ address }) => address !== current.master && !current.order.startsWith(address),
  )!
  const order = [next.address, ...cluster.addresses.filter((ip) => ip !== next.address)]
  expect(await cluster.addServers('ts02', order)).toMatchObject({ status: 0 })
  await until('it is the master', async () => (await cluster.master()) === next)
  await cluster.waitForAgreement(names)
  expect(await pingAllInClear()).toEqual(Array(6).fill('nothing'))
})

test('a full restart and a server replacement work with clear text refused', async () => {
  const [a, b] = cluster.addresses as [string, string, string]
  await Promise.all(cluster.servers.map((server) => server.kill()))
  await Promise.all(cluster.servers.map((server) => server.restart()))
  await cluster.waitForAgreement(names)
  await waitForMode('refused')
  const added = await cluster.newServer('ts04')
  const list = [a, b, added.address]
  expect(await cluster.addServers('ts04', list)).toMatchObject({ status: 0 })
  expect((await cluster.addServers('ts01', list)).status).not.toBe(2)
  const current = ['ts01', 'ts02', 'ts04']
  await cluster.waitForAgreement(current)
  await waitForMode('refused', current)
  expect(await pingInClear(added.address, REDIS_PORT)).toBe('nothing')
  expect(await pingInClear(added.address, SENTINEL_PORT)).toBe('nothing')

  expect(await set('ts04', 'allowed')).toMatchObject({ status: 0 })
  await waitForMode('allowed', current)
  await cluster.waitForAgreement(current)
  // The Sentinels switch once all three Redis instances have.
  for (const port of [REDIS_PORT, SENTINEL_PORT])
    await until(
      `${port} answers in clear text`,
      async () => (await pingInClear(added.address, port)) === 'PONG',
    )
  expect(await cluster.findViolations(current)).toBe('')
})

test('clear text cannot be refused while a server is down, because it would be locked out', async () => {
  const current = ['ts01', 'ts02', 'ts04']
  const { master } = await cluster.waitForAgreement(current)
  const lost = cluster.servers.find(({ name, address }) => current.includes(name) && address !== master)!
  await lost.kill()
  await until('the server is reported as down', async () => {
    const on = current.find((name) => name !== lost.name)!
    const result = await set(on, 'refused')
    if (result.status === 0) throw new Error('clear text was refused although a server is down')
    expect(result.err).toMatch(
      new RegExp(`support TLS: ${lost.address} is not ready. Check netq config ts show server`),
    )
    return true
  })
  const [other] = current.filter((name) => name !== lost.name).map((name) => cluster.getServer(name))
  expect(await callAsAdmin(other!, 'redis', 'CONFIG', 'GET', 'port')).toEqual(['port', String(REDIS_PORT)])
})
