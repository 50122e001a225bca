import { spawnSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import fc from 'fast-check'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { isBackupInLocalHistory } from '../../../../src/admin/cluster/restore-history.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import {
  requireHistoryKeys,
  stageHistoryRestore,
} from '../../../../src/cluster/backup/history-restore-staging.ts'
import { findHistoryBackups } from '../../../../src/cluster/backup/history-search.ts'
import { backUpHistory } from '../../../../src/history/backup/create.ts'
import { encryptEarlierChains } from '../../../../src/history/backup/encrypt-earlier.ts'
import { HistoryImporter } from '../../../../src/history/backup/import.ts'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import { pruneBefore } from '../../../../src/history/maintenance/time-retention.ts'
import { readStateAt } from '../../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys, computeStoreIdDigest } from '../../../../src/store/client/keys.ts'
import { listBackupChains, listUnencryptedChains } from '../../../../src/store/history-backup-layout.ts'
import { sumFileSizes } from '../../../../src/store/history-manifest.ts'
import { decryptWithAge, generateAgeKey } from '../../../support/age.ts'
import { corruptChunk, readRowsAt } from '../../../support/history/backfill.ts'
import { countRuns } from '../../../support/thorough.ts'

const PREFIX = `nq:${'ab'.repeat(12)}:`
const RESTORE_ID = '10.0.0.5-1f'
const START = Date.now() - 3_600_000
const servers: Server[] = []

afterEach(() => {
  for (const server of servers.splice(0)) server.remove()
})

/** The history database and the backups of one server, without its daemons. */
class Server {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'hb-')))
  logged = []
  recipients = []
  identities = []
  log = Object.fromEntries(
    ['debug', 'info', 'warning', 'error'].map((level) => [
      level,
      (line) => this.logged.push(`${level}: ${line}`),
    ]),
  )

  constructor(now = START) {
    this.now = now
    mkdirSync(dirname(this.paths.history), { recursive: true })
    this.create()
    servers.push(this)
  }

  create() {
    this.file = new HistoryDb(this.paths.history)
    this.file.metadata.setStartTime(this.now)
    this.mark()
  }

  mark(restored = '') {
    const store = computeStoreIdDigest(buildStoreKeys(PREFIX))
    this.file.metadata.setCheckpoint({
      cursor: '0-0',
      replid: '',
      restored,
      tables: '',
      until: this.now,
      store,
    })
  }

  /** Records one change, a second after the previous one. */
  change(host, key, value) {
    this.now += 1000
    const text =
      value === undefined
        ? batchLineEncoders.delete('link', key)
        : batchLineEncoders.put('link', key, JSON.stringify({ value }))
    this.file.appendEntry({ id: `${this.now}-0`, host, seq: 1, changed: this.now, text })
    this.file.agents.add(host, this.now, JSON.stringify({ value }))
    this.mark()
  }

  compact() {
    for (const host of ['leaf01', 'leaf02']) compactHostLog(this.file, host, this.now)
  }

  backUp({ spareBytes = Number.MAX_SAFE_INTEGER, expireBeforeMs = 0 } = {}) {
    const { history: source, historyBackups: root } = this.paths
    return backUpHistory({
      source,
      root,
      log: this.log,
      recipients: this.recipients,
      expireBeforeMs,
      readSpareBytes: async () => spareBytes,
    })
  }

  encryptTo(...keys) {
    this.recipients = keys.map(({ recipient }) => recipient)
    this.identities = keys.slice(-1).map(({ privateKey }) => privateKey)
  }

  encryptEarlier(spareBytes = Number.MAX_SAFE_INTEGER) {
    const { paths, log, recipients } = this
    return encryptEarlierChains({
      root: paths.historyBackups,
      log,
      recipients,
      readSpareBytes: async () => spareBytes,
    })
  }

  stage(from) {
    const { backups } = findHistoryBackups(this.paths, join(from.paths.backup, 'a.gz'), PREFIX)
    return stageHistoryRestore(this.paths, backups, RESTORE_ID, from.identities)
  }

  /** Runs the importer until it is idle, or for a number of steps, as if netq-history then crashed. */
  async import(steps = Number.POSITIVE_INFINITY) {
    const importer = new HistoryImporter(dirname(this.paths.history), this.log, async () => {})
    try {
      for (let i = 0; i < steps; i++) if ((await importer.step(this.file)) === undefined) return
    } finally {
      importer.close()
    }
  }

  listStaged() {
    return readdirSync(dirname(this.paths.history)).filter((name) => !name.startsWith('history.db'))
  }

  remove() {
    this.file.close()
    rmSync(this.paths.root, { recursive: true })
  }
}

