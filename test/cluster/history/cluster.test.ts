import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { requireServiceSecrets } from '../../../src/config/secrets.ts'
import { PLACEHOLDER_AGENT } from '../../../src/history/ingest/agent-snapshots.ts'
import { RECORDED_TABLE_LIST } from '../../../src/history/ingest/compactor.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseRowChanges } from '../../../src/history/storage/row-changes.ts'
import { parseLogEntry, type RawStreamEntry } from '../../../src/model/protocol/batch.ts'
import { parseEntryTime } from '../../../src/model/protocol/entry-id.ts'
import { createReaderConnection } from '../../../src/store/client/local-connection.ts'
import { TestCluster } from '../../support/cluster.ts'
import { spoil } from '../../support/history/copies.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) server.extras = ['netq-history']
  keepFormerHost(cluster.getServer('ts01').paths.history)
  await cluster.form()
  // Who joins puts aside what it kept alone, and begins again.
  await until('each keeps the past of this cluster', () => {
    const stores = cluster.servers.map(({ paths }) => {
      const file = new HistoryDb(paths.history, true)
      try {
        return file.readCheckpoint()?.store
      } finally {
        file.close()
      }
    })
    return stores[0] !== undefined && stores.every((store) => store === stores[0])
  })
})
afterAll(() => cluster.end())

const NAMES = ['ts01', 'ts02', 'ts03']
const HOUR_MS = 3_600_000
const formerly = Date.now() - 3 * HOUR_MS

/** The past of a server that is there for longer than the others: of a host that is no more. */
function keepFormerHost(path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  const file = new HistoryDb(path)
  const stored = { taken: formerly, changed: formerly, row: '{"interface":"swp1","mtu":9216}' }
  const piece = { base: new Map([['swp1', stored]]), turns: [] }
  file.addChunk({ host: 'leaf99', table: 'link', ms: formerly, bytes: encodeChunk(piece) })
  file.addAgent('leaf99', formerly, JSON.stringify(PLACEHOLDER_AGENT))
  file.setStartTime(formerly)
  file.setCheckpoint({
    cursor: '0-0',
    replid: '',
    restored: '',
    tables: RECORDED_TABLE_LIST,
    until: formerly + HOUR_MS,
  })
  file.close()
}

