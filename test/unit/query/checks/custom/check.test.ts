import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import type { ConfigError } from '../../../../../src/base/config/config-error.ts'
import { CustomCheckLoader } from '../../../../../src/query/checks/custom/loader.ts'
import type { Row } from '../../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../../support/query/history-fixture.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'checks-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
})
const write = (name: string, text: string) => writeFileSync(join(directory, name), text)

const link = (hostname: string, name: string, overrides: Row = {}) =>
  stored(hostname, { interface: name, state: 'up', mtu: 9216, ...overrides })

/** Runs the custom checks in the test directory. */
async function check(rows: ReturnType<typeof link>[], silent: readonly string[] = []) {
  const hosts = [...new Set(rows.map(({ hostname }) => hostname))].map((name) =>
    agent(name, { labels: { role: name.slice(0, -2) }, ...(silent.includes(name) && { seen: NOW - HOUR }) }),
  )
  const loadChecks = () => new CustomCheckLoader(directory).load()
  const request = { question: 'check-own', args: { json: true } } as const
  const reader = new FakeReader(hosts, { link: rows })
  const { body, exit, warnings } = await show(request, reader, NOW, undefined, [], undefined, {
    customChecks: loadChecks,
  })
  return { ...JSON.parse(body), exit, codes: warnings.map(({ code }) => code) }
}

const uplinks = `table: link
hosts: leaf*
where: {interface: 'swp5[12]'}
must: {state: up, mtu: '>= 9000'}
at_least: 2
message: an uplink is down, missing or too small
`

it('evaluates the conditions of a file and reports its message', async () => {
  write('uplinks.yml', uplinks)
  const rows = [link('leaf01', 'swp51'), link('leaf01', 'swp52'), link('spine01', 'swp51', { state: 'down' })]
  expect(await check(rows)).toMatchObject({
    exit: 0,
    verdict: 'passed',
    tests: [{ name: 'uplinks', judged: 2 }],
  })

  const small = [link('leaf01', 'swp51', { mtu: 1500 }), link('leaf01', 'swp52'), link('leaf02', 'swp52')]
  const { exit, failedNodes } = await check(small)
  expect(exit).toBe(1)
  expect(failedNodes).toMatchObject([
    { hostname: 'leaf01', what: 'swp51', reason: 'an uplink is down, missing or too small (mtu: 1500)' },
    { hostname: 'leaf02', what: null, reason: 'an uplink is down, missing or too small (1 of 2)' },
  ])
})

it.each([
  ['role=leaf', 'passed'],
  ['role!=leaf', 'failed'],
  ['role=*+leaf*', 'passed'],
  ['[leaf01, role=leef]', 'unknown'],
])('hosts: %s selects by labels, and is %s', async (hosts, verdict) => {
  write('up.yml', `table: link\nhosts: ${hosts}\nmust: {state: up}\nmessage: down\n`)
  const rows = [link('leaf01', 'swp1'), link('spine01', 'swp1', { state: 'down' })]
  expect(await check(rows)).toMatchObject({ verdict })
})

it.each<[string, passes: Row[string], fails: Row[string]]>([
  ["mtu: '!= 1500'", 9216, 1500],
  ["mtu: '!=1500'", 9216, 1500],
  ["mtu: '! 1500'", 9216, 1500],
  ['mtu: <> 1500', 9216, 1500],
  ['mtu: == 1500', 1500, 9216],
  ["mtu: '> 1500'", 9216, 1500],
  ["mtu: '>5'", 6, 5],
  ["mtu: '>= 9000'", 9000, 1500],
  ['mtu: ≥ 9000', 9000, 1500],
  ['mtu: 9216.0', 9216, 1500],
  ["state: '!down'", 'up', 'down'],
  ['state: not "down"', 'up', 'down'],
  ['state: up, testing', 'testing', 'down'],
  ["state: '*ing'", 'testing', 'down'],
  ["state: '[ut]*'", 'up', 'down'],
  ['master: true', 'true', 'yes'],
  ['mtu: 1500, 9216', 1500, 9000],
  ['master: 010', '010', '10'],
  ['master: 1.10', '1.10', '1.1'],
  ['master: == a ==', '== a ==', 'a'],
  ['master: to spine01, port 1', 'to spine01, port 1', 'port 1'],
  ['learning: false', false, true],
  ["learning: 'On'", true, false],
])('reads the condition %s', async (condition, passes, fails) => {
  const column = condition.split(':')[0]!
  const rows = [link('leaf01', 'br7', { [column]: passes }), link('leaf02', 'br7', { [column]: fails })]
  for (const must of [`\n  ${condition}`, ...(condition.includes(', ') ? [] : [` {${condition}}`])]) {
    write('one.yml', `table: link\nmust:${must}\nmessage: it is wrong\n`)
    expect(await check(rows)).toMatchObject({ failedNodes: [{ hostname: 'leaf02' }], unknownNodes: [] })
  }
})

