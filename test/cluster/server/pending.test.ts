import { afterAll, beforeAll, expect, test } from 'vitest'
import { VERSION } from '../../../src/version.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let a: string
let b: string
let c: string
let d: string
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  ;[a, b, c] = cluster.addresses as [string, string, string]
  d = a.replace(/\d+$/, '8')
})
afterAll(() => cluster.end())

const members = ['ts01', 'ts02', 'ts03'] as const
const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)

interface Shown {
  servers: string[]
  askedOn: string
  askedAt: number
  waitsFor: string
  waits: { code: string; facts: { server: string; reason: { code: string } } }
  cancelled: boolean
}

async function pendingOn(name: string, ...what: string[]): Promise<Shown[]> {
  const { out } = await ts(name, 'show', 'server', ...what, 'json')
  return (JSON.parse(out) as { pending: Shown[] }).pending
}

test('a plan says whether the servers are there and were told of it', async () => {
  expect(await ts('ts01', 'add', 'server', a, b, d, 'dry-run')).toMatchObject({
    out: [
      `${d} takes the place of ${c}.`,
      `${b} is reachable and has version ${VERSION}.`,
      `${d} cannot be asked: cts-auth on ${d} is not running.`,
      'This was a dry run: nothing was changed.\n',
    ].join('\n'),
    status: 1,
  })
  await cluster.newServer('ts04')
  const untold = await ts('ts01', 'add', 'server', a, b, d, 'dry-run')
  expect(untold.out).toContain(
    `${d} is reachable, and was not told of this server: run netq config ts add server ${a} ${b} ${d} there too.\n`,
  )
  expect(untold.status).toBe(1)
  expect(await ts('ts01', 'add', 'server', b, a, c, 'dry-run')).toMatchObject({ status: 0 })
  for (const name of members) expect(await pendingOn(name)).toEqual([])
})

test('a change that waits is shown on every server, stands before others, and is taken back on any', async () => {
  const asked = await ts('ts01', 'add', 'server', a, b, d)
  expect(asked).toMatchObject({ status: 0 })
  expect(asked.out).toContain(`Now run the same command on ${d}`)
  const waitsFor = `${a}: waiting for ${d}: `
  for (const name of members) {
    await until(`${name} says what is waited for`, async () => {
      const [now] = await pendingOn(name)
      expect(now?.waitsFor).toMatch(new RegExp(`^${waitsFor}.* there too$`))
      const [one, ...others] = await pendingOn(name, 'config')
      expect(others).toEqual([])
      expect(one).toMatchObject({ servers: [a, b, d], askedOn: a, cancelled: false })
      expect(one!.waits).toMatchObject({
        code: 'doing',
        facts: { server: a, reason: { facts: { server: d } } },
      })
      const { out: config } = await ts(name, 'show', 'server', 'config', 'json')
      const { servers } = JSON.parse(config) as { servers: { reason: { code: string } }[] }
      const doing = [one!.waits.facts.reason.code, 'replica', 'replica']
      expect(servers.map(({ reason }) => reason.code)).toEqual(doing)
      expect(Math.abs(one!.askedAt - Date.now() / 1000)).toBeLessThan(120)
      for (const screen of [['server'], ['server', 'config']]) {
        const { out } = await ts(name, 'show', ...screen)
        expect(out).toMatch(
          new RegExp(`\nAsked for: add server ${a} ${b} ${d} \\(on ${a}, \\w+ ago\\)\\. ${waitsFor}`),
        )
        expect(out).toMatch(/\nTo take it back: netq config ts cancel\n$/)
      }
      return true
    })
  }

  const other = await ts('ts02', 'add', 'server', b, a, c)
  // What is refused is not announced as if it were carried out.
  const before = `add server ${a} ${b} ${d} was asked for on ${a} before. It waits (`
  expect(other.out.startsWith(before)).toBe(true)
  expect(other.out).toMatch(/take it back with: netq config ts cancel\. Nothing was changed\.\n$/)
  expect(other.status).toBe(1)
  const off = await ts('ts02', 'del', 'server', 'yes')
  expect(off.out.startsWith(before)).toBe(true)
  expect(off.out).toMatch(/Nothing was changed\.\n$/)
  const dry = await ts('ts02', 'add', 'server', b, a, c, 'dry-run')
  expect(dry.out).toContain(`\nIt could not begin now: ${before}`)
  expect(dry.status).toBe(1)

  const { out, err, status } = await ts('ts03', 'cancel', 'json')
  expect({ err, status }).toEqual({ err: '', status: 0 })
  const change = `add server ${a} ${b} ${d}`
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([{ code: 'taken-back', facts: { change }, sentence: `Taken back: ${change}.` }, { exit: 0 }])
  for (const name of members) {
    expect(await pendingOn(name)).toEqual([])
    expect(await cluster.readServerList(name)).toBe(`${a} ${b} ${c}`)
  }
  expect(await ts('ts02', 'cancel')).toMatchObject({
    status: 0,
    out: 'No change is waiting on the servers that answer. Nothing was changed.\n',
  })
  expect((await ts('ts02', 'add', 'server', b, a, c)).status).toBe(0)
  expect(await cluster.waitForAgreement(members)).toEqual({ master: b, order: `${b} ${a} ${c}` })
})

test('a member that is away keeps no change from being made, unless it is to be the master', async () => {
  await cluster.getServer('ts03').kill()
  const possible = await ts('ts01', 'add', 'server', a, b, c, 'dry-run')
  expect(possible.out).toContain(`\n${c} learns of the change when it is back: `)
  expect(possible.status).toBe(0)
  const impossible = await ts('ts01', 'add', 'server', c, a, b, 'dry-run')
  expect(impossible.out).toContain(`\n${c} cannot be asked: `)
  expect(impossible.status).toBe(1)
})