/** A new server that has restored the backups of `lost`. */
async function restore(lost, crashAfterSteps = 0) {
  const server = new Server(lost.now + 60_000)
  await server.stage(lost)
  server.mark(`${RESTORE_ID} 1 a.gz`)
  await server.import(crashAfterSteps)
  await server.import()
  return server
}

function expectSameHistory(restored, lost, from = START, until = lost.now) {
  for (let at = from; at <= until; at += 1000) {
    expect(readRowsAt(restored.file, at), `rows at +${at - START}`).toEqual(readRowsAt(lost.file, at))
    expect(restored.file.agents.readAllAt(at), `agents at +${at - START}`).toEqual(
      lost.file.agents.readAllAt(at),
    )
  }
}

/** A server with a base and two increments. */
async function createChain(...keys) {
  const server = new Server()
  server.encryptTo(...keys)
  let backup = await server.backUp()
  for (const value of [1, 2]) {
    server.change('leaf01', 'swp1', value)
    server.compact()
    backup = await server.backUp()
  }
  return { server, directory: backup.directory }
}

test('a restore recovers every point in time, whenever backups, compaction, pruning and a crash happened', async () => {
  const change = fc.tuple(
    fc.constantFrom('leaf01', 'leaf02'),
    fc.constantFrom('a', 'b'),
    fc.option(fc.nat(9), { nil: undefined }),
  )
  const step = fc.oneof(
    { weight: 2, arbitrary: change },
    fc.constantFrom('compact', 'backup', 'backup', 'prune'),
  )
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 10, maxLength: 30 }),
      fc.nat(6),
      async (steps, crashAfterSteps) => {
        const lost = new Server()
        for (const action of [...steps, ['leaf01', 'a', 1], 'backup']) {
          if (action === 'compact') lost.compact()
          else if (action === 'backup') await lost.backUp()
          else if (action === 'prune') {
            pruneBefore(lost.file, lost.now)
            lost.file.metadata.setStartTime(lost.now)
          } else lost.change(...action)
        }
        const restored = await restore(lost, crashAfterSteps)
        expect(restored.file.metadata.readStartTime()).toBe(lost.file.metadata.readStartTime())
        expectSameHistory(restored, lost, lost.file.metadata.readStartTime())
        expect(restored.file.metadata.readGaps()).toMatchObject([{ from: lost.now, until: restored.now }])
        expect(restored.listStaged()).toEqual([])
      },
    ),
    { numRuns: countRuns(15) },
  )
})