/** The interfaces of all hosts at a moment, as the command shows them on a server. */
async function shownAt(name: string, at: number): Promise<string[]> {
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

/** The interfaces of all hosts after a moment at which something changed, and how many of them did. */
interface Moment {
  readonly state: string[]
  readonly changed: number
}

/** What the log says of each moment: nothing of it is shortened here. */
async function truth(name: string): Promise<Map<number, Moment>> {
  const { paths } = cluster.getServer(name)
  const own = createReaderConnection({
    paths,
    secrets: () => requireServiceSecrets(paths),
    commandMs: 30_000,
  })
  try {
    const { redis, keys } = await own.get()
    const rows = new Map<string, string>()
    const before = new Map<string, string | undefined>()
    const moments = new Map<number, Moment>()
    for (const raw of (await redis.xrange(keys.log, '-', '+')) as RawStreamEntry[]) {
      const entry = parseLogEntry(raw)
      const at = parseEntryTime(entry.id)
      let changed = moments.get(at)?.changed ?? 0
      for (const { table, key, row } of parseRowChanges(entry).filter((one) => one.table === 'link')) {
        const id = `${entry.host} ${table} ${key}`
        if (before.get(id) !== row) changed++
        before.set(id, row)
        if (row === undefined) rows.delete(id)
        else {
          const { interface: name, mtu } = JSON.parse(row) as Record<string, unknown>
          rows.set(id, `${entry.host} ${name} ${mtu}`)
        }
      }
      moments.set(at, { state: [...rows.values()].sort(), changed })
    }
    return moments
  } finally {
    own.close()
  }
}

test('a server that came later has the past of before it from another one', async () => {
  for (const name of ['ts02', 'ts03'])
    await until(`${name} knows the host that was there before`, async () => {
      expect(await shownAt(name, formerly + HOUR_MS)).toEqual(['leaf99 swp1 9216'])
      return true
    })
})

test('a piece that the disk has damaged ends no answer, and comes back from another server', async () => {
  const file = new HistoryDb(cluster.getServer('ts02').paths.history)
  try {
    spoil(
      file,
      file.readChunksAfterId(0, 1e6).find(({ host, ms }) => host === 'leaf99' && ms === formerly)!.id,
    )
  } finally {
    file.close()
  }
  const asked = ['leaf99', 'show', 'interfaces', 'around', new Date(formerly + HOUR_MS).toISOString()]
  const { out, err, status } = await cluster.netq('ts02', ...asked)
  expect(status).toBe(0)
  // It may be mended already.
  expect(out + err).toMatch(/swp1|UNREADABLE: link of leaf99 .*its past is damaged on this server/)
  await until('it is whole again', async () => (await shownAt('ts02', formerly + HOUR_MS)).length > 0)
  expect(await shownAt('ts02', formerly + HOUR_MS)).toEqual(['leaf99 swp1 9216'])
})

test('through lost masters the three servers have one past, which is what the log says', async () => {
  const begin = Date.now()
  await cluster.load(3)
  const kills = sample('masters killed one after the other', Array(10).fill(0), 3)
  for (const _ of kills) {
    const { master } = await cluster.waitForAgreement(NAMES)
    const lost = cluster.servers.find(({ address }) => address === master)!
    await lost.kill()
    await until('another one takes over', async () => {
      const others = NAMES.filter((name) => name !== lost.name)
      return (await cluster.showServers(others[0]!)).some(
        (line) => / master /.test(line) && !line.startsWith(master),
      )
    })
    await cluster.load(3)
    await lost.restart()
  }
  process.stdout.write(`${kills.length} masters killed in ${Math.round((Date.now() - begin) / 1000)} s\n`)
  const { master } = await cluster.waitForAgreement(NAMES)
  await cluster.drain()
  // One of the replicas may still lack what was acknowledged last.
  const { name: whole } = cluster.servers.find(({ address }) => address === master)!
  const moments = [...(await truth(whole))].filter(([at]) => at > begin)
  const last = moments.at(-1)!
  for (const name of NAMES)
    await until(`${name} has all of it`, async () => {
      expect(await shownAt(name, last[0])).toEqual(last[1].state)
      return true
    })
  const step = Math.ceil(moments.length / 20)
  for (const [at, { state }] of moments.filter((_, i) => i % step === 0))
    for (const name of NAMES) expect(await shownAt(name, at), `${name} at ${at}`).toEqual(state)

  const ends = [moments[0]![0], last[0]].map((at) => new Date(at).toISOString())
  // A part after the other: an answer is cut where the machine has no time for more.
  for (let first = 0; first < moments.length - 1; first += step) {
    const part = moments.slice(first, first + step + 1)
    const changes = part.slice(1).reduce((sum, [, { changed }]) => sum + changed, 0)
    const [from, to] = [part[0]![0], part.at(-1)![0]].map((at) => new Date(at).toISOString())
    for (const name of NAMES) {
      const between = ['changes', 'between', from!, 'and', to!, 'count']
      // A count is given up after 3 s. This past changes no more: a wrong count stays wrong.
      const counted = async () => (await cluster.netq(name, 'show', 'interfaces', ...between)).out
      await expect
        .poll(counted, { message: `${name} between ${from} and ${to}` })
        .toBe(`Count of matching link records: ${changes}\n`)
    }
  }
  const diffs = await Promise.all(NAMES.map((name) => cluster.netq(name, 'diff', ...ends, 'link')))
  expect(diffs[0]).toMatchObject({ status: 1, out: expect.stringMatching(/^link +\d+ +0 +\d+$/m) })
  for (const { out } of diffs) expect(out).toBe(diffs[0]!.out)
  await until('nothing has changed since', async () => {
    expect(await cluster.netq('ts02', 'diff', ends[1]!, 'now')).toMatchObject({ status: 0 })
    return true
  })

  const added = await cluster.netq('ts02', 'config', 'ts', 'add', 'moment', 'before-load', ends[0]!)
  expect(added).toMatchObject({ status: 0, err: '' })
  for (const name of NAMES)
    await until(`${name} knows the moment by its name`, async () => {
      expect((await cluster.netq(name, 'diff', 'before-load', ends[1]!, 'link')).out).toBe(diffs[0]!.out)
      return true
    })
  const typed = ['--on', 'ts03', 'diff', 'be']
  // A prompt waits a second for names.
  await expect
    .poll(async () => (await cluster.netq(undefined, '__complete', ...typed)).out)
    .toBe('before-load\n')
  expect(await cluster.netq('ts03', 'show', 'agents', 'around', 'before-lod')).toMatchObject({
    status: 1,
    err: expect.stringContaining('"before-lod" is no time, so nothing was looked up'),
  })
}, 480_000)
