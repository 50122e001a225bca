import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { alertByTokenRoute } from '../../../src/protocol/alerts/routes.ts'
import { requiresHistory } from '../../../src/protocol/query/specs.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { TOKEN_SCOPES } from '../../../src/settings/api-tokens/scopes.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { createAlert } from '../../support/query/sample-alerts.ts'
import { requiredArgs } from '../../support/required-args.ts'
import { fetchRest, openRest, type RequestOptions } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  // netqd serves the REST API, so it must be running.
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  await cluster.load(2)
  // The tests need rows that do not change, to compare two queries.
  await cluster.drain()
})
afterAll(() => cluster.end())

const NAMES = ['ts01', 'ts02', 'ts03']
const get = (name: string, path: string, token?: string) =>
  fetchRest(cluster.getServer(name).address, `/api/v1/${path}`, { token })
/** Returns the HTTP status of a query with this token on each server. */
const statuses = (names: readonly string[], token: string) =>
  Promise.all(names.map(async (name) => (await get(name, 'agents', token)).status))

async function createToken(on: string, name: string): Promise<string> {
  const { status, out, err } = await cluster.netq(on, 'add', 'api-token', name)
  expect({ status, err }).toEqual({
    status: 0,
    err: `Created API token ${name}. It is valid on every telemetry server and will not be shown again.\n`,
  })
  expect(out).toMatch(/^netq_[\w-]{43}\n$/)
  return out.trim()
}

const listTokenNames = async (on: string) => {
  const { tokens } = JSON.parse((await cluster.netq(on, 'show', 'api-token', 'json')).out)
  return (tokens as { name: string }[]).map(({ name }) => name)
}