describe('a history backup', () => {
  test('after the first one writes only what changed, and leaves earlier files alone', async () => {
    const server = new Server()
    for (let i = 0; i < 500; i++)
      server.file.addChunk({ host: 'old', table: 'link', ms: i, bytes: Buffer.alloc(4000) })
    const { manifest, directory } = await server.backUp()
    const { mtimeMs } = statSync(join(directory, manifest.files[0].name))
    server.change('leaf01', 'swp1', 1)
    server.compact()
    const [base, ...added] = (await server.backUp()).manifest.files
    expect(base).toEqual(manifest.files[0])
    expect(statSync(join(directory, base.name))).toMatchObject({ mtimeMs, mode: 0o100640 })
    expect(sumFileSizes(added)).toBeLessThan(base.bytes / 20)
  })

  test('has the schema and the settings of the database in its base', async () => {
    const { server, directory } = await createChain()
    const readLayout = (path) => {
      using db = new DatabaseSync(path, { readOnly: true })
      return [
        db.prepare('select sql from sqlite_schema order by name').all(),
        db.prepare('select * from pragma_page_size, pragma_auto_vacuum, pragma_user_version').get(),
      ]
    }
    const source = readLayout(server.paths.history)
    const base = readLayout(join(directory, '000000.base'))
    expect(base).toEqual(source)
  })

  test('does not grow while nothing changes', async () => {
    const { server, directory } = await createChain()
    await server.backUp()
    const { length } = readdirSync(directory)
    for (let i = 0; i < 4; i++) await server.backUp()
    expect(readdirSync(directory)).toHaveLength(length)
  })

  test.each([
    [
      'a power loss rolled back rows that it had seen',
      ({ server }) => server.file.sql.run('update journal set nonce = nonce + 1'),
    ],
    ['one of its files is missing', ({ directory }) => rmSync(join(directory, '000001.delta'))],
    [
      'its deltas have grown large',
      async ({ server }) => {
        for (const ms of [0, 1]) {
          server.file.addChunk({ host: 'old', table: 'link', ms, bytes: Buffer.alloc(9 << 20) })
          await server.backUp()
        }
        server.file.sql.run("delete from piece where host = 'old'")
      },
    ],
  ])('is replaced by a full one if %s', async (_, cause) => {
    const chain = await createChain()
    await cause(chain)
    const { manifest, directory } = await chain.server.backUp()
    expect(manifest.files.map(({ name }) => name)).toEqual(['000000.base'])
    expect(listBackupChains(chain.server.paths.historyBackups)).toMatchObject([{ directory }])
    expectSameHistory(await restore(chain.server), chain.server)
  })

  test('fails without space, and the previous one stays', async () => {
    const { server, directory } = await createChain()
    const before = readdirSync(directory)
    server.change('leaf01', 'swp1', 3)
    await expect(server.backUp({ spareBytes: 0 })).rejects.toThrow(/previous history backup is unchanged/)
    expect(readdirSync(directory)).toEqual(before)
  })

  test('is not deleted for lack of space if the database has a corrupt page', async () => {
    const { server, directory } = await createChain()
    server.file.sql.run('update journal set nonce = nonce + 1')
    const [{ rootpage }] = server.file.sql.all("select rootpage from sqlite_schema where name = 'piece_of'")
    server.file.sql.all('pragma wal_checkpoint(truncate)')
    const pageBytes = server.file.sql.pragma('page_size')
    const bytes = readFileSync(server.paths.history)
    writeFileSync(server.paths.history, bytes.fill(7, (rootpage - 1) * pageBytes, rootpage * pageBytes))
    await expect(server.backUp({ spareBytes: 5000 })).rejects.toThrow(/failed verification|malformed/)
    expect(listBackupChains(server.paths.historyBackups)).toMatchObject([{ directory }])
  })

  test('is not made while a restore imports history', async () => {
    const server = new Server()
    await server.stage((await createChain()).server)
    expect(await server.backUp()).toBeUndefined()
    expect(server.logged).toEqual([expect.stringContaining('a restore is still importing history')])
  })

  test('continues after a run that was killed before it wrote its manifest', async () => {
    const { server, directory } = await createChain()
    for (const name of ['000003.delta', '000003.delta.new', '000003.tail.new'])
      writeFileSync(join(directory, name), 'torn')
    server.change('leaf01', 'swp1', 3)
    expect((await server.backUp()).directory).toBe(directory)
    expectSameHistory(await restore(server), server)
  })

  test('of a database that was lost survives the backups of its successor until it expires', async () => {
    const { server, directory } = await createChain()
    const oldRows = readRowsAt(server.file, server.now)
    const oldUntil = server.now
    server.file.close()
    rmSync(server.paths.history)
    server.now += 600_000
    server.create()
    server.change('leaf02', 'swp9', 9)
    await server.backUp({ expireBeforeMs: START })
    const restored = await restore(server)
    expect(readRowsAt(restored.file, oldUntil)).toEqual(oldRows)
    expectSameHistory(restored, server, server.file.metadata.readStartTime())
    utimesSync(directory, 0, 0)
    await server.backUp({ expireBeforeMs: START })
    expect(listBackupChains(server.paths.historyBackups)).toHaveLength(1)
  })
})

