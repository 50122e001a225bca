import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { TestCluster } from '../../support/cluster.ts'
import { fetchRest } from '../../support/rest.ts'
import { SAMPLE_CONFIGURATION, SAMPLE_SECRETS } from '../../support/sample-configuration.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster

async function startServer() {
  cluster = new TestCluster(1)
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
}
beforeAll(startServer)
afterAll(() => cluster.end())

const netq = (line) => cluster.netq('ts01', ...line.split(' '))

/** Puts each secret into a file next to the configuration. */
function apply(text) {
  const withFiles = text.replace(/\{env:(\w+)/g, (_, name) => {
    writeFileSync(join(cluster.folder, name), `${SAMPLE_SECRETS[name] ?? SAMPLE_SECRETS.HOOK}\n`)
    return `{file:${name}`
  })
  writeFileSync(join(cluster.folder, 'f.yml'), withFiles)
  return netq(`apply ${join(cluster.folder, 'f.yml')}`)
}

it('reads a file from standard input', () => {
  const run = (input) =>
    spawnSync(process.execPath, [cluster.program, 'apply', '-', 'dry-run'], {
      env: { NETQ_ROOT: cluster.getServer('ts01').paths.root },
      input,
      encoding: 'utf8',
    })
  expect(run('labels: {leaf09: {role: leaf}}').stdout).toContain('+ labels leaf09')
  expect(run('label: {}').stderr).toContain('standard input, line 1: unknown key')
})

// settings-failover.test.ts applies a file through a replica, and exports after a failover.
it('applies all of a file, or nothing', async () => {
  const { out: before } = await netq('export')
  const refused = await apply(SAMPLE_CONFIGURATION.replace('threshold: 90', 'threshold: ninety'))
  expect(refused.err).toMatch(
    /f\.yml, line 54: thresholds busy: `threshold` must be a number\nNothing was changed/,
  )
  expect([refused.status, (await netq('export')).out]).toEqual([1, before])
  expect((await apply(SAMPLE_CONFIGURATION)).out).toContain('Applied 20 changes.')
  expect((await apply(SAMPLE_CONFIGURATION)).out).toMatch(
    /^Read the file \/\S+\/COMMUNITY for credentials lab\.\n(Read the file .*\n){6}Nothing to change\.\n$/,
  )
  expect((await netq('show channels')).out).toMatch(/^hook +webhook /m)
  expect((await netq('show thresholds')).out).toContain('busy')
  expect((await netq('add labels leaf03 role=leaf')).status).toBe(0)
  expect((await netq('add channel pagerduty duty api-integration-key sesame')).status).toBe(0)
  expect((await netq('del channel duty')).out).toContain('Deleted channel duty.')
})

it('writes through REST only with the new scope, and audits it without secrets', async () => {
  const addToken = async (words) => (await netq(`add api-token ${words}`)).out.trim()
  const token = await addToken('ci scope configure')
  const reader = await addToken('r')
  const operator = await addToken('o scope change,silence')
  const send = (method, path, body?, bearer = token) =>
    fetchRest(cluster.addresses[0], `/api/v1/configuration${path}`, { method, token: bearer, body })
  await until('netqd serves', async () => (await send('GET', '')).status === 200)
  for (const other of [reader, operator]) {
    expect((await send('GET', '', undefined, other)).status).toBe(403)
    expect((await send('PUT', '/settings/flow-learning', '"off"', other)).status).toBe(403)
  }
  expect((await send('PUT', '/settings/flow-learning?dryrun=true', '"off"')).status).toBe(400)
  expect(JSON.parse((await send('PUT', '/settings/flow-learning', '"off"')).body).changes).toEqual([
    {
      action: 'change',
      section: 'settings',
      name: 'flow-learning',
      fields: [{ key: '', before: 'on', after: 'off' }],
    },
  ])
  expect((await send('PUT', '/credentials/new', '{"type":"snmp-v2c","community":"sesame"}')).status).toBe(200)
  expect((await send('DELETE', '/credentials/new')).status).toBe(200)
  const fromServer = await send('POST', '', `credentials: {a: {type: snmp-v2c, community: '\${env:PATH}'}}`)
  expect(fromServer.body).toContain('is not set, and no such secret is stored')
  const { body } = await send('GET', '')
  expect(JSON.parse((await send('POST', '?prune=true', body)).body).changes).toEqual([])
  const readAudit = async () => (await netq('show audit')).out
  await until('the audit log has it', async () => (await readAudit()).includes('do=delete what=credentials'))
  expect(await readAudit()).toMatch(/ ci .*netq apply .*name=flow-learning value=off/)
  await until('it names the objects', async () =>
    /ci .*action=delete section=credentials names=new/.test(await readAudit()),
  )
  expect(await readAudit()).toMatch(/ local .*netq apply change action=add section=channels names=hook,mail/)
  expect(body + (await readAudit())).not.toContain('sesame')

  const nested = await send('PUT', '/labels/a', '['.repeat(100_000) + ']'.repeat(100_000))
  expect([nested.status, nested.body]).toEqual([400, expect.stringContaining('levels of nested')])

  expect((await send('PUT', '/limits/history-days', '1')).body).toContain('shortens the history')
  expect((await netq('show limits')).out).toMatch(/^audit-days +60 /m)
  const { limits } = JSON.parse((await netq('show limits json')).out)
  expect(limits).toContainEqual(expect.objectContaining({ name: 'audit-days', amount: 60 }))
  expect((await netq('set limit audit-days 7')).out).toContain('audit-days to 7')
  expect((await netq('show limits')).out).toMatch(/^audit-days +7 /m)

  const device = 'devices: {x: {address: 127.0.0.1, port: 16103, credential: own}}'
  expect(
    (await send('POST', '', `credentials: {own: {type: snmp-v2c, community: a}}\n${device}`)).status,
  ).toBe(200)
  expect((await netq('add credential own snmp-v2c community b')).out).toContain('accept device x')
  expect((await netq('show devices')).out).toMatch(/^x +127\.0\.0\.1:16103 +snmp +held /m)
  expect((await netq('accept device x')).status).toBe(0)
})

it('exports the same from a new server to which the export was applied', async () => {
  const { out: exported } = await netq('export')
  await cluster.end()
  await startServer()
  expect(await apply(exported)).toMatchObject({ status: 0, err: '' })
  expect((await netq('export')).out).toBe(exported)
})

it('does not call a network healthy that nothing evaluates, nor a server that does not answer', async () => {
  const { out, status } = await netq('status')
  expect(out).toMatch(/^Network status unknown\n.*\nTelemetry servers: in order\n/s)
  expect(status).toBe(2)
  await cluster.getServer('ts01').kill()
  expect(JSON.parse((await netq('status json')).out)).toMatchObject({
    network: { level: 'unknown' },
    servers: { state: 'not known' },
    exit: 2,
  })
})