it('a token created on any server works on all, survives a failover, and can be revoked', async () => {
  const empty = 'No API tokens are configured. To create one, run: netq add api-token <name>\n'
  expect(await cluster.netq('ts02', 'show', 'api-token')).toMatchObject({ status: 0, out: empty })
  // netqd opens its port once the server has a certificate.
  await until('every server rejects a request without a token', async () => {
    const before = await Promise.all(NAMES.map((name) => get(name, 'agents')))
    expect(before.map(({ status }) => status)).toEqual([401, 401, 401])
    return true
  })

  // Create it on a replica.
  const token = await createToken('ts02', 'dashboard')
  await until('every server accepts the token', async () => {
    return (await statuses(NAMES, token)).join() === '200,200,200'
  })
  expect(await cluster.netq('ts03', 'add', 'api-token', 'dashboard')).toMatchObject({
    status: 1,
    err: 'API token dashboard already exists. Nothing was changed. To list the tokens: netq show api-token\n',
  })
  // With `json`, each command prints JSON lines that include the exit status.
  const lines = async (...words: string[]) =>
    (await cluster.netq('ts03', ...words, 'json')).out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  expect(await lines('add', 'api-token', 'dashboard')).toEqual([
    { code: 'token-taken', facts: { name: 'dashboard' }, sentence: expect.any(String), exit: 1 },
  ])
  const [{ code, facts }, end] = await lines('add', 'api-token', 'playbook')
  expect([code, facts.name, end]).toEqual(['api-token-made', 'playbook', { exit: 0 }])
  await until('the playbook token is accepted', async () => {
    return (await statuses(['ts01'], facts.token)).join() === '200'
  })
  expect(await lines('del', 'api-token', 'playbook')).toMatchObject([
    { code: 'api-token-deleted' },
    { exit: 0 },
  ])
  expect((await cluster.netq('ts01', 'add', 'api-token', '-x')).status).not.toBe(0)
  expect(await cluster.netq('ts01', 'add', 'api-token', 'a/b')).toMatchObject({
    status: 1,
    err: expect.stringMatching(/^A token name must be 1 to 64 letters/),
  })
  const other = await createToken('ts01', 'backup-script')
  expect(other).not.toBe(token)
  await until('ts03 lists both', async () => (await listTokenNames('ts03')).length === 2)
  const { out } = await cluster.netq('ts03', 'show', 'api-token')
  expect(out).toMatch(/^Name +Made +By +Scope +Expires +Last Used\n/)
  expect(out).toMatch(
    new RegExp(
      `\nbackup-script +\\d+s ago +root on ${cluster.getServer('ts01').address} +show,check,trace,history,sql,metrics +never +never\n`,
    ),
  )
  expect(out).toMatch(
    new RegExp(
      `\ndashboard +[\\dms:]+ ago +root on ${cluster.getServer('ts02').address} +\\S+ +never +.+\n$`,
    ),
  )
  const typed = ['--on', 'ts03', 'del', 'api-token', 'd']
  expect((await cluster.netq(undefined, '__complete', ...typed)).out).toBe('dashboard\n')

  const master = await cluster.master()
  const remaining = NAMES.filter((name) => name !== master.name)
  await master.kill()
  await until(
    'the remaining servers accept the token',
    async () => (await statuses(remaining, token)).join() === '200,200',
  )
  const { address } = cluster.getServer(remaining[1]!)
  const stream = await openRest(address, '/api/v1/stream?question=agents', { token })
  const events = text(stream)
  await until('one of the others is the master', async () => (await cluster.master()) !== master)
  await until(
    'the token works after the failover',
    async () => (await statuses(remaining, token)).join() === '200,200',
  )
  await until('the token is deleted', async () => {
    const { status, err } = await cluster.netq(remaining[0]!, 'del', 'api-token', 'dashboard')
    // The previous attempt may have been applied without being acknowledged in time.
    return status === 0 || err.startsWith('Unknown API token dashboard')
  })
  await until('both remaining servers reject the token', async () => {
    return (await statuses(remaining, token)).join() === '401,401'
  })
  // Revoking the token ends the event stream.
  expect(await events).toMatch(/^event: answer\ndata: \{.*"agents":\[\{"hostname":/)
  expect(await cluster.netq(remaining[1]!, 'del', 'api-token', 'dashboard')).toMatchObject({
    status: 1,
    err: 'Unknown API token dashboard. Nothing was changed. To list the tokens: netq show api-token\n',
  })

  await master.restart()
  await until('the restarted server rejects only the deleted token', async () => {
    const seen = [...(await statuses([master.name], token)), ...(await statuses([master.name], other))]
    return seen.join() === '401,200'
  })

  // Neither token appears in any file, log or process list.
  const processes = execFileSync('ps', ['-eo', 'args'], { encoding: 'utf8' })
  for (const text of [token, other]) {
    expect(processes).not.toContain(text)
    expect(() => execFileSync('grep', ['-rqF', text, cluster.folder])).toThrow()
  }
})

it('a token is limited to its scope and lifetime, and every server shows its last use', async () => {
  const add = (...words: string[]) => cluster.netq('ts02', 'add', 'api-token', ...words)
  const { out, err } = await add('pipeline', 'scope', 'check,trace', 'expires', '90d')
  expect(err).toMatch(/^Created API token pipeline with the scope check,trace\. .* until 20.*Z, and/)
  await until(
    'ts03 accepts the token',
    async () => (await get('ts03', 'check-bgp', out.trim())).status === 200,
  )
  expect(await statuses(['ts03'], out.trim())).toEqual([403])
  for (const name of NAMES)
    await until(`${name} shows the use`, async () => {
      const { tokens } = JSON.parse((await cluster.netq(name, 'show', 'api-token', 'json')).out)
      const listed = tokens.find((token) => token.name === 'pipeline')
      expect(listed).toMatchObject({
        scopes: ['check', 'trace'],
        lastUsedFrom: expect.stringMatching(/^127/),
      })
      expect(listed.expires - listed.created).toBeCloseTo(90 * 86_400)
      return listed.lastUsed >= listed.created
    })
  const brief = (await add('brief', 'expires', '1s')).out.trim()
  await until('it expires', async () => (await get('ts01', 'agents', brief)).body.includes('"expired-token"'))
  expect((await cluster.netq('ts01', 'show', 'api-token')).out).toMatch(/\nbrief .* expired /)
  expect(await add('typo', 'scope', 'checks')).toMatchObject({
    status: 1,
    err: "A token's scope must be a comma-separated list of show, check, trace, history, sql, metrics, audit, acknowledge, accept, silence, change, configure. Nothing was changed.\n",
  })
})

/** The topology reports the age of its cache in milliseconds, which no two queries share. */
const maskCacheAge = (key, value) =>
  ['ageSeconds', 'trafficAgeSeconds'].includes(key) ? typeof value : value

/** The default range of `show outages` ends at the millisecond of the query. */
const fixedRange = {
  query: '?between=2026-01-01T00:00:00Z&and=2026-01-02T00:00:00Z',
  words: 'between 2026-01-01T00:00:00Z and 2026-01-02T00:00:00Z',
}

it('every query returns the same result over REST as from the CLI', async () => {
  const token = (
    await cluster.netq('ts01', 'add', 'api-token', 'same', 'scope', TOKEN_SCOPES.join())
  ).out.trim()
  await until('every server accepts the token', async () => {
    return (await statuses(NAMES, token)).join() === '200,200,200'
  })
  await cluster.netq('ts01', 'change', 'begin', requiredArgs['change-report']!.words)
  const name = 'ts02'
  for (const [question, { line }] of getRestRoutes()) {
    const { query = '', words = '' } = (question === 'outages' ? fixedRange : requiredArgs[question]) ?? {}
    const fixed = line.usage.replace(/ all\|.*/, '').replace(/ [[(<].*/, '')
    await until(`${name} returns the same result for ${question}`, async () => {
      // Ages keep changing, so retry until both queries run within the same second.
      const typed = await cluster.netq(name, ...`${fixed} ${words} json`.split(/ +/))
      const { status, body } = await get(name, question + query, token)
      // Neither InfluxDB nor netq-history runs here.
      const needsInflux = /^(interface-(stats|rates)|(resource|dom)-series)$/.test(question)
      if (requiresHistory({ question, args: {} }) || needsInflux) {
        const output = JSON.parse(typed.out)
        const { code, detail } = JSON.parse(body)
        return status === 503 && output.code === code && output.sentence === detail
      }
      if (status !== 200) throw new Error(body)
      if (isDeepStrictEqual(JSON.parse(body, maskCacheAge), JSON.parse(typed.out, maskCacheAge))) return true
      throw new Error(`${body}\n${typed.out}${typed.err}`)
    })
  }
})

it('the examples in docs/guides/rest-api.md work', async () => {
  const token = await createToken('ts01', 'docs')
  await until('ts01 accepts the token', async () => (await statuses(['ts01'], token))[0] === 200)
  const folder = mkdtempSync(join(tmpdir(), 'curl-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'token'), `${token}\n`)
  const page = readFileSync(join(import.meta.dirname, '../../../docs/guides/rest-api.md'), 'utf8')
  const blocks = [...page.matchAll(/^```\n(.*?)^```$/gms)].map(([, text = '']) => text)
  const script = blocks.filter((text) => /^(openssl|echo) /.test(text)).join('')
  expect(script.match(/^ts01 /gm)?.length).toBeGreaterThan(3)
  const localScript = `set -e\n${script}`.replaceAll('10.0.0.5', cluster.getServer('ts01').address)
  const output = execFileSync('bash', ['-c', localScript], { cwd: folder, encoding: 'utf8' })
  expect(output).toMatch(/^sha256 Fingerprint=/i)
  for (const key of ['agents', 'bgp', 'count', 'route', 'truncatedResult'])
    expect(output).toContain(`"${key}"`)
  // No InfluxDB runs here.
  expect(output).toContain('"code":"unavailable"')
})

it('a threshold rule is added on one replica, changed on the other, audited and readable through REST', async () => {
  const name = 'TCA_CPU_UTILIZATION_UPPER_1'
  const tca = (on: string, line: string) => cluster.netq(on, ...line.split(' '))
  const added = await tca('ts02', 'add tca event_id TCA_CPU_UTILIZATION_UPPER scope leaf* threshold 90')
  expect(added).toMatchObject({ status: 0, out: expect.stringContaining(name) })
  await until('ts03 has the rule', async () => (await tca('ts03', `show tca tca_id ${name}`)).status === 0)
  expect(await tca('ts03', `add tca tca_id ${name} recovery 70`)).toMatchObject({ status: 0 })
  const token = await createToken('ts02', 'thresholds')
  await until('REST has the change', async () => {
    const { body } = await get('ts02', `tca?tca_id=${name}`, token)
    expect(JSON.parse(body)).toMatchObject({
      tca: [{ scope: { hostname: 'leaf*' }, threshold: 90, recovery: 70 }],
    })
    return true
  })
  await until('the audit log has it', async () =>
    /netq add tca.*recovery.70/.test((await tca('ts02', 'show audit')).out),
  )
  expect(await tca('ts02', `del tca tca_id ${name}`)).toMatchObject({ status: 0 })
  expect(await cluster.netq('ts02', 'del', 'api-token', 'thresholds')).toMatchObject({ status: 0 })
})

it('a suppression created on one server is visible on all until it is deleted', async () => {
  const add = (...words: string[]) => cluster.netq('ts02', 'add', 'suppression', 'spare', 'check', ...words)
  expect(await add('nothing')).toMatchObject({
    status: 1,
    err: expect.stringContaining('Unknown check nothing'),
  })
  expect((await add('bgp', 'about', 'reason=/(/')).err).toMatch(/regular expression.* Nothing was changed/)
  expect((await add('interfaces', 'about', 'swp3*', 'for', '2h')).out).toMatch(
    /^Added suppression spare: check interfaces ignores these failures until .*Z\. Affected results include a warning\.\n$/,
  )
  for (const name of NAMES)
    await until(`${name} has it`, async () => {
      const { suppressions } = JSON.parse((await cluster.netq(name, 'show', 'suppression', 'json')).out)
      expect(suppressions).toMatchObject([
        { name: 'spare', check: 'interfaces', about: 'swp3*', hostname: null },
      ])
      return true
    })
  expect(await cluster.netq('ts03', 'del', 'suppression', 'spare')).toMatchObject({ status: 0 })
  expect(await cluster.netq('ts03', 'del', 'suppression', 'spare')).toMatchObject({ status: 1 })
})

it('an alert is acknowledged on any server, from the CLI or with a token that has the scope', async () => {
  const master = await cluster.master()
  const [replica, other] = cluster.servers.filter((server) => server !== master) as [LabServer, LabServer]
  const rows = [createAlert('7', Date.now()), createAlert('8', Date.now(), { state: 'pending' })]
  const args = rows.flatMap((alert) => ['cluster', 'cluster', `alert ${alert.id}`, JSON.stringify(alert)])
  await callAsAdmin(master, 'redis', 'FCALL', 'netq_observe', '0', ...args)
  const waitForOutput = (pattern: RegExp, ...words: string[]) =>
    until(`${other.name} shows ${pattern}`, async () => {
      expect((await cluster.netq(other.name, ...words)).out).toMatch(pattern)
      return true
    })
  const ack = (...words: string[]) => cluster.netq(replica.name, 'ack', 'alert', ...words)

  expect(await ack('7', 'comment', 'on', 'my', 'way')).toMatchObject({ status: 0, err: '' })
  await waitForOutput(/^State: +acknowledged\n.*^Comment: +on my way$/ms, 'show', 'alerts', '7')
  await waitForOutput(/netq ack alert id=7 comment="on my way"/, 'show', 'audit')
  expect(await ack('8')).toMatchObject({ status: 1, err: expect.stringContaining('Alert 8 is pending') })
  expect(await ack('9')).toMatchObject({ status: 1, err: expect.stringContaining('Alert 9 does not exist') })
  // No notifier runs here.
  expect((await cluster.netq(other.name, 'show', 'alerts')).err).toContain('NOT EVALUATED')

  const reader = await createToken(replica.name, 'reader')
  const token = (
    await cluster.netq(replica.name, 'add', 'api-token', 'bot', 'scope', 'acknowledge')
  ).out.trim()
  await until(
    'the replica has both tokens',
    async () => (await get(replica.name, 'agents', token)).status === 403,
  )
  const send = async (method: string, options: RequestOptions = {}, id = '7') => {
    const path = `/api/v1/alerts/${id}/acknowledgment`
    const { status, body } = await fetchRest(replica.address, path, { method, token, ...options })
    return { ...JSON.parse(body), status }
  }
  expect(await send('DELETE', { token: reader })).toMatchObject({ status: 403, code: 'insufficient-scope' })
  expect(await send('DELETE', { token: undefined })).toMatchObject({ status: 401 })
  expect(await send('GET')).toMatchObject({ status: 405 })
  for (const body of ['{', '{"user":"root"}', '{"comment":5}', JSON.stringify({ comment: 'x'.repeat(501) })])
    expect(await send('POST', { body })).toMatchObject({ status: 400 })
  expect(await send('POST', { body: ' '.repeat(9000) })).toMatchObject({ status: 413 })
  expect(await send('POST', {}, 'x')).toMatchObject({ status: 400, code: 'bad-alert-id' })
  expect(await send('POST', {}, '8')).toMatchObject({ status: 409, code: 'alert-pending' })
  expect(await send('POST', { body: '{"comment":"ticket 4711"}' })).toMatchObject({
    status: 200,
    state: 'acknowledged',
    acknowledgment: { user: 'token bot', comment: 'ticket 4711' },
  })
  await waitForOutput(/ by token bot$/m, 'show', 'alerts', '7')
  expect(await send('DELETE')).toEqual({ status: 200, id: '7', state: 'firing', acknowledgment: null })
  await waitForOutput(/^7 +ERROR +firing /m, 'show', 'alerts')
  await waitForOutput(/ bot .* succeeded +netq unack alert id=7/, 'show', 'audit')
  // cts-auth checks the token itself, whatever netqd claims.
  const forged = { token: reader, address: '127.0.0.1', do: 'ack', id: '7' }
  await expect(callDaemon(replica.paths.ctsAuthSocket, alertByTokenRoute.path, forged)).rejects.toThrow(
    'with the scope acknowledge',
  )
})
