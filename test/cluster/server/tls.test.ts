import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../../src/cluster/pki/service-certificates.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect as connectOverTls } from '../../support/connection.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const names = ['ts01', 'ts02', 'ts03']
const agentPaths = (host: string) => resolvePaths(join(cluster.folder, 'agents', host))
const readStatus = (paths: InstallPaths) =>
  JSON.parse(readFileSync(paths.agentStatus, 'utf8')) as AgentStatusFile
const readFingerprint = (name: string) => loadOrCreateTlsIdentity(cluster.getServer(name).paths).fingerprint
const expectedPins = () =>
  names
    .map((name) => `${cluster.getServer(name).address} ${readFingerprint(name)}`)
    .sort()
    .join('\n')
const readPins = (paths: InstallPaths) =>
  readFileSync(paths.agentServers, 'utf8').trim().split('\n').sort().join('\n')

/** Sends PING in clear text, and returns what arrives until the server hangs up. */
async function pingInClearText(host: string, port: number): Promise<string> {
  const socket = connect({ host, port })
  await once(socket, 'connect')
  let received = ''
  socket.on('error', () => {}).on('data', (data) => (received += data))
  await new Promise((resolve) => socket.once('close', resolve).end('PING\r\n'))
  return received
}

/** Starts an agent that is stopped at the end of the test. */
function startAgent(host: string) {
  const paths = agentPaths(host)
  // Remove the status file of any earlier agent with this name.
  rmSync(paths.agentStatus, { force: true })
  const { agent } = createSyntheticAgent({
    host,
    root: join(cluster.folder, 'agents', host),
    servers: cluster.addresses,
    changesPerSecond: 20,
    history: { watch: () => ({}) },
  })
  agent.start()
  const status = async (description: string, ready: (status: AgentStatusFile) => boolean) => {
    let seen: AgentStatusFile | undefined
    await until(description, () => {
      seen = readStatus(paths)
      if (ready(seen)) return true
      throw new Error(JSON.stringify(seen))
    })
    return seen!
  }
  let stopped: Promise<void> | undefined
  const stop = () => {
    stopped ??= agent.stop()
    return stopped
  }
  onTestFinished(stop)
  return { paths, status, stop }
}

/** Starts an agent, and waits until it is connected and has pinned all servers. */
async function startPinnedAgent(host: string) {
  const agent = startAgent(host)
  await agent.status('it is connected', ({ state }) => state === 'connected')
  await until('it has pinned all servers', () => readPins(agent.paths) === expectedPins())
  return agent
}

test('Redis and Sentinel of a new cluster do not answer in clear text', async () => {
  for (const host of cluster.addresses)
    for (const port of [REDIS_PORT, SENTINEL_PORT]) {
      expect(await pingInClearText(host, port)).not.toContain('PONG')
      const redis = await connectOverTls({ host, port })
      expect(await redis.ping().finally(() => redis.disconnect())).toBe('PONG')
    }
})

test('agents learn all pins from the first server, and follow a failover', async () => {
  await cluster.load()
  const { master } = await cluster.waitForAgreement(names)
  const first = cluster.servers.find(({ address }) => address === master)!
  await until('the agent has pinned all servers', () => readPins(agentPaths('load1')) === expectedPins())
  await expect.poll(() => readStatus(agentPaths('load1'))).toMatchObject({ state: 'connected' })

  await first.kill()
  const others = names.filter((name) => name !== first.name)
  let successor: string | undefined
  await until('the agents have another master', () => {
    const { state, master: now } = readStatus(agentPaths('load1'))
    successor = now
    return state === 'connected' && now !== master
  })
  const next = cluster.servers.find(({ address }) => address === successor)!
  expect(others).toContain(next.name)
  await first.restart()
  await cluster.waitForAgreement(names)
  expect(await cluster.findViolations(names)).toBe('')
})

test('an agent sends nothing to a server with the wrong certificate, and reports what to do', async () => {
  // Stop the agent, since a healthy one probes the other servers only once a minute.
  await (await startPinnedAgent('wary')).stop()
  const directory = mkdtempSync(join(tmpdir(), 'rogue-'))
  const { master } = await cluster.waitForAgreement(names)
  const lost = cluster.servers.findLast(({ address }) => address !== master)!
  let received = ''
  const callers: Socket[] = []
  const onConnection = (socket: Socket) => {
    callers.push(socket)
    socket.on('error', () => {}).on('data', (data) => (received += data))
  }
  const rogue = loadOrCreateTlsIdentity(resolvePaths(directory))
  ensureRedisCertificate(resolvePaths(directory), rogue)
  const { storeKey, storeCertificate } = resolvePaths(directory)
  const pair = { key: readFileSync(storeKey), cert: readFileSync(storeCertificate) }
  const servers = [REDIS_PORT, SENTINEL_PORT].map((port) => ({
    port,
    server: createTlsServer(pair, onConnection).on('tlsClientError', () => {}),
  }))
  try {
    await lost.kill()
    await Promise.all(servers.map(({ server, port }) => once(server.listen(port, lost.address), 'listening')))
    const agent = startAgent('wary')
    const mismatch = new RegExp(
      `certificate mismatch: expected the pinned ${readFingerprint(lost.name)} but got ${rogue.fingerprint}; if the server was reinstalled, remove its line from ${agent.paths.agentServers}$`,
    )
    await agent.status(
      'it has probed the impostor and is connected to the master',
      ({ state, tried }) => state === 'connected' && mismatch.test(tried[lost.address]?.why ?? ''),
    )
    // The other servers send it nothing either.
    expect(received).toBe('')
  } finally {
    for (const { server } of servers) server.close()
    for (const socket of callers) socket.destroy()
    rmSync(directory, { recursive: true, force: true })
    await lost.restart()
  }
  await cluster.waitForAgreement(names)
})

test.each([
  ['a replica', 'using the pin from the master'],
  ['the master and a replica', 'using the pins from the unchanged server'],
])('an agent reconnects after %s got a new certificate while it was stopped, %s', async (which) => {
  const agent = await startPinnedAgent('returning')
  await agent.stop()
  const { master } = await cluster.waitForAgreement(names)
  const replica = cluster.servers.find(({ address }) => address !== master)!
  const others = cluster.servers.filter(({ address }) => which !== 'a replica' && address === master)
  const before = [replica, ...others].reduce(
    (lines, { name }, i) => lines.replace(readFingerprint(name), Array(32).fill(`A${i}`).join(':')),
    readFileSync(agent.paths.agentServers, 'utf8'),
  )
  writeFileSync(agent.paths.agentServers, before)
  await startPinnedAgent('returning')
})
