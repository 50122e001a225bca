import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import type { ConfigError } from '../../../../src/config/yml-file.ts'
import { CustomCheckLoader } from '../../../../src/query/checks/custom/loader.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'checks-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
})
const write = (name: string, text: string) => writeFileSync(join(folder, name), text)

const link = (hostname: string, name: string, more: Row = {}) =>
  stored(hostname, { interface: name, state: 'up', mtu: 9216, ...more })

/** What `netq check own` says, by the files in the folder. */
async function check(rows: ReturnType<typeof link>[], silent: readonly string[] = []) {
  const hosts = [...new Set(rows.map(({ hostname }) => hostname))].map((name) =>
    agent(name, silent.includes(name) ? { seen: NOW - HOUR } : {}),
  )
  const ownChecks = () => new CustomCheckLoader(folder).checks()
  const asked = { question: 'check-own', args: { json: true } } as const
  const reader = new FakeReader(hosts, { link: rows })
  const { body, exit, warnings } = await show(asked, reader, NOW, undefined, [], undefined, {
    customChecks: ownChecks,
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

it('a file says what must hold, and how a failure is told', async () => {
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

it.each<[string, string, Row, 'passed' | 'failed' | 'unknown']>([
  ['one of several words', 'state: [up, testing]', { state: 'testing' }, 'passed'],
  ['a word that may not be', 'state: not down', { state: 'down' }, 'failed'],
  ['a number', 'mtu: 9216', { mtu: 9216 }, 'passed'],
  ['a range at its end', "mtu: '< 9216'", { mtu: 9216 }, 'failed'],
  ['one of a list', "vlans: '10'", { vlans: ['10', '20'] }, 'passed'],
  ['none of a list', "vlans: 'not 10'", { vlans: ['10', '20'] }, 'failed'],
  ['what is not known', 'state: up', { state: null }, 'unknown'],
  ['a number that is none', "mtu: '> 1'", { mtu: null }, 'unknown'],
])('a condition takes %s', async (_, must, row, verdict) => {
  write('one.yml', `table: link\nmust: {${must}}\nmessage: it is wrong\n`)
  expect((await check([link('leaf01', 'swp1', row)])).verdict).toBe(verdict)
})

it('all that is wrong in all files is said at once, with its line', async () => {
  write('a.yml', 'table: interfaces\nmust: {state: up}\nmessage: down\n')
  write('b.yml', "table: link\nwhere: {speed: 10}\nmust:\n  mtu: '> much'\n  color: red\nwhen: now\n")
  write('c.yml', 'table: link\nmessage: nothing\n')
  const mistakes = await new CustomCheckLoader(folder).checks().catch((error: ConfigError) => error.lines)
  expect((mistakes as string[]).map((one) => one.replace(`${folder}/`, '')).sort()).toEqual([
    expect.stringMatching(/^a\.yml, line 1: there is no table `interfaces`; there are: link, /),
    expect.stringMatching(/^b\.yml, line 1: `message` must say what is wrong /),
    expect.stringMatching(/^b\.yml, line 2: link has no column `speed`; it has: /),
    'b.yml, line 4: the condition `> much` compares with no number',
    expect.stringMatching(/^b\.yml, line 5: link has no column `color`; it has: /),
    expect.stringMatching(/^b\.yml, line 6: the key `when` is not known \(known: table, /),
    'c.yml, line 1: it has neither `must` nor `at_least`, and could not fail',
  ])
})

it('a file that was changed is read again, though it has the time that it had', async () => {
  const checks = new CustomCheckLoader(folder)
  expect(await checks.checks()).toEqual([])
  write('uplinks.yml', uplinks)
  utimesSync(join(folder, 'uplinks.yml'), 0, 0)
  expect(await checks.checks()).toMatchObject([{ name: 'uplinks', atLeast: 2 }])
  write('uplinks.yml', uplinks.replace('at_least: 2', 'at_least: 4'))
  utimesSync(join(folder, 'uplinks.yml'), 0, 0)
  expect(await checks.checks()).toMatchObject([{ atLeast: 4 }])
})

it('without a check of their own operators are told how to write one', async () => {
  expect(await check([link('leaf01', 'swp1')])).toMatchObject({ exit: 2, codes: ['no-own-checks'] })
})

const writeQuery = (sql: string) => write('sql.yml', `query: ${sql}\nmessage: it is wrong\n`)

it('each row of a query is a failure of its host, and nobody is judged by the old rows of a silent one', async () => {
  writeQuery('select hostname, interface, mtu from link where mtu < (select max(mtu) from link)')
  const [right, small] = [link('leaf01', 'swp1'), link('leaf02', 'swp2', { mtu: 1500 })]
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
  ["select 'nobody' as hostname", 'its query names nobody, which has no agent'],
  ['select hostname from link where json(state)', 'malformed JSON'],
  ['select hostname from link_changes', 'keeps no past'],
])('%s has not passed', async (sql, why) => {
  writeQuery(sql)
  const { exit, unknownNodes } = await check([link('leaf01', 'swp1')])
  expect([exit, unknownNodes[0].reason]).toEqual([2, expect.stringContaining(why)])
})

it('a query judges the changes of the last hour, and passes only where all of it is known', async () => {
  writeQuery("select hostname, interface from link_changes where stateAfter = 'down'")
  const past = new HistoryFixture(NOW - 3 * HOUR)
  onTestFinished(() => past.close())
  past.add(NOW - 3 * HOUR, 'leaf01', { link: link('leaf01', 'swp1').row })
  past.add(NOW - HOUR / 2, 'leaf01', { link: link('leaf01', 'swp1', { state: 'down' }).row })
  const ownChecks = () => new CustomCheckLoader(folder).checks()
  const asked = (at: number, args = {}) =>
    show({ question: 'check-own', args }, past.history.openAt(at, NOW), at, past.history, [], undefined, {
      customChecks: ownChecks,
    })
  expect((await asked(NOW - 2.5 * HOUR)).exit).toBe(2)
  expect((await asked(NOW - HOUR)).exit).toBe(0)
  expect((await asked(NOW, { against: true, 'text-endtime': '1h' })).body).toMatch(/^new .*leaf01 +swp1/m)
  expect((await asked(NOW, { explain: true })).body).toContain('When that began is not known')

  past.file.setCheckpoint({ ...past.file.readCheckpoint()!, until: NOW - HOUR / 4 })
  const query = { question: 'query', args: { sql: 'select count(*) from link_changes' } }
  expect((await past.query(query)).warnings.map(({ code }) => code)).toContain('stale')
})

it.each([
  ['select interface from link', 'must select a column `hostname`: where it is wrong'],
  ['select hostname from interface_stats', 'cannot be answered: no such table: interface_stats'],
  ["attach '/tmp/x' as x", 'cannot be answered: not authorized'],
])('a file with %s is refused', async (sql, why) => {
  writeQuery(sql)
  const mistakes = await new CustomCheckLoader(folder).checks().catch((error: ConfigError) => error.lines)
  expect(mistakes).toEqual([`${folder}/sql.yml, line 1: the query ${why}`])
})
