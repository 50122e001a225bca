import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { afterAll, expect, it } from 'vitest'
import { ApiError, apiErrors } from '../../../../src/model/messages/errors.ts'
import { type SqlEngineMessage, serveSqlRequest } from '../../../../src/query/sql/engine.ts'
import { runSqlInSandbox } from '../../../../src/query/sql/engine-client.ts'
import { sqlFieldsByView, sqlViews } from '../../../../src/query/sql/views.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const session = (peerName: string, state: string) => ({
  ...{ vrf: 'default', peerName, peerHostname: 'spine01', asn: 65011, peerAsn: 65020, state },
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

/** The link of leaf01 goes down and up ten times in the last hour, and its session with it, once. */
const past = new HistoryFixture(NOW - 5 * HOUR)
past.add(NOW - 4 * HOUR, 'leaf01', { link: port('swp51', 'up'), bgp: session('swp51', 'established') })
for (let n = 0; n < 20; n++)
  past.add(NOW - HOUR / 2 + 1000 * n, 'leaf01', { link: port('swp51', n % 2 === 0 ? 'down' : 'up') })
past.add(NOW - HOUR / 2 + 3500, 'leaf01', { bgp: session('swp51', 'failed') })
afterAll(() => past.close())

const ask = (sql: string, args: Readonly<Record<string, string | true>> = {}, hostname?: string) =>
  show(
    { question: 'query', args: { sql, ...args }, ...(hostname ? { hostname } : {}) },
    reader,
    NOW,
    past.history,
  )
const rows = async (...asked: Parameters<typeof ask>) => {
  const [sql, args, hostname] = asked
  return JSON.parse((await ask(sql, { ...args, json: true }, hostname)).body).query
}

/** What the engine says, in this process: its own takes a second on a busy machine. */
function said(sql: string, loaded: readonly string[] = []): object[] {
  const told: object[] = []
  const lines = [JSON.stringify({ sql, views: sqlFieldsByView }), ...loaded, '']
  serveSqlRequest(
    () => lines.shift(),
    (line) => void told.push(JSON.parse(line)),
  )
  return told
}

