import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createServer as createTlsServer } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { createSyntheticAgent } from '../../../lab/cluster/synthetic-agent.ts'
import type { AgentStatus } from '../../../src/model/protocol/local-api.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { loadIdentity } from '../../../src/server/pki/identity.ts'
import { ensureRedisCertificate } from '../../../src/server/pki/service-certificates.ts'
import { REDIS_PORT, SENTINEL_PORT, toTlsPort } from '../../../src/store/client/constants.ts'
import { createAgentDialer } from '../../../src/store/ingest/dial.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const names = ['ts01', 'ts02', 'ts03']
const pathsOf = (host: string) => resolvePaths(join(cluster.folder, 'agents', host))
const statusOf = (paths: Paths) => JSON.parse(readFileSync(paths.agentStatus, 'utf8')) as AgentStatus
const fingerprintOf = (name: string) => loadIdentity(cluster.getServer(name).paths).fingerprint
const known = () =>
  names
    .map((name) => `${cluster.getServer(name).address} ${fingerprintOf(name)}`)
    .sort()
    .join('\n')
const knownTo = (paths: Paths) =>
  readFileSync(paths.agentServers, 'utf8').trim().split('\n').sort().join('\n')

/** The ports of a server on which those are connected who have not logged in. */
async function portsUsed(name: string): Promise<string[]> {
  const list = String(await callAsAdmin(cluster.getServer(name), 'redis', 'CLIENT', 'LIST'))
  const lines = list.split('\n').filter((line) => / user=default /.test(line))
  return [...new Set(lines.map((line) => / laddr=\S+:(\d+) /.exec(line)?.[1] ?? ''))].filter(Boolean)
}

/**
 * Waits until that is so: a replica that comes has not logged in for a moment, and has the port in the clear.
 */
const expectTlsOnly = (name: string) =>
  until(`all speak TLS with ${name}`, async () => {
    expect(await portsUsed(name)).toEqual([String(toTlsPort(REDIS_PORT))])
    return true
  })

