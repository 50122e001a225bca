import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { afterAll, expect, it } from 'vitest'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { type SqlEngineMessage, serveSqlRequest } from '../../../../src/query/sql/engine.ts'
import { runSqlInSandbox } from '../../../../src/query/sql/engine-client.ts'
import { sqlFieldsByView, sqlViews } from '../../../../src/query/sql/views.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const session = (peerName: string, state: string) => ({
  vrf: 'default',
  peerName,
  peerHostname: 'spine01',
  asn: 65011,
  peerAsn: 65020,
  state,
  reason: state === 'failed' ? 'Interface down' : null,
})
const port = (name: string, state: string) => ({
  interface: name,
  state,
  mtu: 9216,
  members: ['a', 'b'],
  learning: true,
})

const reader = new FakeReader([agent('leaf01'), agent('leaf02')], {
  bgp: [stored('leaf01', session('swp51', 'established')), stored('leaf02', session('swp52', 'failed'))],
  link: [stored('leaf01', port('swp51', 'up')), stored('leaf02', port('swp52', 'down'))],
})

/** The link of leaf01 flaps ten times in the last hour, and its BGP session fails once. */
const history = new HistoryFixture(NOW - 5 * HOUR)
history.add(NOW - 4 * HOUR, 'leaf01', { link: port('swp51', 'up'), bgp: session('swp51', 'established') })
for (let n = 0; n < 20; n++)
  history.add(NOW - HOUR / 2 + 1000 * n, 'leaf01', { link: port('swp51', n % 2 === 0 ? 'down' : 'up') })
history.add(NOW - HOUR / 2 + 3500, 'leaf01', { bgp: session('swp51', 'failed') })
afterAll(() => history.close())

const runQuery = (sql: string, args: Readonly<Record<string, string | true>> = {}, hostname?: string) =>
  show(
    { question: 'query', args: { sql, ...args }, ...(hostname ? { hostname } : {}) },
    reader,
    NOW,
    history.history,
  )
const rows = async (...inputs: Parameters<typeof runQuery>) => {
  const [sql, args, hostname] = inputs
  return JSON.parse((await runQuery(sql, { ...args, json: true }, hostname)).body).query
}

/** Runs the engine in-process and returns its messages. A child process takes a second on a busy machine. */
function runEngine(sql: string, loaded: readonly string[] = []): object[] {
  const messages: object[] = []
  const lines = [JSON.stringify({ sql, views: sqlFieldsByView }), ...loaded, '']
  serveSqlRequest(
    () => lines.shift(),
    (line) => void messages.push(JSON.parse(line)),
  )
  return messages
}

it('queries across tables and renders text, JSON and CSV', async () => {
  const sql = `select b.hostname, peerName, l.state as link, b.reason from bgp b
    join link l on l.hostname = b.hostname and l.interface = b.peerName where b.state = 'failed'`
  expect((await runQuery(sql)).body).toBe(
    [
      'Matching query records:',
      'hostname    peerName    link    reason',
      '----------  ----------  ------  --------------',
      'leaf02      swp52       down    Interface down',
      '',
    ].join('\n'),
  )
  expect(await rows(sql)).toEqual([
    { hostname: 'leaf02', peerName: 'swp52', link: 'down', reason: 'Interface down' },
  ])
  expect((await runQuery('select hostname, members, mtu + 1 as more from link', { csv: true })).body).toBe(
    'hostname,members,more\nleaf01,"[""a"",""b""]",9217\nleaf02,"[""a"",""b""]",9217\n',
  )
  expect(await rows('select count(*) as n from link')).toEqual([{ n: 2 }])
  expect(await rows('select a.hostname, b.hostname from link a, link b limit 1')).toEqual([
    { hostname: 'leaf01', 'hostname:2': 'leaf01' },
  ])
  expect(await rows('select interface from link', {}, 'leaf02')).toEqual([{ interface: 'swp52' }])
  expect(await rows('select hostname, status from agents order by 1 desc')).toEqual([
    { hostname: 'leaf02', status: 'Fresh' },
    { hostname: 'leaf01', status: 'Fresh' },
  ])
})

