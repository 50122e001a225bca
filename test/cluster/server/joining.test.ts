import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { VERSION } from '../../../src/base/version.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { joinPinsRoute, joinTokenRoute } from '../../../src/protocol/cluster/routes.ts'
import { JOIN_SCRIPT, type JoinGrant } from '../../../src/protocol/cluster/server-join.ts'
import { TestCluster } from '../../support/cluster.ts'
import { startOneLinkNode } from '../../support/one-link-node.ts'

const cluster = new TestCluster()
afterAll(() => cluster.end())

const netq = (on: string, line: string) => cluster.netq(on, ...line.split(' '))
const succeed = (on: string, line: string) => expect.poll(() => netq(on, line)).toMatchObject({ status: 0 })
const readFingerprint = ({ paths }: LabServer) => loadOrCreateTlsIdentity(paths, () => {}).fingerprint

/** As installed, the agent knows only the server on its own machine. */
const startOwnAgent = (server: LabServer, host = server.name) =>
  startOneLinkNode(cluster, host, server.paths.root, 'eth0', [server.address])

async function expectInCluster(agent: ReturnType<typeof startOwnAgent>): Promise<void> {
  const master = (await cluster.master()).address
  await expect.poll(() => agent.status()).toMatchObject({ state: 'connected', inCluster: true, master })
}

async function issueToken(line: string): Promise<string> {
  const { out, err } = await netq('ts01', `setup join ${line}`)
  expect(out + err).toContain('Paste this line on')
  return /join_\S+/.exec(out)![0]
}

const present = (token: string, fields: object = {}) =>
  callDaemon<JoinGrant>(
    cluster.getServer('ts01').paths.ctsAdminSocket,
    joinTokenRoute.path,
    { token, hostname: 'ts03', agent: '-', ...fields },
    30_000,
  )

function storePins(server: LabServer, { servers }: JoinGrant): Promise<unknown> {
  const others = servers.filter(({ address }) => address !== server.address)
  return callDaemon(server.paths.ctsAdminSocket, joinPinsRoute.path, {
    pins: others.flatMap(({ address, fingerprint }) => (fingerprint ? { server: address, fingerprint } : [])),
    invited: others.filter(({ fingerprint }) => !fingerprint).map(({ address }) => address),
  })
}

/** Does what join.sh does once netq is installed. */
async function joinByLine(server: LabServer, token: string): Promise<string> {
  const grant = await present(token, { hostname: server.name, fingerprint: readFingerprint(server) })
  await storePins(server, grant)
  return (await cluster.addServers(server.name)).out
}

test("the servers' own agents join a cluster with closed enrollment, and so does a replacement's", async () => {
  await cluster.start()
  const [first, second, third] = cluster.servers as [LabServer, LabServer, LabServer]
  const agents = cluster.servers.map((server) => startOwnAgent(server))
  for (const agent of agents) await agent.is('connected')
  await succeed('ts01', 'set enrollment token')
  // A fake: only the machines tier runs the script.
  replaceFile(join(first.paths.downloads, JOIN_SCRIPT), `#!/bin/sh\nVERSION=${VERSION}\n`)
  // A machine that is already waiting at a listed address needs the token too.
  await succeed('ts03', `config ts add server ${cluster.addresses.join(' ')}`)
  const { out } = await netq('ts01', `setup join ${cluster.addresses.join(' ')}`)
  const [secondToken = '', thirdToken = ''] = out.match(/join_\S+/g) ?? []
  expect(await joinByLine(second, secondToken)).toContain(`Now run the same command on ${third.address}`)
  for (const { paths } of [first, second])
    expect(JSON.parse(readFileSync(paths.clusterState, 'utf8')).pins).not.toHaveProperty([third.address])
  // With the list, it would join as soon as the token is spent, before or after its own command.
  await succeed('ts03', 'config ts del server yes')
  expect(await joinByLine(third, thirdToken)).toContain('HA mode is on')
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  for (const agent of agents) await expectInCluster(agent)

  // The new machine has the hostname of the one that it replaces.
  await agents[2]!.stop()
  await third.stop()
  const fresh = await cluster.newServer('ts04')
  const heir = startOwnAgent(fresh, 'ts03')
  await heir.is('connected')
  const order = [first, second, fresh].map(({ address }) => address).join(' ')
  for (const name of ['ts04', 'ts01']) await succeed(name, `config ts add server ${order}`)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
  await expectInCluster(heir)
  expect((await netq('ts01', 'show silences')).out).not.toContain('ts03')

  await succeed('ts01', 'revoke agent ts02')
  await expect.poll(() => agents[1]!.status()).toMatchObject({ state: 'refused', asks: true })
})

test('a join line admits a reinstalled server once, at its address, for a short time', async () => {
  const server = cluster.getServer('ts04')
  expect((await netq('ts01', `setup join ${server.address}`)).err).toContain('has joined already')
  expect((await netq('ts01', 'setup join 127.0.0.9')).err).toContain('is not in the server list')
  await server.stop()
  rmSync(server.paths.root, { recursive: true })
  await server.start()
  await cluster.waitUntilResponsive('ts04')
  expect((await netq('ts01', `setup join ${server.address} expires 2h`)).err).toContain('at most 1h')

  const invalid = 'has expired, was used, or was replaced'
  const brief = await issueToken(`${server.address} expires 1s`)
  await expect.poll(() => present(brief).catch(String)).toContain(invalid)
  const replaced = await issueToken(server.address)
  const token = await issueToken(server.address)
  await expect(present(replaced)).rejects.toThrow(invalid)
  await expect(present(token, { hostname: 'ts01' })).rejects.toThrow('belongs to another node')
  const fingerprint = readFingerprint(server)
  const elsewhere = { fingerprint: readFingerprint(cluster.getServer('ts03')) }
  await expect(present(token, elsewhere)).rejects.toThrow('another machine answers at that address')
  const results = await Promise.allSettled([present(token, { fingerprint }), present(token, { fingerprint })])
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  await expect(present(token)).rejects.toThrow(invalid)

  await succeed('ts04', `config ts add server ${await cluster.readServerList('ts01')}`)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
  await expectInCluster(startOwnAgent(server, 'ts03'))
  expect((await netq('ts01', 'show audit')).out).toMatch(/server join/)
})

test('a replacement with a join line needs its token, and is withdrawn when the line expires', async () => {
  const server = cluster.getServer('ts03')
  await cluster.waitUntilStandalone('ts03')
  const order = cluster.addresses.slice(0, 3).join(' ')
  const showPending = async () => JSON.parse((await netq('ts01', 'config ts show server json')).out).pending
  await issueToken(`${order} expires 2s`)
  await expect.poll(showPending).toEqual([])

  const token = await issueToken(order)
  const refused = await netq('ts03', `config ts add server ${order}`)
  expect(refused).toMatchObject({ status: 1, out: expect.stringContaining('a join line is pending') })
  expect(await showPending()).toHaveLength(1)
  const fingerprint = readFingerprint(server)
  const grant = await present(token, { hostname: 'ts05', fingerprint })
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])

  // It had the list, so it has joined before the line's remaining steps, which must not fail.
  await storePins(server, grant)
  expect(await netq('ts03', `config ts add server ${order}`)).toMatchObject({ status: 0 })
  for (const address of [cluster.getServer('ts01').address, '127.0.0.9'])
    await expect(storePins(server, { servers: [{ address, fingerprint }] })).rejects.toThrow('has joined')
})
