import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { fetchRest } from '../../support/rest.ts'
import { RSYSLOG_NAME, RSYSLOG_PORTS, TestRsyslog } from '../../support/rsyslog.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let rsyslog: TestRsyslog
beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) server.extras = ['netq-notifier']
  rsyslog = new TestRsyslog()
  await Promise.all([cluster.form(), rsyslog.start()])
})
afterAll(async () => {
  await rsyslog.remove()
  await cluster.end()
})

interface ShownEntry {
  readonly id: string
  readonly action: string
  readonly arguments: Record<string, unknown>
  readonly result: string
}

const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)
const showAudit = async (on: string): Promise<ShownEntry[]> =>
  JSON.parse((await cluster.netq(on, 'show', 'audit', 'json')).out).audit
const waitForEntry = (on: string, expected: object) =>
  until(`${on} shows ${JSON.stringify(expected)}`, async () => {
    expect(await showAudit(on)).toContainEqual(expect.objectContaining(expected))
    return true
  })
const waitForMessage = (input: string, text: string) =>
  until(`rsyslog has "${text}" over ${input}`, () =>
    rsyslog.read().some((message) => message.input === input && message.text.includes(text)),
  )
const forward = (protocol: keyof typeof RSYSLOG_PORTS, ...options: string[]) =>
  cluster.netq(
    'ts02',
    'set',
    'audit-syslog',
    rsyslog.address,
    'port',
    `${RSYSLOG_PORTS[protocol]}`,
    'protocol',
    protocol,
    ...options,
  )
const waitForStatus = (pattern: RegExp) =>
  until(`the forwarding status matches ${pattern}`, async () => {
    expect((await cluster.netq('ts03', 'show', 'audit-syslog')).out).toMatch(pattern)
    return true
  })

it('shows a change on every server, with its caller, masked arguments and result', async () => {
  const webhook = 'https://hooks.example.invalid/services/T0PSECRET'
  expect(await cluster.netq('ts02', 'add', 'channel', 'slack', 'ops', 'webhook', webhook)).toMatchObject({
    status: 0,
  })
  // The next test takes the absence of `ops` from this file as proof that the deletion has been synchronized.
  const { netqConfig } = cluster.getServer('ts03').paths
  await until('the file has the integration', () => readFileSync(netqConfig, 'utf8').includes('ops'))
  expect(await cluster.netq('ts02', 'del', 'notifier', 'slack', 'ops')).toMatchObject({ status: 0 })
  expect(await cluster.netq('ts03', 'del', 'snapshot', 'missing')).toMatchObject({ status: 1 })
  expect(await ts('ts03', 'restore', 'missing', 'yes')).toMatchObject({ status: 1 })
  expect(await ts('ts01', 'add', 'server', ...cluster.addresses.toReversed(), 'dry-run')).toMatchObject({
    status: 0,
  })
  expect((await ts('ts01', 'reset-cluster')).err).toContain('Nothing was changed')
  const [first, second, third] = cluster.addresses
  const entries = await showAudit('ts01')
  expect(entries).toMatchObject([
    { server: third, action: 'netq config ts restore', result: 'failed', code: expect.any(String) },
    { server: third, action: 'netq del snapshot', result: 'failed', code: 'no-moment' },
    { server: second, action: 'netq del notifier', result: 'succeeded' },
    {
      server: second,
      user: expect.any(String),
      action: 'netq add notifier',
      result: 'succeeded',
      arguments: { type: 'slack', name: 'ops', 'keys.webhook': '(hidden)' },
    },
    ...cluster.addresses.map(() => ({
      action: 'netq config ts add server',
      arguments: { addresses: `${first},${second},${third}` },
    })),
  ])
  await until('a replica has the same entries', async () => {
    expect(await showAudit('ts03')).toEqual(entries)
    return true
  })
  const { out } = await cluster.netq('ts03', 'show', 'audit')
  expect(out).toMatch(/failed \(no-moment\) +netq del snapshot name=missing\n/)
  expect(out + JSON.stringify(entries)).not.toContain('T0PSECRET')
  expect((await cluster.netq('ts03', 'show', 'audit', 'user', 'nobody')).out).toBe(
    'No matching audit records found\n',
  )
})

it('records an edit of the notifier settings in netq.yml', async () => {
  const { netqConfig } = cluster.getServer('ts03').paths
  await until('the file has no integration', () => !readFileSync(netqConfig, 'utf8').includes('ops'))
  writeFileSync(netqConfig, 'netq-notifier:\n  log_level: debug\n')
  await waitForEntry('ts01', { action: 'notifier settings edit', source: 'file', result: 'succeeded' })
})

it('serves the audit log on port 9002 only to a token with the scope audit', async () => {
  const { address } = cluster.getServer('ts01')
  const createToken = async (...words: string[]) =>
    (await cluster.netq('ts01', 'add', 'api-token', ...words)).out.trim()
  const ordinary = await createToken('ordinary')
  const auditor = await createToken('auditor', 'scope', 'audit')
  await until(
    'the port is open',
    async () => (await fetchRest(address, '/api/v1/audit', { token: auditor })).status === 200,
  )
  expect((await fetchRest(address, '/api/v1/audit', { token: ordinary })).status).toBe(403)
  const body = JSON.stringify({ question: 'audit', args: {} })
  for (const token of [undefined, ordinary]) {
    const response = await fetchRest(address, '/v1/show', { method: 'POST', body, token })
    expect([401, 403]).toContain(response.status)
  }
  expect(JSON.stringify(await showAudit('ts01'))).not.toContain(auditor)
})

