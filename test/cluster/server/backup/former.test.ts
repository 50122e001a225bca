import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openAdminConnection } from '../../../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../../../lab/cluster/synthetic-agent.ts'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { readSecrets } from '../../../../src/config/secrets.ts'
import { parsePayload, parseStoredRowText } from '../../../../src/model/protocol/batch.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { TempRedis } from '../../../../src/server/backup/temp-redis.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'

/*
 * What build f0105f5 wrote is read by this one: its backup, with the state and the log in it, and the spool
 * of an agent that had not sent everything. `captured/0.1.0/made.json` says how they came about, and what is
 * in them.
 */

const captured = join(import.meta.dirname, '../../../fixtures/captured/0.1.0')
const made = JSON.parse(readFileSync(join(captured, 'made.json'), 'utf8')) as {
  /** The last batch of each host that the backup has. */
  marks: Record<'load1' | 'load2', number>
  /** The last batch that the agent load1 spooled. */
  last: number
  /** By host: what the backup holds, interface -> row. */
  states: Record<'load1' | 'load2', Record<string, string>>
  /** What its spool has that the backup does not. */
  spooled: { seq: number; payload: string }[]
}

let cluster: TestCluster
let agent: SyntheticAgent | undefined
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(async () => {
  await agent?.agent.stop()
  await cluster.end()
})

/** What a server's store has of a host: its mark, its rows of links, its entries in the log. */
async function held(server: LabServer, host: string) {
  const keys = buildStoreKeys(readSecrets(server.paths)!.prefix)
  const redis = await openAdminConnection(server)
  try {
    const rows = Object.entries(await redis.hgetall(keys.state('link', host)))
    const entries = await readLog(redis, keys.log)
    return {
      mark: Number(await redis.hget(keys.agent(host), 'mark')),
      rows: Object.fromEntries(rows.map(([key, stored]) => [key, parseStoredRowText(stored).row])),
      entries: entries.filter((entry) => entry.host === host),
    }
  } finally {
    redis.disconnect()
  }
}

const backup = join(captured, readdirSync(captured).find((name) => name.endsWith('.gz'))!)
const numbersOf = (host: 'load1' | 'load2') => Array.from({ length: made.marks[host] }, (_, i) => i + 1)

test('the log in a backup of f0105f5 is read', async () => {
  const scratch = TempRedis.create(resolvePaths(join(cluster.folder, 'scratch')))
  try {
    await scratch.unpack(backup)
    const redis = await scratch.load(backup)
    const log = (await redis.keys('*')).find((key) => key.endsWith(buildStoreKeys('').log))!
    const entries = await readLog(redis, log)
    for (const host of ['load1', 'load2'] as const)
      expect(entries.filter((entry) => entry.host === host).map(({ seq }) => seq)).toEqual(numbersOf(host))
  } finally {
    await scratch.close()
  }
})

test('a backup of f0105f5 is restored: its state and its marks are there, on all three', async () => {
  const answer = await cluster.netq('ts02', 'config', 'ts', 'restore', backup, 'yes')
  expect(answer).toMatchObject({ status: 0, err: '' })
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  for (const server of cluster.servers) {
    await until(`${server.name} has it`, async () => {
      for (const host of ['load1', 'load2'] as const) {
        const { mark, rows, entries } = await held(server, host)
        expect(mark).toBe(made.marks[host])
        expect(rows).toEqual(made.states[host])
        // The log reaches back for a day, and the backup is older by now.
        expect(entries.map(({ seq }) => seq)).toEqual(
          numbersOf(host).slice(made.marks[host] - entries.length),
        )
      }
      return true
    })
  }
  const { out } = await cluster.netq('ts03', 'load2', 'show', 'interfaces', 'json')
  const { link } = JSON.parse(out) as { link: { interface: string; mtu: number }[] }
  const shown = link.map(({ interface: name, mtu }) => `${name} ${mtu}`)
  const rows = Object.values(made.states.load2).map((row) => JSON.parse(row) as (typeof link)[number])
  expect(shown.sort()).toEqual(rows.map(({ interface: name, mtu }) => `${name} ${mtu}`).sort())
})

test('what an agent of f0105f5 had not sent is in its spool, and is sent by the agent of now, once', async () => {
  const root = join(cluster.folder, 'agents', 'load1')
  cpSync(join(captured, 'agent'), dirname(resolvePaths(root).spool), { recursive: true })
  agent = createSyntheticAgent({
    host: 'load1',
    root,
    servers: cluster.addresses,
    changesPerSecond: 5,
    history: cluster.history,
  })
  agent.agent.start()
  for (const server of cluster.servers) {
    await until(`${server.name} has it`, async () => {
      const { mark, entries } = await held(server, 'load1')
      expect(mark).toBeGreaterThan(made.last)
      const sent = entries.filter(({ seq }) => seq > made.marks.load1 && seq <= made.last)
      expect(sent.map(({ seq }) => seq)).toEqual(made.spooled.map(({ seq }) => seq))
      const rows = (text: string) =>
        parsePayload(text).map((change) => ('row' in change ? change.row : change))
      expect(sent.map(({ text }) => rows(text))).toEqual(made.spooled.map(({ payload }) => rows(payload)))
      return true
    })
  }
})