describe('a restore of the history', () => {
  test('finds the backup beside the store backup, and none of another cluster', async () => {
    const { server } = await createChain()
    const copy = join(server.paths.root, 'usb')
    cpSync(server.paths.olderBackups, copy, { recursive: true })
    const { paths } = new Server()
    expect(findHistoryBackups(paths, join(copy, 'a.gz'), PREFIX).backups).toHaveLength(1)
    expect(findHistoryBackups(paths, join(copy, 'a.gz'), `nq:${'cd'.repeat(12)}:`).backups).toEqual([])
  })

  test('names a chain that it leaves out, and is not blocked by one that is still being written', async () => {
    const { server, directory } = await createChain()
    const find = () => findHistoryBackups(server.paths, join(server.paths.backup, 'a.gz'), PREFIX)
    const other = `${directory}0`
    cpSync(directory, other, { recursive: true })
    rmSync(join(other, '000000.base'))
    expect(find()).toMatchObject({ backups: [{ directory }], problems: [expect.stringContaining(other)] })
    rmSync(directory, { recursive: true })
    for (const name of readdirSync(other)) rmSync(join(other, name))
    expect(find()).toEqual({ backups: [], problems: [`${other} has no manifest`] })
  })

  test.each([
    ['is unchanged', {}, true],
    ['was pruned by its retention', { begin: 500, retainedFrom: 500 }, true],
    ['was pruned further than that', { begin: 500 }, false],
    ['has a corrupt chunk', { hasCorruption: true }, false],
    ['was replaced', { id: 'b' }, false],
  ])('needs the backup only if it adds something: the local database %s', (_, change, isContained) => {
    const local = { id: 'a', begin: 100, retainedFrom: 0, ...change }
    expect(isBackupInLocalHistory(local, { databaseId: 'a', manifest: { beginMs: 100 } })).toBe(isContained)
  })

  test('falls back to the previous run if a copy lacks the newest files', async () => {
    const { server, directory } = await createChain()
    rmSync(join(directory, '000002.tail'))
    const restored = await restore(server)
    expectSameHistory(restored, server, START, START + 1000)
    expect(restored.file.metadata.readGaps()).toMatchObject([{ from: START + 1000 }])
  })

  test.each([
    [
      'a flipped bit',
      '000001.delta',
      (bytes) => bytes.with(-1, bytes.at(-1) ^ 1),
      /does not match its checksum/,
    ],
    ['a truncated base', '000000.base', (bytes) => bytes.subarray(0, 100), /has 100 bytes instead of/],
    ['a newer format', '000002.json', () => '{"formatVersion":3}', /has format version 3/],
  ])('refuses %s', async (_, name, change, message) => {
    const { server, directory } = await createChain()
    writeFileSync(join(directory, name), change(readFileSync(join(directory, name))))
    await expect(restore(server)).rejects.toThrow(message)
  })

  test('reports a chunk that was already corrupt as unknown, and imports the rest', async () => {
    const { server } = await createChain()
    server.change('leaf02', 'swp2', 5)
    corruptChunk(server.file, 1)
    await server.backUp()
    const { file: db } = await restore(server)
    expect(db.metadata.readCorruptRanges()).toMatchObject([{ host: 'leaf01', table: 'link' }])
    expect(readStateAt(db, 'leaf02', 'link', server.now).size).toBe(1)
  })

  test('imports nothing unless the store was restored, and deletes the staged files later', async () => {
    const server = new Server(Date.now())
    await server.stage((await createChain()).server)
    await server.import()
    expect(server.file.metadata.readStartTime()).toBe(server.now)
    expect(server.listStaged()).not.toEqual([])
    server.now += 2 * 3_600_000
    server.mark()
    await server.import()
    expect(server.listStaged()).toEqual([])
  })

  test('leaves recorded history as it is', async () => {
    const { server: other } = await createChain()
    const server = new Server()
    for (const value of [7, 8, 9]) server.change('leaf01', 'swp1', value)
    const before = readRowsAt(server.file, START + 2000)
    await server.stage(other)
    server.mark(`${RESTORE_ID} 1 a.gz`)
    await server.import()
    expect(readRowsAt(server.file, START + 2000)).toEqual(before)
    expect(server.listStaged()).toEqual([])
  })
})