it.each([
  'select count(*) from LINK',
  'select mtu, peerHostname from link join lldp using (hostname, interface)',
  'select mtu from link left join lldp using (interface) where peerHostname is not null',
  'select count(*) from link natural join lldp',
  'select interface from link full join lldp using (interface)',
  'select rowid, typeof(mtu), length(state) from link where vrf is not null',
  'with l as materialized (select * from link) select max(m.mtu) from l join l as m using (vrf)',
  'select state, rank() over (partition by vrf order by mtu) from link',
  'select mtu from link where interface in (select peerInterface from lldp union select peerName from bgp)',
  'select type from link where exists (select 1 from bgp where bgp.vrf = link.vrf)',
])('loading only the referenced fields gives the same result: %s', (sql) => {
  const rowsWith = (fields: readonly string[]) => [1, 2, 2].map((n) => fields.map(() => `v${n}`))
  const fullDatabase = new DatabaseSync(':memory:', { returnArrays: true })
  for (const { name, fields: typed } of sqlViews) {
    const fields = Object.keys(typed)
    fullDatabase.exec(`create table ${name} (${fields})`)
    const insert = fullDatabase.prepare(`insert into ${name} values (${fields.map(() => '?')})`)
    for (const row of rowsWith(fields)) insert.run(...row)
  }
  const { reads = {} }: SqlEngineMessage = runEngine(sql)[0]!
  const loaded = Object.entries(reads).map(([name, fields]) => JSON.stringify([name, rowsWith(fields)]))
  const expected = fullDatabase.prepare(sql).all()
  expect(expected).not.toEqual([])
  expect(runEngine(sql, loaded)[2]).toEqual({ rows: expected })
})

it('uses column types: quoted numbers compare as numbers, and JSON has lists and booleans', async () => {
  expect(await rows("select count(*) as n from link where mtu = '9216' and mtu > '999'")).toEqual([{ n: 2 }])
  const sql =
    "select members, learning, mtu, mtu / 2.5 as part, vni, lastChanged from link where state = 'up'"
  const { columns, query } = JSON.parse((await runQuery(sql, { json: true })).body)
  expect(columns.map(({ type }: { type: string }) => type).join(' ')).toBe(
    'list boolean integer real integer time',
  )
  expect(query).toMatchObject([{ members: ['a', 'b'], learning: true, mtu: 9216, vni: null }])
})

it('reports a column with mixed types as text', async () => {
  const sql = "select members from link where state = 'up' union all select 7"
  expect(JSON.parse((await runQuery(sql, { json: true })).body)).toMatchObject({
    columns: [{ name: 'members', type: 'text' }],
    query: [{ members: '["a","b"]' }, { members: 7 }],
  })
})

it('does not parse a hostile string as a list', async () => {
  const deep = `${'['.repeat(50_000)}${']'.repeat(50_000)}`
  const hostile = new FakeReader([agent('leaf01')], { link: [stored('leaf01', { members: deep })] })
  const request = { question: 'query', args: { sql: 'select members from link', json: true } } as const
  expect(JSON.parse((await show(request, hostile, NOW)).body).query).toEqual([{ members: deep }])
})

it('queries the change views and reports their time range', async () => {
  const flaps = `select hostname, interface, substr(lastChanged, 1, 13) as hour, count(*) as flaps
    from link_changes where stateBefore = 'up' and stateAfter = 'down' group by 1, 2, 3`
  expect(await rows(flaps)).toEqual([
    { hostname: 'leaf01', interface: 'swp51', hour: '2026-11-23T14', flaps: 10 },
  ])
  expect((await runQuery(flaps)).warnings.map(({ code }) => code)).toContain('changes-lately')
  const earlier = { around: true, 'text-time': '1h' } as const
  expect((await runQuery(flaps, earlier)).warnings.map(({ code }) => code)).not.toContain('changes-lately')
  const all = { between: true, 'text-time': '5h', 'text-endtime': 'now' } as const
  expect(await rows('select dbState, reasonAfter from bgp_changes order by lastChanged', all)).toEqual([
    { dbState: 'Add', reasonAfter: null },
    { dbState: 'Update', reasonAfter: 'Interface down' },
  ])
})

