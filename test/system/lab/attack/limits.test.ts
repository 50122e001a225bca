import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { AttackName } from '../../../../lab/attack/kinds/index.ts'
import { runAttack } from '../../../../lab/attack/trial.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { expectHarmless } from './expect-impact.ts'

/** `npm run lab -- attack` runs longer attacks. */
const ATTACK_MS = 8000
const programs = join(import.meta.dirname, '../../../../dist')

let cluster: TestCluster
let rogue: string
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.prioritizeRedis()
  await cluster.load(5)
  rogue = cluster.addresses[0]!.replace(/\d+$/, '99')
})
afterAll(() => cluster.end())

const attacked = async (name: AttackName) => {
  const { history } = cluster
  const before = history.acknowledged()
  const finding = await runAttack(programs, cluster, history, name, { from: rogue, ms: ATTACK_MS })
  expectHarmless(finding)
  expect(history.acknowledged()).toBeGreaterThan(before)
  return finding
}

test("a host that floods the log does not displace other hosts' changes", async () => {
  const { logMs } = await attacked('empty-the-log')
  expect(logMs).toBeGreaterThan(5000)
})

test('hosts that fill the memory with rows are stopped by their quota', async () => {
  await attacked('fill-the-store')
})

test('fake hosts are rate-limited and reported', async () => {
  const { hosts } = await attacked('made-up-hosts')
  expect(hosts).toBeLessThan(300)
  const { err } = await cluster.netq('ts02', 'show', 'agents')
  expect(err).toMatch(/^LIMITED: \d+ connection attempts by new hosts were deferred, most recently \d+s ago/m)
})

test('every server has each acknowledged change', async () => {
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'], true)).toBe('')
})
