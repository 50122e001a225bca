import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openAdminConnection } from '../../../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../../../lab/cluster/synthetic-agent.ts'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { TempRedis } from '../../../../src/cluster/backup/temp-redis.ts'
import { parseBatchPayload, parseStoredRowText } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'

/*
 * Checks that this release reads what build f0105f5 wrote: a backup with state and log, and an agent spool
 * with unsent batches. `captured/0.1.0/made.json` describes the fixtures.
 */

const captured = join(import.meta.dirname, '../../../fixtures/captured/0.1.0')
const fixture = JSON.parse(readFileSync(join(captured, 'made.json'), 'utf8')) as {
  /** Last sequence number of each host in the backup. */
  marks: Record<'load1' | 'load2', number>
  /** Last sequence number in the spool of load1. */
  last: number
  /** The backup's rows, by host and interface. */
  states: Record<'load1' | 'load2', Record<string, string>>
  /** The batches that are in the spool but not in the backup. */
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

/** Reads a host's last sequence number, link rows and log entries from a server's store. */
async function readHost(server: LabServer, host: string) {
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
const listSequences = (host: 'load1' | 'load2') =>
  Array.from({ length: fixture.marks[host] }, (_, i) => i + 1)

test('reads the log in a backup of f0105f5', async () => {
  const tempRedis = TempRedis.create(resolvePaths(join(cluster.folder, 'scratch')))
  try {
    await tempRedis.unpack(backup)
    const redis = await tempRedis.load(backup)
    const log = (await redis.keys('*')).find((key) => key.endsWith(buildStoreKeys('').log))!
    const entries = await readLog(redis, log)
    for (const host of ['load1', 'load2'] as const)
      expect(entries.filter((entry) => entry.host === host).map(({ seq }) => seq)).toEqual(
        listSequences(host),
      )
  } finally {
    await tempRedis.close()
  }
})

test('restores the state and sequence numbers of an f0105f5 backup on all three servers', async () => {
  const result = await cluster.netq('ts02', 'config', 'ts', 'restore', backup, 'yes')
  expect(result).toMatchObject({ status: 0, err: '' })
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  for (const server of cluster.servers) {
    await until(`${server.name} has it`, async () => {
      for (const host of ['load1', 'load2'] as const) {
        const { mark: seq, rows, entries } = await readHost(server, host)
        expect(seq).toBe(fixture.marks[host])
        expect(rows).toEqual(fixture.states[host])
        // The log retains one day, and the backup is older than that.
        expect(entries.map(({ seq }) => seq)).toEqual(
          listSequences(host).slice(fixture.marks[host] - entries.length),
        )
      }
      return true
    })
  }
  const { out } = await cluster.netq('ts03', 'load2', 'show', 'interfaces', 'json')
  const { link } = JSON.parse(out) as { link: { interface: string; mtu: number }[] }
  const listed = link.map(({ interface: name, mtu }) => `${name} ${mtu}`)
  const rows = Object.values(fixture.states.load2).map((row) => JSON.parse(row) as (typeof link)[number])
  expect(listed.sort()).toEqual(rows.map(({ interface: name, mtu }) => `${name} ${mtu}`).sort())
})

test('the current agent sends the unsent batches in an f0105f5 spool exactly once', async () => {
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
      const { mark: seq, entries } = await readHost(server, 'load1')
      expect(seq).toBeGreaterThan(fixture.last)
      const sent = entries.filter(({ seq }) => seq > fixture.marks.load1 && seq <= fixture.last)
      expect(sent.map(({ seq }) => seq)).toEqual(fixture.spooled.map(({ seq }) => seq))
      const rows = (text: string) =>
        parseBatchPayload(text).map((change) => ('row' in change ? change.row : change))
      expect(sent.map(({ text }) => rows(text))).toEqual(fixture.spooled.map(({ payload }) => rows(payload)))
      return true
    })
  }
})