it('falls back to NetQL and reports the translation', async () => {
  const netql =
    'SELECT hostname, peer_name FROM BgpSession WHERE peer_name="swp5[12]" AND state!="Established"'
  expect(await rows(netql)).toEqual([{ hostname: 'leaf02', peerName: 'swp52' }])
  const { warnings } = await runQuery(`select ifname, 'ifname' from Link where oper_state="it's"`)
  const sql = "select interface, 'ifname' from link where lower(ifnull(state, '')) glob 'it''s'"
  expect(warnings).toEqual([{ code: 'read-as-netql', facts: { sql } }])
  // In SQL, a double-quoted name is a column.
  expect(await rows('select count(*) as n from link where state="state"')).toEqual([{ n: 2 }])
  await expect(runQuery('SELECT upd8_rx FROM BgpSession')).rejects.toThrow('no such column: upd8_rx')
})

it('writes CSV in which text stays text and numbers stay numbers', async () => {
  const sql = `select '=== uplink, do not touch ===' as "=a", -5 as n, null as z,
    'a' || char(10) || 'b' || char(27, 13) as lines`
  expect((await runQuery(sql, { csv: true })).body).toBe(
    `"'=a",n,z,lines\n"'=== uplink, do not touch ===",-5,,"a\nb??"\n`,
  )
})

it('writes raw CSV with the exact text', async () => {
  const sql = `select '-A INPUT' as "=a", '@x,y' as b, null as z`
  expect((await runQuery(sql, { csv: true, raw: true })).body).toBe(`=a,b,z\n-A INPUT,"@x,y",\n`)
})

it('warns about truncation in CSV output too', async () => {
  const { warnings } = await runQuery("select 1 union all select printf('%.*c', 34000000, 'x')", {
    csv: true,
  })
  expect(warnings).toEqual([{ code: 'query-cut', facts: { rows: 1 } }])
})

it('lists the tables and their fields', async () => {
  const { body } = await show({ question: 'query-tables', args: {} }, reader, NOW)
  expect(body).toMatch(/^bgp +hostname, vrf, peerName +BGP sessions/m)
  const fields = await show({ question: 'query-fields', args: { table: 'link_changes' } }, reader, NOW)
  expect(fields.body).toMatch(/^interface +text +yes$/m)
  expect(fields.body).toMatch(/^mtuBefore +integer +no$/m)
  const none = show({ question: 'query-fields', args: { table: 'lnk' } }, reader, NOW)
  await expect(none).rejects.toThrow('Unknown table lnk. To list the tables: netq query show tables')
})

it('every table can be queried, with all field names unquoted', async () => {
  for (const [name, fields] of sqlViews.map((view) => [view.name, Object.keys(view.fields)] as const))
    expect(runEngine(`select ${fields.join(', ')} from ${name}`)).toMatchObject([
      { reads: { [name]: fields } },
      { columns: fields },
      { rows: [] },
      { isCut: false },
    ])
})

it('runs the example queries in docs/guides/sql.md', async () => {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/guides/sql.md'), 'utf8')
  const inputs = [...page.matchAll(/netq query "([^"]+)"/g)].map(([, sql = '']) => rows(sql))
  const [, failed, flaps, before] = await Promise.all(inputs)
  expect(failed).toEqual([{ hostname: 'leaf02', peerName: 'swp52', link: 'down', reason: 'Interface down' }])
  expect(flaps).toMatchObject([{ interface: 'swp51', flaps: 10 }])
  // The session failed 3.5 s after the first link-down.
  expect(before).toHaveLength(4)
})

const INVALID_QUERIES = [
  ['selec hostname from bgp', 'Invalid query: near "selec": syntax error'],
  ['select nope from bgp', 'no such column: nope. To list the tables, run netq query show tables'],
  ['select * from bpg', 'no such table: bpg. To list the tables, run netq query show tables'],
  [
    'select hostname from bgp where state = "failed"',
    'no such column: "failed" - should this be a string literal in single-quotes?',
  ],
  ['select 1; select 2', 'only one statement is allowed'],
  ['select 1 from ', 'incomplete input'],
] as const
it.each(INVALID_QUERIES)('reports the error in %s: %s', (sql, expected) => {
  const [{ problem }] = runEngine(sql) as [{ problem: string }]
  expect(apiErrors.format(apiErrors.create('bad-query', { problem }))).toContain(expected)
})