it.each(['leaf01, leaf02', '[leaf01, leaf02]', 'leaf01 leaf02', "'*f0[1,2]'"])(
  'reads the hosts %s',
  async (hosts) => {
    write('ONE.YML', `table: link\nhosts: ${hosts}\nat_least: '2'\nmessage: 'link #2: missing' #4711\n`)
    const { failedNodes } = await check(['leaf01', 'leaf02', 'spine01'].map((host) => link(host, 'swp1')))
    const reason = 'link #2: missing (1 of 2)'
    expect(failedNodes).toMatchObject(['leaf01', 'leaf02'].map((hostname) => ({ hostname, reason })))
  },
)

it.each([
  ['must: {state: =~ up}', 'write a glob'],
  ['must: {mtu: not > 1500}', 'write the opposite comparison'],
  ["must: {mtu: '>= 1500, < 9000'}", 'has a comma and an operator'],
  ["must: {state: '!= down, testing'}", 'has a comma and an operator'],
  ["must: {mtu: '!= 9k'}", 'needs a number'],
  ["must: {mtu: '9,216'}", 'could be one number or several: write 9216 or'],
  ["hosts: '!leaf01'", 'without negation'],
  ['hosts: !leaf01', 'single quotes'],
  ['hosts: “leaf*”', 'straight quotes'],
  ['hosts: leaf01, “leaf02”', 'must be hostnames'],
  ['must: {state: not “down”}', 'straight quotes'],
  ['must: {state: "up\u200b"}', 'invisible character'],
])('rejects %s', async (line, error) => {
  write('one.yml', `table: link\n${line}\nat_least: 1\nmessage: it is wrong\n`)
  await expect(new CustomCheckLoader(directory).load()).rejects.toThrow(new RegExp(`line 2: .*${error}`))
})

it.each(['!= 1500', '! 1500', '> 1500', '>5', '>= 9000', '*00', '[19]*', '“≥ 9000”'])(
  'refuses the unquoted condition %s',
  async (condition) => {
    for (const must of [`\n  mtu: ${condition}`, `\n  {mtu: ${condition}}`]) {
      write('one.yml', `table: link\nmust:${must}\nmessage: it is wrong\n`)
      await expect(new CustomCheckLoader(directory).load()).rejects.toThrow(/one\.yml, line 3: .*quote/)
    }
  },
)

