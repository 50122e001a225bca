import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { requireServiceSecrets } from '../../../src/base/config/secrets.ts'
import { PLACEHOLDER_AGENT_STATUS } from '../../../src/history/ingest/agent-status-recorder.ts'
import { RECORDED_TABLE_LIST } from '../../../src/history/ingest/compactor.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseRowChanges } from '../../../src/history/storage/row-changes.ts'
import { parseLogEntry, type RawStreamEntry } from '../../../src/protocol/core/batch.ts'
import { parseEntryTime } from '../../../src/protocol/core/entry-id.ts'
import { createReaderConnection } from '../../../src/store/client/local-connection.ts'
import { TestCluster } from '../../support/cluster.ts'
import { corruptChunk } from '../../support/history/backfill.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) server.extras = ['netq-history']
  seedOldHost(cluster.getServer('ts01').paths.history)
  await cluster.form()
  // A joining server quarantines its standalone history and starts a new one.
  await until('every server records the history of this cluster', () => {
    const stores = cluster.servers.map(({ paths }) => {
      const db = new HistoryDb(paths.history, true)
      try {
        return db.metadata.readCheckpoint()?.store
      } finally {
        db.close()
      }
    })
    return stores[0] !== undefined && stores.every((store) => store === stores[0])
  })
})
afterAll(() => cluster.end())

const NAMES = ['ts01', 'ts02', 'ts03']
const HOUR_MS = 3_600_000
const OLD_HOST_MS = Date.now() - 3 * HOUR_MS

/** Gives one server an older history than the others, with a host that no longer exists. */
function seedOldHost(path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  const db = new HistoryDb(path)
  const stored = { taken: OLD_HOST_MS, changed: OLD_HOST_MS, row: '{"interface":"swp1","mtu":9216}' }
  const chunk = { base: new Map([['swp1', stored]]), changes: [] }
  db.addChunk({ host: 'leaf99', table: 'link', ms: OLD_HOST_MS, bytes: encodeChunk(chunk) })
  db.agents.add('leaf99', OLD_HOST_MS, JSON.stringify(PLACEHOLDER_AGENT_STATUS))
  db.metadata.setStartTime(OLD_HOST_MS)
  db.metadata.setCheckpoint({
    cursor: '0-0',
    replid: '',
    restored: '',
    tables: RECORDED_TABLE_LIST,
    until: OLD_HOST_MS + HOUR_MS,
  })
  db.close()
}

/** Returns the interfaces that `show interfaces around` lists on a server. */
async function showInterfacesAt(name: string, at: number): Promise<string[]> {
  const time = new Date(at).toISOString()
  const { out } = await cluster.netq(name, 'show', 'interfaces', 'around', time, 'json')
  const { link, notes, sentence } = JSON.parse(out) as {
    link: Record<string, unknown>[]
    notes: unknown[]
    sentence?: string
  }
  if (sentence !== undefined) throw new Error(sentence)
  expect(notes[0]).toMatchObject({
    code: 'as-of',
    facts: { time: `${time.slice(0, 19)}Z`, server: cluster.getServer(name).address },
  })
  return link.map(({ hostname, interface: name, mtu }) => `${hostname} ${name} ${mtu}`).sort()
}

/** The interfaces of all hosts at one log timestamp, and how many of them changed then. */
interface ExpectedState {
  readonly state: string[]
  readonly changed: number
}

/** Replays the log, which is never trimmed in this test, to get the expected state at each timestamp. */
async function replayLog(name: string): Promise<Map<number, ExpectedState>> {
  const { paths } = cluster.getServer(name)
  const connection = createReaderConnection({
    paths,
    secrets: () => requireServiceSecrets(paths),
    commandMs: 30_000,
  })
  try {
    const { redis, keys } = await connection.get()
    const rows = new Map<string, string>()
    const before = new Map<string, string | undefined>()
    const states = new Map<number, ExpectedState>()
    for (const raw of (await redis.xrange(keys.log, '-', '+')) as RawStreamEntry[]) {
      const entry = parseLogEntry(raw)
      const at = parseEntryTime(entry.id)
      let changed = states.get(at)?.changed ?? 0
      for (const { table, key, row } of parseRowChanges(entry).filter((change) => change.table === 'link')) {
        const id = `${entry.host} ${table} ${key}`
        if (before.get(id) !== row) changed++
        before.set(id, row)
        if (row === undefined) rows.delete(id)
        else {
          const { interface: name, mtu } = JSON.parse(row) as Record<string, unknown>
          rows.set(id, `${entry.host} ${name} ${mtu}`)
        }
      }
      states.set(at, { state: [...rows.values()].sort(), changed })
    }
    return states
  } finally {
    connection.close()
  }
}

test('a server that joined later backfills the earlier history from a peer', async () => {
  for (const name of ['ts02', 'ts03'])
    await until(`${name} has backfilled the old host`, async () => {
      expect(await showInterfacesAt(name, OLD_HOST_MS + HOUR_MS)).toEqual(['leaf99 swp1 9216'])
      return true
    })
})

