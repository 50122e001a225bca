import { afterAll, beforeAll, expect, test } from 'vitest'
import { VERSION } from '../../../src/base/version.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

// The tests share one cluster and run in order.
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
const ts = (on: string, ...args: string[]) => cluster.netq(on, 'config', 'ts', ...args)

interface PendingChange {
  servers: string[]
  askedOn: string
  askedAt: number
  waitsFor: string
  waits: { code: string; facts: { server: string; reason: { code: string } } }
  cancelled: boolean
}

async function readPending(name: string, ...args: string[]): Promise<PendingChange[]> {
  const { out } = await ts(name, 'show', 'server', ...args, 'json')
  return (JSON.parse(out) as { pending: PendingChange[] }).pending
}

test('a dry run reports whether each server is reachable and configured', async () => {
  expect(await ts('ts01', 'add', 'server', a, b, d, 'dry-run')).toMatchObject({
    out: [
      `${d} replaces ${c}.`,
      `${b} is reachable and runs version ${VERSION}.`,
      `Cannot contact ${d}: cts-auth on ${d} is not running.`,
      'This was a dry run: nothing was changed.\n',
    ].join('\n'),
    status: 1,
  })
  await cluster.newServer('ts04')
  const unconfigured = await ts('ts01', 'add', 'server', a, b, d, 'dry-run')
  expect(unconfigured.out).toContain(
    `${d} is reachable, but its server list does not include this server: run netq config ts add server ${a} ${b} ${d} there too.\n`,
  )
  expect(unconfigured.status).toBe(1)
  expect(await ts('ts01', 'add', 'server', b, a, c, 'dry-run')).toMatchObject({ status: 0 })
  for (const name of members) expect(await readPending(name)).toEqual([])
})

test('a pending change is shown on every server, blocks other changes, and can be canceled from any server', async () => {
  const requested = await ts('ts01', 'add', 'server', a, b, d)
  expect(requested).toMatchObject({ status: 0 })
  expect(requested.out).toContain(`Now run the same command on ${d}`)
  const waitsFor = `${a}: waiting for ${d}: `
  for (const name of members) {
    await until(`${name} shows the pending change`, async () => {
      const [current] = await readPending(name)
      expect(current?.waitsFor).toMatch(new RegExp(`^${waitsFor}.* there too$`))
      const [change, ...others] = await readPending(name, 'config')
      expect(others).toEqual([])
      expect(change).toMatchObject({ servers: [a, b, d], askedOn: a, cancelled: false })
      expect(change!.waits).toMatchObject({
        code: 'doing',
        facts: { server: a, reason: { facts: { server: d } } },
      })
      const { out: config } = await ts(name, 'show', 'server', 'config', 'json')
      const { servers } = JSON.parse(config) as { servers: { reason: { code: string } }[] }
      const doing = [change!.waits.facts.reason.code, 'replica', 'replica']
      expect(servers.map(({ reason }) => reason.code)).toEqual(doing)
      expect(Math.abs(change!.askedAt - Date.now() / 1000)).toBeLessThan(120)
      for (const screen of [['server'], ['server', 'config']]) {
        const { out } = await ts(name, 'show', ...screen)
        expect(out).toMatch(
          new RegExp(`\nPending change: add server ${a} ${b} ${d} \\(on ${a}, \\w+ ago\\)\\. ${waitsFor}`),
        )
        expect(out).toMatch(/\nTo cancel, run: netq config ts cancel\n$/)
      }
      return true
    })
  }

  const other = await ts('ts02', 'add', 'server', b, a, c)
  // A rejected change must not print its plan.
  const blocked = `Another change is pending (add server ${a} ${b} ${d}, requested on ${a}): `
  expect(other.out.startsWith(blocked)).toBe(true)
  expect(other.out).toMatch(/To cancel it: netq config ts cancel\. Nothing was changed\.\n$/)
  expect(other.status).toBe(1)
  const off = await ts('ts02', 'del', 'server', 'yes')
  expect(off.out.startsWith(blocked)).toBe(true)
  expect(off.out).toMatch(/Nothing was changed\.\n$/)
  const dry = await ts('ts02', 'add', 'server', b, a, c, 'dry-run')
  expect(dry.out).toContain(`\nThe change cannot start at this time: ${blocked}`)
  expect(dry.status).toBe(1)

  const { out, err, status } = await ts('ts03', 'cancel', 'json')
  expect({ err, status }).toEqual({ err: '', status: 0 })
  const change = `add server ${a} ${b} ${d}`
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([{ code: 'taken-back', facts: { change }, sentence: `Canceled: ${change}.` }, { exit: 0 }])
  for (const name of members) {
    expect(await readPending(name)).toEqual([])
    expect(await cluster.readServerList(name)).toBe(`${a} ${b} ${c}`)
  }
  expect(await ts('ts02', 'cancel')).toMatchObject({
    status: 0,
    out: 'No change is pending on the reachable servers. Nothing was changed.\n',
  })
  expect((await ts('ts02', 'add', 'server', b, a, c)).status).toBe(0)
  expect(await cluster.waitForAgreement(members)).toEqual({ master: b, order: `${b} ${a} ${c}` })
  await cluster.getServer('ts04').kill()
})

test('reordering the list switches the master, and can be repeated on every server as the NetQ 1.2 HA guide instructs', async () => {
  expect((await cluster.addServers('ts02', [a, b, c])).status).toBe(0)
  for (const name of ['ts01', 'ts03']) {
    const again = await cluster.addServers(name, [a, b, c])
    expect(again).toMatchObject({ status: 0, err: '' })
    expect(again.out).toContain(`${a} is the master. Nothing was changed.`)
  }
  for (const name of members)
    await expect
      .poll(() => cluster.showServers(name))
      .toEqual([`${a} master ${a} ok`, `${b} replica ${a} ok`, `${c} replica ${a} ok`])
})

test('an unreachable member blocks a change only if it would become the master', async () => {
  await cluster.getServer('ts03').kill()
  const possible = await ts('ts02', 'add', 'server', b, a, c, 'dry-run')
  expect(possible.out).toContain(`\n${c} is unreachable and will apply the change when it returns: `)
  expect(possible.status).toBe(0)
  const impossible = await ts('ts02', 'add', 'server', c, a, b, 'dry-run')
  expect(impossible.out).toContain(`\nCannot contact ${c}: `)
  expect(impossible.status).toBe(1)
})

test('a switchover is rejected if the new master is down', async () => {
  await until('the server is shown as unreachable', async () =>
    /unreachable/.test((await cluster.showServers('ts01'))[2]!),
  )
  const { status, out } = await cluster.addServers('ts01', [c, a, b])
  expect(out).toContain(
    `${c} cannot become the master: cts-auth on ${c} is not running. Nothing was changed.`,
  )
  expect(status).toBe(1)
  await until('nothing has changed', async () => {
    const lines = await cluster.showServers('ts01')
    return lines[0] === `${a} master ${a} ok` && lines[1] === `${b} replica ${a} ok`
  })
})