it.each([
  ['table: link\nat_least: 1\nmessage: fan #2 failed', /line 3: # starts a comment/],
  [
    'message: down\nquery: select hostname from link where state = ‘down’',
    /line 2: `query` has a curly quote/,
  ],
])('refuses %j', async (text, error) => {
  write('one.yml', text)
  await expect(new CustomCheckLoader(directory).load()).rejects.toThrow(error)
})

it.each<[string, string, Row, 'passed' | 'failed' | 'unknown']>([
  ['one of several words', 'state: [up, testing]', { state: 'testing' }, 'passed'],
  ['a negated word', 'state: not down', { state: 'down' }, 'failed'],
  ['a number', 'mtu: 9216', { mtu: 9216 }, 'passed'],
  ['a boundary value', "mtu: '< 9216'", { mtu: 9216 }, 'failed'],
  ['one of a list', "vlans: '10'", { vlans: ['10', '20'] }, 'passed'],
  ['none of a list', "vlans: 'not 10'", { vlans: ['10', '20'] }, 'failed'],
  ['a missing value', 'state: up', { state: null }, 'unknown'],
  ['a missing number', "mtu: '> 1'", { mtu: null }, 'unknown'],
])('evaluates a condition on %s', async (_, must, row, verdict) => {
  write('one.yml', `table: link\nmust: {${must}}\nmessage: it is wrong\n`)
  expect((await check([link('leaf01', 'swp1', row)])).verdict).toBe(verdict)
})

it('reports all errors of all files at once, with line numbers', async () => {
  write('a.yml', 'table: interfaces\nmust: {state: up}\nmessage: down\n')
  write('b.yml', "table: link\nwhere: {speed: 10}\nmust:\n  mtu: '> much'\n  color: red\nwhen: now\n")
  write('c.yml', 'table: link\nmessage: nothing\n')
  const errors = await new CustomCheckLoader(directory).load().catch((error: ConfigError) => error.lines)
  expect((errors as string[]).map((item) => item.replace(`${directory}/`, '')).sort()).toEqual([
    expect.stringMatching(/^a\.yml, line 1: unknown table `interfaces`; available tables: link, /),
    expect.stringMatching(/^b\.yml, line 1: `message` must describe the failure /),
    expect.stringMatching(/^b\.yml, line 2: link has no column `speed`; available columns: /),
    'b.yml, line 4: the condition `> much` needs a number after the comparison operator',
    expect.stringMatching(/^b\.yml, line 5: link has no column `color`; available columns: /),
    expect.stringMatching(/^b\.yml, line 6: unknown key `when` \(valid keys: table, /),
    'c.yml, line 1: the check needs `must` or `at_least`; without either it can never fail',
  ])
})

it('reloads a changed file even if its mtime is unchanged', async () => {
  const checks = new CustomCheckLoader(directory)
  expect(await checks.load()).toEqual([])
  write('uplinks.yml', uplinks)
  utimesSync(join(directory, 'uplinks.yml'), 0, 0)
  expect(await checks.load()).toMatchObject([{ name: 'uplinks', atLeast: 2 }])
  write('uplinks.yml', uplinks.replace('at_least: 2', 'at_least: 4'))
  utimesSync(join(directory, 'uplinks.yml'), 0, 0)
  expect(await checks.load()).toMatchObject([{ atLeast: 4 }])
})

it('warns if no custom check is defined', async () => {
  expect(await check([link('leaf01', 'swp1')])).toMatchObject({ exit: 2, codes: ['no-own-checks'] })
})

const writeQuery = (sql: string) => write('sql.yml', `query: ${sql}\nmessage: it is wrong\n`)

it('reports each row of a query as a failure of its host, and ignores stale rows', async () => {
  writeQuery('select hostname, interface, mtu from link where mtu < (select max(mtu) from link)')
  const right = link('leaf01', 'swp1')
  const small = link('leaf02', 'swp2', { mtu: 1500 })
  expect(await check([right])).toMatchObject({ exit: 0, tests: [{ name: 'sql', judged: 1 }] })
  expect(await check([right, small])).toMatchObject({
    exit: 1,
    failedNodes: [{ hostname: 'leaf02', what: 'swp2 1500', reason: 'it is wrong' }],
  })
  expect(await check([right, small], ['leaf02'])).toMatchObject({ exit: 2, failedNodes: [] })
  expect(await check([right, small], ['leaf01'])).toMatchObject({ exit: 2, failedNodes: [] })

  writeQuery('select hostname, count(*) from link where mtu < 9000 group by 1')
  expect(await check([right, small], ['leaf01'])).toMatchObject({
    failedNodes: [{ hostname: 'leaf02' }],
    unknownNodes: [{ hostname: 'leaf01' }],
  })
})

it.each([
  ["select 'nobody' as hostname", 'query returned host nobody, which has no agent'],
  ['select hostname from link where json(state)', 'malformed JSON'],
  ['select hostname from link_changes', 'has no history'],
])('reports %s as unknown', async (sql, message) => {
  writeQuery(sql)
  const { exit, unknownNodes } = await check([link('leaf01', 'swp1')])
  expect([exit, unknownNodes[0].reason]).toEqual([2, expect.stringContaining(message)])
})

it('a query with too large a result is cut short', async () => {
  writeQuery('select hostname, hex(zeroblob(300000)) from link')
  const rows = Array.from({ length: 60 }, (_, i) => link('leaf01', `swp${i}`))
  expect(await check(rows)).toMatchObject({ exit: 2, codes: ['cut-short'] })
})

it('a query over the changes of the last hour passes only if that history is complete', async () => {
  writeQuery("select hostname, interface from link_changes where stateAfter = 'down'")
  const history = new HistoryFixture(NOW - 3 * HOUR)
  onTestFinished(() => history.close())
  history.add(NOW - 3 * HOUR, 'leaf01', { link: link('leaf01', 'swp1').row })
  history.add(NOW - HOUR / 2, 'leaf01', { link: link('leaf01', 'swp1', { state: 'down' }).row })
  const loadChecks = () => new CustomCheckLoader(directory).load()
  const request = (at: number, args = {}) =>
    show(
      { question: 'check-own', args },
      history.history.openAt(at, NOW),
      at,
      history.history,
      [],
      undefined,
      {
        customChecks: loadChecks,
      },
    )
  expect((await request(NOW - 2.5 * HOUR)).exit).toBe(2)
  expect((await request(NOW - HOUR)).exit).toBe(0)
  expect((await request(NOW, { against: true, 'text-endtime': '1h' })).body).toMatch(/^new .*leaf01 +swp1/m)
  expect((await request(NOW, { explain: true })).body).toContain('The failure start time is unknown')

  history.file.metadata.setCheckpoint({ ...history.file.metadata.readCheckpoint()!, until: NOW - HOUR / 4 })
  const query = { question: 'query', args: { sql: 'select count(*) from link_changes' } }
  expect((await history.query(query)).warnings.map(({ code }) => code)).toContain('stale')
})

it.each([
  ['select interface from link', 'the query must select a `hostname` column that names the failing host'],
  ['select hostname from interface_stats', 'invalid query: no such table: interface_stats'],
  ["attach '/tmp/x' as x", 'invalid query: not authorized'],
])('rejects a file with %s', async (sql, message) => {
  writeQuery(sql)
  const errors = await new CustomCheckLoader(directory).load().catch((error: ConfigError) => error.lines)
  expect(errors).toEqual([`${directory}/sql.yml, line 1: ${message}`])
})
