import { spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { readFileIfExists, replaceFile } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { IngestSession } from '../../../src/store/ingest/session.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
import { startOneLinkNode } from '../../support/one-link-node.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster(1)
  await cluster.form()
})
afterAll(() => cluster.end())

const startNode = (host: string, directory: string, ifname: string) =>
  startOneLinkNode(cluster, host, join(cluster.folder, 'nodes', directory), ifname)

const netq = (...words: string[]) => cluster.netq('ts01', ...words)

function getStore() {
  const server = cluster.getServer('ts01')
  return { server, keys: buildStoreKeys(readSecrets(server.paths)!.prefix) }
}

async function fetchInterfaces(host: string): Promise<string> {
  const { out } = await netq(host, 'show', 'interfaces', 'json')
  return ((JSON.parse(out).link ?? []) as { interface: string }[]).map((row) => row.interface).join()
}
const waitForInterfaces = (host: string, interfaces: string) =>
  expect.poll(() => fetchInterfaces(host), { message: host }).toBe(interfaces)

test("an impostor cannot take a silent host's name, and its rows and sequence number are kept", async () => {
  const real = startNode('leaf01', 'silent', 'swp1')
  await waitForInterfaces('leaf01', 'swp1')
  expect(statSync(real.paths.agentSecret).mode & 0o777).toBe(0o600)
  await real.stop()
  const { server, keys } = getStore()
  const before = await callAsAdmin(server, 'redis', 'HGET', keys.agent('leaf01'), 'mark')
  await callAsAdmin(server, 'redis', 'HSET', keys.agent('leaf01'), 'seen', String(Date.now() - 600_000))
  const rogue = await connect({ host: server.address, port: REDIS_PORT })
  onTestFinished(() => rogue.disconnect())
  for (const host of ['leaf01', 'LEAF01', 'leaf01.']) {
    const session = new IngestSession('', rogue, host, randomUUID())
    await expect
      .poll(() => session.hello(Date.now(), { secret: 'x'.repeat(43) }).catch(String))
      .toContain('leaf01 belongs to another agent')
  }
  expect(await callAsAdmin(server, 'redis', 'HGET', keys.agent('leaf01'), 'mark')).toBe(before)
  const again = startNode('leaf01', 'silent', 'swp2')
  await waitForInterfaces('leaf01', 'swp2')
  expect(again.status()).toMatchObject({ state: 'connected' })
})

test('a reinstalled node is listed as pending, and continues the sequence once approved', async () => {
  const first = startNode('leaf02', 'before', 'swp1')
  await waitForInterfaces('leaf02', 'swp1')
  await first.stop()
  const second = startNode('leaf02', 'after', 'swp9')
  await second.is('refused')
  const { sentence, asks, fingerprint } = second.status()!
  expect({ sentence, asks }).toEqual({
    sentence:
      'leaf02 belongs to another agent. To accept this agent, run on a telemetry server: netq accept agent leaf02',
    asks: true,
  })
  expect(fingerprint).toMatch(/^([0-9A-F]{4}-){3}[0-9A-F]{4}$/)
  await until('the server shows the pending agent', async () => {
    const { err } = await netq('leaf02', 'show', 'agents')
    return new RegExp(
      `^ASKING: another agent \\(self-reported address 127[.0-9]+, fingerprint ${fingerprint}\\) has been claiming the hostname leaf02 for \\d+s; ` +
        'its data is rejected. If that node was reinstalled: netq accept agent leaf02$',
      'm',
    ).test(err)
  })
  const { out } = await netq('leaf02', 'show', 'agents', 'json')
  expect(JSON.parse(out).agents).toMatchObject([{ hostname: 'leaf02', asking: { fingerprint } }])
  expect(await fetchInterfaces('leaf02')).toBe('swp1')
  expect(await netq('accept', 'agent', 'leaf02', 'yes')).toMatchObject({
    status: 1,
    out: expect.stringContaining(
      `their fingerprints are ${first.status()!.fingerprint} and ${fingerprint}. Nothing was changed`,
    ),
  })
  const { server, keys } = getStore()
  await callAsAdmin(server, 'redis', 'HSET', keys.agent('leaf02'), 'seen', String(Date.now() - 600_000))
  const plan = await netq('accept', 'agent', 'leaf02')
  expect(plan.out).toContain(
    `leaf02 would be reassigned to the pending agent with fingerprint ${fingerprint} (self-reported address 127.`,
  )
  expect(await netq('accept', 'agent', 'Leaf02', 'yes')).toMatchObject({
    status: 0,
    out: 'Approved leaf02. Pending agents connect within 10 s.\n',
  })
  await second.is('connected')
  await waitForInterfaces('leaf02', 'swp9')
  await until('it is acknowledged', () => second.acknowledged() > 0)
  const log = (await callAsAdmin(server, 'redis', 'XRANGE', keys.log, '-', '+')) as [string, string[]][]
  const hostEntries = log
    .map(([, fields]) => Object.fromEntries(pairs(fields)))
    .filter(({ h, q }) => h === 'leaf02' && q !== '0')
  const jumps = hostEntries.filter(({ p }, i) => i > 0 && p !== hostEntries[i - 1]!.q)
  expect(hostEntries.length).toBeGreaterThan(1)
  expect(jumps).toEqual([])

  const previous = startNode('leaf02', 'before', 'swp1')
  await previous.is('refused')
  expect(await fetchInterfaces('leaf02')).toBe('swp9')
  // Approve by the fingerprint from the node's own status, because a different agent may be listed.
  const match = ['accept', 'agent', 'leaf02', 'fingerprint', previous.status()!.fingerprint!]
  expect(await netq(...match, 'yes')).toMatchObject({ status: 0 })
  await previous.is('connected')
  await waitForInterfaces('leaf02', 'swp1')
  await second.is('refused')
})