const FORBIDDEN = [
  "attach database '/etc/passwd' as other",
  "vacuum into '/tmp/copy.db'",
  'pragma table_list',
  "select * from pragma_table_info('bgp')",
  'create temp table mine (a)',
  'create table mine (a)',
  'insert into bgp (hostname) values (1)',
  'delete from bgp',
  'drop table bgp',
  'begin immediate',
  'create virtual table mine using fts5(a)',
]
it.each(FORBIDDEN)('forbids %s', (sql) => {
  expect(runEngine(sql).at(-1)).toEqual({
    problem: expect.stringMatching(/^(not authorized|authorization denied)/),
    lacks: 'rights',
  })
})

it('rejects writes and invalid SQL with an API error', async () => {
  await expect(runQuery('delete from bgp')).rejects.toThrow('Only SELECT is allowed')
  await expect(runQuery('select nope from bgp')).rejects.toThrow('Invalid query: no such column: nope')
})

it.each([
  "select load_extension('/tmp/x.so')",
  "select readfile('/etc/passwd')",
  "select writefile('/tmp/x', 'y')",
  "select edit('x')",
])('does not provide the function in %s', (sql) => {
  expect(runEngine(sql).at(-1)).toEqual({
    problem: expect.stringMatching(/^(no such function|not authorized)/),
  })
})

const endless = 'with recursive n(i) as (select 1 union all select i + 1 from n)'
it.each([
  [`${endless} select count(*) from n`, '1 s'],
  [`${endless} select * from n order by i`, '/'],
  ["select length(replace(hex(zeroblob(30000000)), '0', 'xxxxxxxxxxxxxxxxxxxxxxxxx'))", '/'],
  [`${endless} select length(group_concat(zeroblob(1000000))) from n`, '/'],
  ['select count(*) from link a, link b, link c, link d, link e, link f', 'no limit'],
])('aborts %s at its resource limit', async (sql, limit) => {
  const load = async (_: unknown, send: (view: string, rows: unknown[][]) => Promise<void>) => {
    if (limit === 'no limit')
      await send(
        'link',
        Array.from({ length: 500 }, () => [1]),
      )
  }
  const query = { sql, views: { link: { hostname: 'text' } } } as const
  const pending = runSqlInSandbox(query, load, { seconds: 1, memory: 100 })
  await expect(pending).rejects.toThrow(ApiError)
  if (limit === '1 s') await expect(pending).rejects.toThrow('limit of 1 s')
})

it('truncates an oversized result and flags it', async () => {
  const sql = `${endless} select printf('%100000d', i) as text from n`
  const { rows, isTruncated } = await runSqlInSandbox({ sql, views: {} }, async () => {})
  expect(isTruncated).toBe(true)
  expect(rows.length).toBeGreaterThan(300)
})

it('reports the time limit when the engine is killed in the middle of a result line', async () => {
  // Blocking this thread past the limit leaves the engine stuck on a full pipe.
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500)
  const query = { sql: 'select hex(zeroblob(5000000))', views: {} }
  const pending = runSqlInSandbox(query, async () => void setImmediate(block), { seconds: 1, memory: 512 })
  await expect(pending).rejects.toMatchObject({ reason: { code: 'takes-long', facts: { limit: '1 s' } } })
})

it('names the devices that do not provide a table of the query', async () => {
  const store = new FakeReader([agent('leaf01'), agent('core', {}, { notProvided: ['bgp', 'ospf'] })], {})
  const { warnings } = await show({ question: 'query', args: { sql: 'select * from bgp' } }, store, NOW)
  expect(warnings).toEqual([
    { code: 'not-provided', facts: { hosts: [{ hostname: 'core', tables: ['bgp'] }], more: 0 } },
  ])
})