describe('an encrypted history backup', () => {
  const keyDirectory = mkdtempSync(join(tmpdir(), 'hk-'))
  const alice = generateAgeKey(join(keyDirectory, 'alice'))
  const bob = generateAgeKey(join(keyDirectory, 'bob'))
  afterAll(() => rmSync(keyDirectory, { recursive: true }))

  /** Lists the files below the backup directory that are neither manifests nor in the age format. */
  const listClearText = ({ paths }) =>
    readdirSync(paths.historyBackups, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !entry.name.endsWith('.json'))
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => !readFileSync(path, 'latin1').startsWith('age-encryption.org/v1\n'))

  test("is incremental, restores, and opens with Debian's age and each key", async () => {
    const { server, directory } = await createChain(alice, bob)
    for (let i = 0; i < 4; i++) await server.backUp()
    expect(readdirSync(directory).filter((name) => !name.endsWith('.json'))).toEqual(
      ['0.base', '1.delta', '2.delta', '4.tail', '5.tail', '6.tail'].map((name) => `00000${name}.age`),
    )
    expect(listClearText(server)).toEqual([])
    for (const key of [alice, bob])
      expect(decryptWithAge(join(directory, '000000.base.age'), key).toString('latin1', 0, 15)).toBe(
        'SQLite format 3',
      )
    expectSameHistory(await restore(server), server)
  })

  test.each([
    ['full', () => undefined],
    ['incremental', (server) => server.backUp()],
  ])('leaves no clear text if a run that is %s is killed', async (_, prepare) => {
    const server = new Server()
    server.encryptTo(alice)
    await prepare(server)
    server.change('leaf01', 'swp1', 1)
    // The process kills itself when SQLite has written the whole copy.
    const script = `
      import { DatabaseSync } from 'node:sqlite'
      import { backUpHistory } from '${join(import.meta.dirname, '../../../../src/history/backup/create.ts')}'
      const { exec } = DatabaseSync.prototype
      DatabaseSync.prototype.exec = function (sql) {
        exec.call(this, sql)
        if (sql.startsWith('commit')) process.kill(process.pid, 'SIGKILL')
      }
      const [source, root, ...recipients] = process.argv.slice(1)
      await backUpHistory({ source, root, recipients, log: console, readSpareBytes: async () => 2 ** 30 })`
    const { history, historyBackups } = server.paths
    const args = ['--input-type=module', '--eval', script, history, historyBackups, alice.recipient]
    const { signal, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    expect(signal, stderr).toBe('SIGKILL')
    expect(listClearText(server)).toEqual([])
    await server.backUp()
    expectSameHistory(await restore(server), server)
  })

  test('is refused without its key, or with another one, before anything is staged', async () => {
    const { server } = await createChain(alice)
    const { backups } = findHistoryBackups(server.paths, join(server.paths.backup, 'a.gz'), PREFIX)
    await expect(requireHistoryKeys(backups, [])).rejects.toThrow(/^The history backup \S+ is encrypted\. To/)
    await expect(requireHistoryKeys(backups, [bob.privateKey])).rejects.toThrow(
      `is encrypted to another key. Add the private key for ${alice.recipient} to the identity file`,
    )
    await requireHistoryKeys(backups, [bob.privateKey, alice.privateKey])
  })

  test('is refused with a flipped bit', async () => {
    const { server, directory } = await createChain(alice)
    const path = join(directory, '000001.delta.age')
    const bytes = readFileSync(path)
    writeFileSync(path, bytes.with(-1, bytes.at(-1) ^ 1))
    await expect(restore(server)).rejects.toThrow(/is unusable: \S+ is truncated or corrupt/)
  })

  test('starts over when the recipients change, and has version 1 again without any', async () => {
    const { server } = await createChain(alice)
    server.encryptTo(alice, bob)
    expect((await server.backUp()).manifest).toMatchObject({
      formatVersion: 2,
      files: [{ name: '000000.base.age' }],
    })
    expectSameHistory(await restore(server), server)
    server.encryptTo()
    expect((await server.backUp()).manifest).toMatchObject({
      formatVersion: 1,
      files: [{ name: '000000.base' }],
    })
    expect(listBackupChains(server.paths.historyBackups)).toHaveLength(1)
  })

  test('replaces an earlier one in place, after interrupted attempts too, and keeps its expiry', async () => {
    const { server, directory } = await createChain()
    const base = readFileSync(join(directory, '000000.base'))
    for (const name of ['000003.tail.new', '000000.base.age', '000001.delta.age.new'])
      writeFileSync(join(directory, name), 'torn')
    mkdirSync(`${directory}0`)
    writeFileSync(join(`${directory}0`, '000000.base.new'), 'torn')
    utimesSync(directory, 1000, 1000)
    server.encryptTo(alice)
    await server.encryptEarlier()
    expect(listClearText(server)).toEqual([])
    expect(statSync(directory).mtimeMs).toBe(1_000_000)
    // As if it had been killed between its manifest and the removal of the clear text.
    writeFileSync(join(directory, '000000.base'), base)
    expect(listUnencryptedChains(server.paths.historyBackups)).toHaveLength(1)
    await server.encryptEarlier()
    expect(listClearText(server)).toEqual([])
    expect(decryptWithAge(join(directory, '000000.base.age'), alice).equals(base)).toBe(true)
    expectSameHistory(await restore(server), server)
    server.change('leaf01', 'swp1', 3)
    expect((await server.backUp()).directory).toBe(directory)
    expectSameHistory(await restore(server), server)
  })

  test.each([
    ['is corrupt', (path) => writeFileSync(path, readFileSync(path).fill(0)), undefined, 'its checksum'],
    ['does not fit twice', () => {}, 0, 'of free disk space'],
  ])('is not made from an earlier one that %s', async (_, damage, spareBytes, reason) => {
    const { server, directory } = await createChain()
    damage(join(directory, '000002.delta'))
    const before = readdirSync(directory)
    server.encryptTo(alice)
    await server.encryptEarlier(spareBytes)
    expect(readdirSync(directory)).toEqual(before)
    expect(server.logged.at(-1)).toMatch(new RegExp(`^warning: .* it remains unencrypted: .*${reason}$`))
    await server.backUp()
    expect(listClearText(server)).toEqual([])
  })
})