test('a host without a secret from store format 1 keeps its identity when its agent presents one', async () => {
  const { server, keys } = getStore()
  const root = join(cluster.folder, 'nodes', 'old')
  const id = randomUUID()
  await callAsAdmin(server, 'redis', 'HSET', keys.unaccepted, 'leaf03', '-')
  await callAsAdmin(server, 'redis', 'HSET', keys.agent('leaf03'), 'id', id, 'seen', String(Date.now()))
  await callAsAdmin(server, 'redis', 'SADD', keys.hosts, 'leaf03')
  const state = { id, configured: cluster.addresses.slice(0, 3), learned: [], cluster: '' }
  replaceFile(resolvePaths(root).agentState, JSON.stringify(state))
  const upgraded = startNode('leaf03', 'old', 'swp3')
  await waitForInterfaces('leaf03', 'swp3')
  expect(upgraded.status()).toMatchObject({ state: 'connected' })
  expect(await callAsAdmin(server, 'redis', 'HGET', keys.owners, 'leaf03')).toMatch(/^[0-9a-f]{40}$/)
  expect((await netq('leaf03', 'show', 'agents')).out).toMatch(/^leaf03 +Fresh .* unaccepted$/m)
})

test('the enrollment mode requires approval or a token for new hosts, and leaves existing hosts alone', async () => {
  const known = startNode('leaf04', 'known', 'swp4')
  await known.is('connected')
  expect(await netq('set', 'enrollment', 'approve')).toMatchObject({
    status: 0,
    out: 'New hosts need operator approval. Enrolled hosts are not affected.\n',
  })
  await until('the server has it', async () => /\(approve\)/.test((await netq('show', 'enrollment')).out))
  const fresh = startNode('vm1', 'vm1', 'eth0')
  await fresh.is('refused')
  await until('the server lists it', async () => {
    const { out } = await netq('show', 'enrollment', 'json')
    const { enrolment, asking } = JSON.parse(out)
    const match = asking.find((item: { hostname: string }) => item.hostname === 'vm1')
    return enrolment === 'approve' && match?.fingerprint === fresh.status()!.fingerprint && !match.known
  })
  expect((await netq('show', 'enrollment')).out).toMatch(/\nvm1 +enrollment +\d+s +\d+s ago +127[.0-9]+ +/)
  expect((await netq('show', 'agents')).err).toContain(
    'ASKING: 1 new host is waiting for approval. For details: netq show enrollment',
  )
  expect(await netq('accept', 'agent', 'nobody*', 'yes')).toMatchObject({
    status: 1,
    out: 'No agent named nobody* is unaccepted or waiting for approval. Nothing was changed. To list such agents: netq show enrollment\n',
  })
  expect(await netq('accept', 'agent', 'vm*', 'yes')).toMatchObject({ status: 0 })
  await fresh.is('connected')
  await waitForInterfaces('vm1', 'eth0')
  expect(known.status()).toMatchObject({ state: 'connected' })

  expect(await netq('set', 'enrollment', 'token')).toMatchObject({ status: 0 })
  const created = await netq('add', 'enrollment-token', 'rack7')
  expect(created.out).toMatch(/^enrol_[\w-]{43}\n$/)
  expect(created.err).toMatch(/^Created enrollment token rack7\. It will not be shown again\./)
  expect(await netq('add', 'enrollment-token', 'rack7')).toMatchObject({ status: 1 })
  const root = join(cluster.folder, 'nodes', 'vm2')
  replaceFile(resolvePaths(root).agentToken, created.out, 0o600)
  const withToken = startNode('vm2', 'vm2', 'eth0')
  await withToken.is('connected')
  const without = startNode('vm3', 'vm3', 'eth0')
  await without.is('refused')
  expect(without.status()!.sentence).toMatch(/^vm3 is a new host and needs a valid enrollment token/)
  expect(await netq('del', 'enrollment-token', 'rack7')).toMatchObject({ status: 0 })
  expect(await netq('del', 'enrollment-token', 'rack7')).toMatchObject({
    status: 1,
    err: 'Unknown enrollment token rack7. Nothing was changed. To list the tokens: netq show enrollment\n',
  })
  const early = ['accept', 'agent', 'vm4', 'fingerprint', 'ABCD-EF01-2345-6789']
  expect((await netq(...early)).out).toContain(
    'vm4 would be approved in advance, with fingerprint ABCD-EF01-2345-6789.\n',
  )
  expect(await netq(...early, 'yes')).toMatchObject({ status: 0 })
  await until('the server shows the pre-approved host', async () =>
    /^vm4 +ABCD-EF01-2345-6789$/m.test((await netq('show', 'enrollment')).out),
  )
  expect(await netq('decommission', 'VM4', 'yes')).toMatchObject({
    status: 0,
    out: 'Decommissioned vm4.\n',
  })
  expect(await netq('set', 'enrollment', 'open')).toMatchObject({ status: 0 })
  await without.is('connected')
})

test('an agent secret appears in no file on the server', async () => {
  const secret = readFileIfExists(join(cluster.folder, 'nodes', 'vm1', 'var/lib/netq/agent/secret'))!.trim()
  const { root } = cluster.getServer('ts01').paths
  // grep exits with 1 for no match, and 2 if a file vanished meanwhile. A secret may start with a dash.
  await expect.poll(() => spawnSync('grep', ['-rqF', '-e', secret, root]).status).toBe(1)
})

function pairs(fields: readonly string[]): [string, string][] {
  return fields.flatMap((field, i) => (i % 2 === 0 ? [[field, fields[i + 1]!] as [string, string]] : []))
}