it('answers from the rows of all tables, as text, JSON and CSV', async () => {
  const sql = `select b.hostname, peerName, l.state as link, b.reason from bgp b
    join link l on l.hostname = b.hostname and l.interface = b.peerName where b.state = 'failed'`
  expect((await ask(sql)).body).toBe(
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
  expect((await ask('select hostname, members, mtu + 1 as more from link', { csv: true })).body).toBe(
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
])('is the same from the fields that are loaded as from all: %s', (sql) => {
  const rowsWith = (fields: readonly string[]) => [1, 2, 2].map((n) => fields.map(() => `v${n}`))
  const whole = new DatabaseSync(':memory:', { returnArrays: true })
  for (const { name, fields: typed } of sqlViews) {
    const fields = Object.keys(typed)
    whole.exec(`create table ${name} (${fields})`)
    const insert = whole.prepare(`insert into ${name} values (${fields.map(() => '?')})`)
    for (const row of rowsWith(fields)) insert.run(...row)
  }
  const { reads = {} }: SqlEngineMessage = said(sql)[0]!
  const loaded = Object.entries(reads).map(([name, fields]) => JSON.stringify([name, rowsWith(fields)]))
  const expected = whole.prepare(sql).all()
  expect(expected).not.toEqual([])
  expect(said(sql, loaded)[2]).toEqual({ rows: expected })
})

it('knows the types of the tables: a number may be typed in quotes, and JSON has lists and truth', async () => {
  expect(await rows("select count(*) as n from link where mtu = '9216' and mtu > '999'")).toEqual([{ n: 2 }])
  const sql =
    "select members, learning, mtu, mtu / 2.5 as part, vni, lastChanged from link where state = 'up'"
  const { columns, query } = JSON.parse((await ask(sql, { json: true })).body)
  expect(columns.map(({ type }: { type: string }) => type).join(' ')).toBe(
    'list boolean integer real integer time',
  )
  expect(query).toMatchObject([{ members: ['a', 'b'], learning: true, mtu: 9216, vni: null }])
})

it('calls a column a text that has values of several types', async () => {
  const sql = "select members from link where state = 'up' union all select 7"
  expect(JSON.parse((await ask(sql, { json: true })).body)).toMatchObject({
    columns: [{ name: 'members', type: 'text' }],
    query: [{ members: '["a","b"]' }, { members: 7 }],
  })
})

it('takes no text for a list that is none of texts: any host can send one', async () => {
  const deep = `${'['.repeat(50_000)}${']'.repeat(50_000)}`
  const hostile = new FakeReader([agent('leaf01')], { link: [stored('leaf01', { members: deep })] })
  const request = { question: 'query', args: { sql: 'select members from link', json: true } } as const
  expect(JSON.parse((await show(request, hostile, NOW)).body).query).toEqual([{ members: deep }])
})

it('answers from what changed, and says of which time', async () => {
  const flaps = `select hostname, interface, substr(lastChanged, 1, 13) as hour, count(*) as flaps
    from link_changes where stateBefore = 'up' and stateAfter = 'down' group by 1, 2, 3`
  expect(await rows(flaps)).toEqual([
    { hostname: 'leaf01', interface: 'swp51', hour: '2026-11-23T14', flaps: 10 },
  ])
  expect((await ask(flaps)).warnings.map(({ code }) => code)).toContain('changes-lately')
  const earlier = { around: true, 'text-time': '1h' } as const
  expect((await ask(flaps, earlier)).warnings.map(({ code }) => code)).not.toContain('changes-lately')
  const all = { between: true, 'text-time': '5h', 'text-endtime': 'now' } as const
  expect(await rows('select dbState, reasonAfter from bgp_changes order by lastChanged', all)).toEqual([
    { dbState: 'Add', reasonAfter: null },
    { dbState: 'Update', reasonAfter: 'Interface down' },
  ])
})

it('reads what is no SQL as NetQL, and says how', async () => {
  const netql =
    'SELECT hostname, peer_name FROM BgpSession WHERE peer_name="swp5[12]" AND state!="Established"'
  expect(await rows(netql)).toEqual([{ hostname: 'leaf02', peerName: 'swp52' }])
  const { warnings } = await ask(`select ifname, 'ifname' from Link where oper_state="it's"`)
  const sql = "select interface, 'ifname' from link where lower(ifnull(state, '')) glob 'it''s'"
  expect(warnings).toEqual([{ code: 'read-as-netql', facts: { sql } }])
  // In SQL that is a field.
  expect(await rows('select count(*) as n from link where state="state"')).toEqual([{ n: 2 }])
  await expect(ask('SELECT upd8_rx FROM BgpSession')).rejects.toThrow('no such column: upd8_rx')
})

it('says in a text and beside CSV, too, that an answer is cut', async () => {
  const { warnings } = await ask("select 1 union all select printf('%.*c', 34000000, 'x')", { csv: true })
  expect(warnings).toEqual([{ code: 'query-cut', facts: { rows: 1 } }])
})

it('names what there is to ask of', async () => {
  const { body } = await show({ question: 'query-tables', args: {} }, reader, NOW)
  expect(body).toMatch(/^bgp +hostname, vrf, peerName +BGP sessions/m)
  const fields = await show({ question: 'query-fields', args: { table: 'link_changes' } }, reader, NOW)
  expect(fields.body).toMatch(/^interface +text +yes$/m)
  expect(fields.body).toMatch(/^mtuBefore +integer +no$/m)
  const none = show({ question: 'query-fields', args: { table: 'lnk' } }, reader, NOW)
  await expect(none).rejects.toThrow('There is no table lnk. To see them: netq query show tables')
})

it('every field can be named without quotes, and each table answers', async () => {
  for (const [name, fields] of sqlViews.map((view) => [view.name, Object.keys(view.fields)] as const))
    expect(said(`select ${fields.join(', ')} from ${name}`)).toMatchObject([
      { reads: { [name]: fields } },
      { columns: fields },
      { rows: [] },
      { isCut: false },
    ])
})

it('answers what operations.md asks', async () => {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/operations.md'), 'utf8')
  const asked = [...page.matchAll(/netq query "([^"]+)"/g)].map(([, sql = '']) => rows(sql))
  const [failed, flaps, before] = await Promise.all(asked)
  expect(failed).toEqual([{ hostname: 'leaf02', peerName: 'swp52', link: 'down', reason: 'Interface down' }])
  expect(flaps).toMatchObject([{ interface: 'swp51', flaps: 10 }])
  // It failed 3.5 s after the link went down first.
  expect(before).toHaveLength(4)
})

const WRONG = [
  ['selec hostname from bgp', 'The query is not understood: near "selec": syntax error'],
  ['select nope from bgp', 'no such column: nope. To see what there is: netq query show tables'],
  ['select * from bpg', 'no such table: bpg. To see what there is: netq query show tables'],
  [
    'select hostname from bgp where state = "failed"',
    'no such column: "failed" - should this be a string literal in single-quotes?',
  ],
  ['select 1; select 2', 'more than one statement'],
  ['select 1 from ', 'incomplete input'],
] as const
it.each(WRONG)('%s: %s', (sql, why) => {
  const [{ problem }] = said(sql) as [{ problem: string }]
  expect(apiErrors.format(apiErrors.create('bad-query', { problem }))).toContain(why)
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
it.each(FORBIDDEN)('%s: is not allowed', (sql) => {
  expect(said(sql).at(-1)).toEqual({
    problem: expect.stringMatching(/^(not authorized|authorization denied)/),
    lacks: 'rights',
  })
})

it('what is no query is refused, and changes nothing', async () => {
  await expect(ask('delete from bgp')).rejects.toThrow('Only SELECT is allowed')
  await expect(ask('select nope from bgp')).rejects.toThrow(
    'The query is not understood: no such column: nope',
  )
})

it.each([
  "select load_extension('/tmp/x.so')",
  "select readfile('/etc/passwd')",
  "select writefile('/tmp/x', 'y')",
  "select edit('x')",
])('%s: there is none', (sql) => {
  expect(said(sql).at(-1)).toEqual({ problem: expect.stringMatching(/^(no such function|not authorized)/) })
})

const endless = 'with recursive n(i) as (select 1 union all select i + 1 from n)'
it.each([
  [`${endless} select count(*) from n`, '1 s'],
  [`${endless} select * from n order by i`, '/'],
  ["select length(replace(hex(zeroblob(30000000)), '0', 'xxxxxxxxxxxxxxxxxxxxxxxxx'))", '/'],
  [`${endless} select length(group_concat(zeroblob(1000000))) from n`, '/'],
  ['select count(*) from link a, link b, link c, link d, link e, link f', 'no limit'],
])('%s: is given up, and nothing is left of it', async (sql, limit) => {
  const put = async (_: unknown, send: (view: string, rows: unknown[][]) => Promise<void>) => {
    if (limit === 'no limit')
      await send(
        'link',
        Array.from({ length: 500 }, () => [1]),
      )
  }
  const query = { sql, views: { link: { hostname: 'text' } } } as const
  const answered = runSqlInSandbox(query, put, { seconds: 1, memory: 100 })
  await expect(answered).rejects.toThrow(ApiError)
  if (limit === '1 s') await expect(answered).rejects.toThrow('more than 1 s')
})

it('cuts an answer that is too long, and says so', async () => {
  const sql = `${endless} select printf('%100000d', i) as text from n`
  const { rows, isTruncated } = await runSqlInSandbox({ sql, views: {} }, async () => {})
  expect(isTruncated).toBe(true)
  expect(rows.length).toBeGreaterThan(300)
})