it('forwards the audit log to rsyslog over UDP, TCP and TLS, and verifies the certificate', async () => {
  expect(await forward('udp')).toMatchObject({ status: 0 })
  // Forwarding starts with the oldest entry.
  await waitForMessage('udp', 'netq del snapshot name=missing: failed (no-moment)')
  expect(rsyslog.read().find(({ text }) => text.endsWith('(no-moment)'))).toMatchObject({
    priority: '108',
    app: 'netq-audit',
    data: expect.stringMatching(
      /^\[netq@32473 id="[\w-]{36}" server=".* result="failed" code="no-moment" count="1"\]$/,
    ),
  })
  await forward('tcp')
  await waitForMessage('tcp', 'protocol=tcp: succeeded')
  // The previous server learns that it was replaced.
  await waitForMessage('udp', 'protocol=tcp: started')

  const { err } = await cluster.netq('ts02', 'set', 'audit-syslog', rsyslog.address)
  expect(err).toContain('protocol tls requires ca <file>')
  expect((await forward('tls')).err).toBe(err)
  await forward('tls', 'ca', rsyslog.otherCaFile, 'server-name', RSYSLOG_NAME)
  await waitForStatus(/Status: failing \(.*certificate/)
  await forward('tls', 'ca', rsyslog.caFile, 'server-name', 'other.example.net')
  await waitForStatus(/Status: failing \(Hostname\/IP does not match/)
  expect(rsyslog.read().filter(({ input }) => input === 'tls')).toEqual([])
  await forward('tls', 'ca', rsyslog.caFile, 'server-name', RSYSLOG_NAME)
  await waitForMessage('tls', 'serverName=other.example.net: succeeded')
  await waitForStatus(/Status: up to date/)
})

it('alerts while forwarding has failed for 5 minutes, and notifies when it is turned off', async () => {
  const waitForOutput = (what: string, pattern: RegExp) =>
    until(`show ${what} matches ${pattern}`, async () => {
      expect((await cluster.netq('ts03', 'show', what, 'json')).out).toMatch(pattern)
      return true
    })
  await forward('tls', 'ca', rsyslog.otherCaFile, 'server-name', RSYSLOG_NAME)
  await waitForStatus(/Status: failing/)
  const master = await cluster.master()
  const { auditState } = buildStoreKeys(readSecrets(master.paths)!.prefix)
  await callAsAdmin(master, 'redis', 'HINCRBY', auditState, 'failing-since', String(-5 * 60_000))
  await waitForOutput('alerts', /the audit log cannot be forwarded to tls:/)
  expect(await cluster.netq('ts02', 'del', 'audit-syslog')).toMatchObject({ status: 0 })
  await waitForOutput('notifications', /the audit log is no longer forwarded to tls:/)
  await waitForOutput('notifications', /forwarding of the audit log no longer fails/)
  await forward('tls', 'ca', rsyslog.caFile, 'server-name', RSYSLOG_NAME)
})

it('keeps the audit log through a restore, and records the restore', async () => {
  expect(await ts('ts01', 'backup')).toMatchObject({ status: 0 })
  const [{ file }] = JSON.parse((await ts('ts01', 'show', 'backups', 'json')).out).backups
  await cluster.netq('ts01', 'add', 'snapshot', 'after-backup')
  const before = await showAudit('ts01')
  expect(await ts('ts01', 'restore', file, 'yes')).toMatchObject({ status: 0 })
  await waitForEntry('ts01', { action: 'netq config ts restore', result: 'succeeded' })
  expect(await showAudit('ts01')).toEqual(expect.arrayContaining(before))
})

it('loses no entry when the master is killed, and shows the command that it was running as unknown', async () => {
  await rsyslog.stop()
  const master = await cluster.master()
  const survivor = cluster.servers.find((server) => server !== master)!.name
  await cluster.netq(master.name, 'add', 'snapshot', 'before-failover')
  // This command waits for a server that does not exist.
  const absent = cluster.addresses[0]!.replace(/\d+$/, '9')
  const replacement = [master.address, cluster.getServer(survivor).address, absent]
  const interrupted = ts(master.name, 'add', 'server', ...replacement)
  const unfinished = { arguments: { addresses: replacement.join() }, result: 'unknown', code: 'unfinished' }
  await waitForEntry(survivor, unfinished)
  await master.kill()
  expect((await interrupted).status).toBe(2)
  // There is no master now, or a new one.
  await cluster.netq(survivor, 'del', 'snapshot', 'during-failover')
  await rsyslog.start()

  await waitForMessage('tls', 'name=before-failover: succeeded')
  await waitForMessage('tls', 'name=during-failover: started')
  await waitForEntry(survivor, unfinished)
  await waitForEntry(survivor, { arguments: { name: 'during-failover' } })
  const { err } = await cluster.netq(survivor, 'show', 'audit')
  expect(err).toContain(master.address)
})