test('a corrupt chunk does not fail queries, and is repaired from a peer', async () => {
  const db = new HistoryDb(cluster.getServer('ts02').paths.history)
  try {
    corruptChunk(
      db,
      db.readChunksAfterId(0, 1e6).find(({ host, ms }) => host === 'leaf99' && ms === OLD_HOST_MS)!.id,
    )
  } finally {
    db.close()
  }
  const argv = ['leaf99', 'show', 'interfaces', 'around', new Date(OLD_HOST_MS + HOUR_MS).toISOString()]
  const { out, err, status } = await cluster.netq('ts02', ...argv)
  expect(status).toBe(0)
  // The chunk may already have been repaired.
  expect(out + err).toMatch(
    /swp1|UNREADABLE: cannot collect link on leaf99 .*its history is corrupt on this server/,
  )
  await until(
    'the chunk is repaired',
    async () => (await showInterfacesAt('ts02', OLD_HOST_MS + HOUR_MS)).length > 0,
  )
  expect(await showInterfacesAt('ts02', OLD_HOST_MS + HOUR_MS)).toEqual(['leaf99 swp1 9216'])
})

test('after repeated failovers, the history on all three servers matches the log', async () => {
  const begin = Date.now()
  await cluster.load(3)
  const kills = sample('consecutive master kills', Array(10).fill(0), 3)
  for (const _ of kills) {
    const { master } = await cluster.waitForAgreement(NAMES)
    const killed = cluster.servers.find(({ address }) => address === master)!
    await killed.kill()
    await until('a replica is promoted', async () => {
      const others = NAMES.filter((name) => name !== killed.name)
      return (await cluster.showServers(others[0]!)).some(
        (line) => / master /.test(line) && !line.startsWith(master),
      )
    })
    await cluster.load(3)
    await killed.restart()
  }
  process.stdout.write(`${kills.length} masters killed in ${Math.round((Date.now() - begin) / 1000)} s\n`)
  const { master } = await cluster.waitForAgreement(NAMES)
  await cluster.drain()
  // Read the master's log: a replica may lack the last acknowledged entries.
  const { name: masterName } = cluster.servers.find(({ address }) => address === master)!
  const states = [...(await replayLog(masterName))].filter(([at]) => at > begin)
  const last = states.at(-1)!
  for (const name of NAMES)
    await until(`${name} has caught up`, async () => {
      expect(await showInterfacesAt(name, last[0])).toEqual(last[1].state)
      return true
    })
  const step = Math.ceil(states.length / 20)
  for (const [at, { state }] of states.filter((_, i) => i % step === 0))
    for (const name of NAMES) expect(await showInterfacesAt(name, at), `${name} at ${at}`).toEqual(state)

  const ends = [states[0]![0], last[0]].map((at) => new Date(at).toISOString())
  // Count in slices, because a long scan times out on a busy machine.
  for (let first = 0; first < states.length - 1; first += step) {
    const part = states.slice(first, first + step + 1)
    const changes = part.slice(1).reduce((sum, [, { changed }]) => sum + changed, 0)
    const from = new Date(part[0]![0]).toISOString()
    const to = new Date(part.at(-1)![0]).toISOString()
    for (const name of NAMES) {
      const between = ['changes', 'between', from, 'and', to, 'count']
      // A count times out after 3 s, so retry. The range is final, so retrying cannot hide a wrong count.
      const counted = async () => (await cluster.netq(name, 'show', 'interfaces', ...between)).out
      await expect
        .poll(counted, { message: `${name} between ${from} and ${to}` })
        .toBe(`Count of matching link records: ${changes}\n`)
    }
  }
  const diffs = await Promise.all(NAMES.map((name) => cluster.netq(name, 'diff', ...ends, 'link')))
  expect(diffs[0]).toMatchObject({ status: 1, out: expect.stringMatching(/^link +\d+ +0 +\d+$/m) })
  for (const { out } of diffs) expect(out).toBe(diffs[0]!.out)
  await until('the diff to now is empty', async () => {
    expect(await cluster.netq('ts02', 'diff', ends[1]!, 'now')).toMatchObject({ status: 0 })
    return true
  })

  const added = await cluster.netq('ts02', 'add', 'snapshot', 'before-load', ends[0]!)
  expect(added).toMatchObject({ status: 0, err: '' })
  for (const name of NAMES)
    await until(`${name} resolves the snapshot name`, async () => {
      expect((await cluster.netq(name, 'diff', 'before-load', ends[1]!, 'link')).out).toBe(diffs[0]!.out)
      return true
    })
  const typed = ['--on', 'ts03', 'diff', 'be']
  // Completion waits only one second for names.
  await expect
    .poll(async () => (await cluster.netq(undefined, '__complete', ...typed)).out)
    .toBe('before-load\n')
  expect(await cluster.netq('ts03', 'show', 'agents', 'around', 'before-lod')).toMatchObject({
    status: 1,
    err: expect.stringContaining('Invalid time "before-lod"'),
  })
}, 480_000)