/** One agent of its own, until the end of the test at most. */
function started(host: string) {
  const paths = pathsOf(host)
  // What an earlier agent of this name said would pass for the word of this one.
  rmSync(paths.agentStatus, { force: true })
  const { agent } = createSyntheticAgent({
    host,
    root: join(cluster.folder, 'agents', host),
    servers: cluster.addresses,
    changesPerSecond: 20,
    history: { watch: () => ({}) },
  })
  agent.start()
  const status = async (what: string, ready: (status: AgentStatus) => boolean) => {
    let seen: AgentStatus | undefined
    await until(what, () => {
      seen = statusOf(paths)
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

/** Resolves once it is connected, and knows the certificates of all servers. */
async function agentNamed(host: string) {
  const agent = started(host)
  await agent.status('it is connected over TLS', ({ state, secure }) => state === 'connected' && !!secure)
  await until('it knows all', () => knownTo(agent.paths) === known())
  return agent
}

test('agents push over TLS, know all servers after the first, and go on over TLS through a failover', async () => {
  await cluster.load()
  const { master } = await cluster.waitForAgreement(names)
  const first = cluster.servers.find(({ address }) => address === master)!
  await expectTlsOnly(first.name)
  await until('the cluster has vouched for all', () => knownTo(pathsOf('load1')) === known())
  await expect.poll(() => statusOf(pathsOf('load1'))).toMatchObject({ state: 'connected', secure: true })

  await first.kill()
  const others = names.filter((name) => name !== first.name)
  let successor: string | undefined
  await until('the agents have another master', () => {
    const { state, master: now } = statusOf(pathsOf('load1'))
    successor = now
    return state === 'connected' && now !== master
  })
  const next = cluster.servers.find(({ address }) => address === successor)!
  expect(others).toContain(next.name)
  await expectTlsOnly(next.name)
  await first.restart()
  await cluster.waitForAgreement(names)
  expect(await cluster.findViolations(names)).toBe('')
})

test('a server that is not the known one is told nothing; screen and log say what to do', async () => {
  // Not left running: one that has found all well asks again after a minute only.
  await (await agentNamed('wary')).stop()
  const folder = mkdtempSync(join(tmpdir(), 'rogue-'))
  const { master } = await cluster.waitForAgreement(names)
  const lost = cluster.servers.findLast(({ address }) => address !== master)!
  let told = ''
  const callers: Socket[] = []
  const heard = (socket: Socket) => {
    callers.push(socket)
    socket.on('error', () => {}).on('data', (data) => (told += data))
  }
  const rogue = loadIdentity(resolvePaths(folder))
  ensureRedisCertificate(resolvePaths(folder), rogue)
  const { storeKey, storeCertificate } = resolvePaths(folder)
  const pair = { key: readFileSync(storeKey), cert: readFileSync(storeCertificate) }
  const servers = [REDIS_PORT, SENTINEL_PORT].flatMap((port) => [
    { port, server: createServer(heard) },
    { port: toTlsPort(port), server: createTlsServer(pair, heard).on('tlsClientError', () => {}) },
  ])
  try {
    await lost.kill()
    await Promise.all(servers.map(({ server, port }) => once(server.listen(port, lost.address), 'listening')))
    const agent = started('wary')
    const why = new RegExp(
      `its certificate is not the one of the first time, ${fingerprintOf(lost.name)}, but ${rogue.fingerprint}: if it was reinstalled, remove its line from ${agent.paths.agentServers}$`,
    )
    await agent.status(
      'it has asked there, and goes on with the master',
      ({ state, tried }) => state === 'connected' && why.test(tried[lost.address]?.why ?? ''),
    )
    // The Sentinels of the others, which have log-ins, come knocking in clear text: not this agent.
    expect(told).not.toMatch(/^(FCALL|ROLE\r|GET-MASTER)/im)
  } finally {
    for (const { server } of servers) server.close()
    for (const socket of callers) socket.destroy()
    rmSync(folder, { recursive: true, force: true })
    await lost.restart()
  }
  await cluster.waitForAgreement(names)
})

test.each([
  ['a replica', 'as the master vouches for it'],
  ['the master and a replica', 'as the one that is known vouches for them'],
])('%s installed afresh while the agent was away: it reports again, %s', async (which) => {
  const agent = await agentNamed('returning')
  await agent.stop()
  const { master } = await cluster.waitForAgreement(names)
  const replica = cluster.servers.find(({ address }) => address !== master)!
  const others = cluster.servers.filter(({ address }) => which !== 'a replica' && address === master)
  const before = [replica, ...others].reduce(
    (lines, { name }, i) => lines.replace(fingerprintOf(name), Array(32).fill(`A${i}`).join(':')),
    readFileSync(agent.paths.agentServers, 'utf8'),
  )
  writeFileSync(agent.paths.agentServers, before)
  await agentNamed('returning')
})

test('without TLS an agent goes on as before, until there is TLS; one that has seen TLS there waits', async () => {
  await (await agentNamed('knowing')).stop()
  const listen = (port: number) =>
    Promise.all(
      cluster.servers.map((server) =>
        callAsAdmin(server, 'redis', 'CONFIG', 'SET', 'tls-port', String(port)),
      ),
    )
  await listen(0)
  // As with a package of before: what the first remembers is its list, and no certificate.
  const [fresh, old] = [started('unknowing'), started('knowing')]
  try {
    const { secure } = await fresh.status('it is connected', ({ state }) => state === 'connected')
    expect(secure).toBe(false)
    const refused = `:${toTlsPort(REDIS_PORT)} refused the connection`
    await old.status(
      'it searches',
      ({ state, sentence }) => state === 'searching' && sentence.includes(refused),
    )
  } finally {
    await listen(toTlsPort(REDIS_PORT))
  }
  for (const agent of [fresh, old]) await agent.status('it speaks TLS', ({ secure }) => secure === true)
})

test('a handshake that is late once is no reason for clear text; a port that never answers is', async () => {
  const [host] = freshAddresses()
  const silent = createServer((socket) => socket.on('error', () => {}).resume())
  const { address } = cluster.getServer('ts01')
  // The page's port leads to a real Redis.
  const clear = createServer((socket) => pipeline(socket, connect(REDIS_PORT, address), socket, () => {}))
  onTestFinished(() => void [silent, clear].map((server) => server.close()))
  await once(silent.listen(toTlsPort(REDIS_PORT), host), 'listening')
  await once(clear.listen(REDIS_PORT, host), 'listening')
  const dial = createAgentDialer({ isPinned: () => false, verifyOrPin: () => {} }, REDIS_PORT, undefined)
  const isClear = async () => {
    const { redis, secure } = await dial({ host, port: REDIS_PORT })
    redis.disconnect()
    return !secure
  }
  await expect(isClear()).rejects.toThrow(`:${toTlsPort(REDIS_PORT)} did not answer in time`)
  await until('it goes on in clear text', isClear)
})
