import { randomBytes } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { flushAof, readReplicationPosition } from '../../../../src/store/aof/flush.ts'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  formatIncrementName,
  readAofManifest,
} from '../../../../src/store/aof/format.ts'
import { inspectAof } from '../../../../src/store/aof/inspect.ts'
import { recordRepairedAof } from '../../../../src/store/aof/live-aof.ts'
import { cutAof, repairAof } from '../../../../src/store/aof/repair.ts'
import { MIN_WORDS_BY_COMMAND } from '../../../../src/store/aof/scan.ts'
import { readSyncedPosition, SYNCED_POSITION_FILE } from '../../../../src/store/aof/synced-position.ts'
import { startStore } from '../../../support/redis.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'
import { until } from '../../../support/until.ts'

const FIRST = 'appendonly.aof.1.incr.aof'
const SECOND = 'appendonly.aof.2.incr.aof'
const VERSION = { epoch: 3, marker: 7 }
const command = (...words: string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`
const transaction = (...commands: string[]) => command('MULTI') + commands.join('') + command('EXEC')
const SET = command('SET', 'key', 'value')

let store: Awaited<ReturnType<typeof startStore>>
let live: string
/** A data directory with a copy of the files as they were when Redis confirmed them. */
let copy: string
let directory: string
let confirmedBytes: number
let heartbeatMs: number

async function flush(): Promise<void> {
  const position = await readReplicationPosition(store.admin)
  await flushAof(store.admin, store.paths.redisData, position, 10_000, async () => VERSION)
}

beforeAll(async () => {
  store = await startStore()
  live = join(store.paths.redisData, AOF_DIRECTORY)
  await store.admin.call('FCALL', 'netq_marker', 0, 3, 0, 0, 'test')
  heartbeatMs = Number(await store.admin.hget(`${store.secrets.prefix}c:cluster`, 'marker-time'))
  await flush()
  // Larger than a chunk, and recorded by continuing the first checksum.
  await store.admin.multi().set('large', 'x'.repeat(1_500_000)).set('last', 'confirmed').exec()
  await flush()
  confirmedBytes = statSync(join(live, FIRST)).size
})
afterAll(() => store.stop())
beforeEach(() => {
  copy = mkdtempSync(join(tmpdir(), 'aof-'))
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
  directory = join(copy, AOF_DIRECTORY)
  cpSync(live, directory, { recursive: true })
})

const append = (text: string, name = FIRST) => appendFileSync(join(directory, name), text, 'latin1')
function edit(name: string, change: (text: string) => string): void {
  writeFileSync(join(directory, name), change(readFileSync(join(directory, name), 'latin1')), 'latin1')
}
const findBase = () => readdirSync(directory).find((name) => name.includes('.base.'))!

describe('beyond the synced position', () => {
  test('intact commands stay', async () => {
    append(SET + transaction(SET, command('hset', 'key', 'field', 'a\tb\n')))
    expect(await inspectAof(directory)).toEqual({})
  })

  test.each([
    ['a missing end', SET.slice(0, -3)],
    ['an open transaction', command('MULTI') + SET],
    ['zeros from inside a command on', SET.slice(0, 20) + '\0'.repeat(5000)],
    ['zeros in place of whole commands', '\0'.repeat(SET.length) + SET],
    ['zeros inside a value', command('SET', 'key', `a${'\0'.repeat(4096)}b`) + SET],
    ['garbage', randomBytes(4096).toString('latin1') + SET],
    ['garbage inside a value', command('SET', 'key', randomBytes(4096).toString('latin1')) + SET],
    ['a stale block inside a value', command('SET', 'key', SET.repeat(10)) + SET],
    ['a garbled length', `*3\r\n$3\r\nSET\r\n$${'9'.repeat(30)}\r\n${SET}`],
    ['a command that netq never writes', command('FLUSHALL') + SET],
    ['a command without its arguments', command('HSET', 'key') + SET],
    ['damage inside a transaction', transaction(SET, '\0'.repeat(512), SET) + SET],
    ['the end of a transaction without its start', command('EXEC') + SET],
  ])('%s is cut off', async (_, tail) => {
    append(SET + tail)
    const { damage, cut } = await inspectAof(directory)
    expect([damage, cut]).toEqual([undefined, { lengths: { [FIRST]: confirmedBytes + SET.length } }])
    await cutAof(copy, cut!)
    expect(await inspectAof(directory)).toEqual({})
  })

  test.each([
    ['has commands that may follow a gap', () => append(SET, SECOND)],
    ['is missing', () => {}],
  ])('a new increment that %s starts empty', async (_, create) => {
    append(`file ${SECOND} seq 2 type i\n`, AOF_MANIFEST)
    create()
    expect(await inspectAof(directory)).toEqual({ cut: { lengths: { [SECOND]: 0 } } })
  })

  test('without room for a copy, the tail is kept beside the file', async () => {
    const small = mkdtempSync(join(copy, 'small-'))
    mountSmallDisk(small, '2m')
    append('garbage')
    cpSync(directory, join(small, AOF_DIRECTORY), { recursive: true })
    await cutAof(small, (await inspectAof(directory)).cut!)
    expect(await inspectAof(join(small, AOF_DIRECTORY))).toEqual({})
    expect(readFileSync(join(small, AOF_DIRECTORY, `${FIRST}.tail`), 'utf8')).toBe('garbage')
  })

  test('every command that the functions write is recognized', async () => {
    const lua = join(import.meta.dirname, '../../../../src/store/lua')
    const source = readdirSync(lua).map((name) => readFileSync(join(lua, name), 'utf8'))
    const names = new Set([...source.join().matchAll(/call\('([A-Z]+)'/g)].map(([, name]) => name!))
    const commands = (await store.admin.call('COMMAND', 'INFO', ...names)) as [string, number, string[]][]
    const writes = commands
      .filter(([, , flags]) => flags.includes('write'))
      .map(([name]) => name.toUpperCase())
    expect(writes).toContain('XADD')
    expect(writes.filter((name) => !MIN_WORDS_BY_COMMAND.has(name))).toEqual([])
  })
})

describe('before the synced position', () => {
  const lastTransaction = (text: string) => text.lastIndexOf(command('MULTI'))

  test.each<[string, (text: string) => string]>([
    ['an end that is missing after a whole command', (text) => text.slice(0, lastTransaction(text))],
    ['zeros in place of the end', (text) => text.slice(0, lastTransaction(text)).padEnd(text.length, '\0')],
    ['zeros inside a value', (text) => text.replace('x'.repeat(4096), '\0'.repeat(4096))],
  ])('%s is damage, with the time up to which the data is intact', async (_, change) => {
    const intactBytes = lastTransaction(readFileSync(join(directory, FIRST), 'latin1'))
    edit(FIRST, change)
    expect(await inspectAof(directory)).toEqual({
      damage: { file: FIRST, confirmed: VERSION, intactUntil: heartbeatMs },
      cut: { lengths: { [FIRST]: intactBytes } },
    })
  })

  test.each([
    ['a changed letter', () => edit(FIRST, (text) => text.replace('confirmed', 'confirmee'))],
    ['a missing increment', () => rmSync(join(directory, FIRST))],
  ])('%s leaves only the base', async (_, damage) => {
    damage()
    expect(await inspectAof(directory)).toMatchObject({
      damage: { file: FIRST },
      cut: { lengths: { [FIRST]: 0 } },
    })
  })

  test('an empty base, which Redis would load, leaves nothing', async () => {
    truncateSync(join(directory, findBase()))
    expect(await inspectAof(directory)).toEqual({ damage: { file: findBase(), confirmed: VERSION } })
  })

  test('a hole is no damage, and its removal keeps the position valid', async () => {
    edit(FIRST, (text) => text.replace(command('MULTI'), (multi) => '\0'.repeat(100) + multi))
    expect(await inspectAof(directory)).toEqual({})
    expect(await repairAof(copy)).toBe(100)
    expect(await inspectAof(directory)).toEqual({})
  })

  test.each<[string, () => void]>([
    ['zeros', () => edit(AOF_MANIFEST, (text) => '\0'.repeat(text.length))],
    ['without its last line', () => edit(AOF_MANIFEST, (text) => text.replace(/.* type i.*\n/, ''))],
    ['missing', () => rmSync(join(directory, AOF_MANIFEST))],
  ])('a manifest that is %s is rebuilt', async (_, damage) => {
    damage()
    const { cut, ...rest } = await inspectAof(directory)
    expect(rest).toEqual({})
    await cutAof(copy, cut!)
    expect(readAofManifest(directory)).toBe(`file ${findBase()} seq 1 type b\nfile ${FIRST} seq 1 type i\n`)
  })
})

test('files without a position are left to Redis, and any cut that they need is a loss', async () => {
  rmSync(join(directory, SYNCED_POSITION_FILE))
  append('garbage')
  expect(await inspectAof(directory)).toEqual({})
  expect(await inspectAof(directory, async () => false)).toEqual({
    damage: { file: FIRST, intactUntil: heartbeatMs },
    cut: { lengths: { [FIRST]: confirmedBytes } },
  })
})

test.each<[string, (text: string) => string]>([
  ['zeroed', (text) => '\0'.repeat(text.length)],
  ['emptied', () => ''],
  ['cut after its first slot', (text) => text.slice(0, 4096)],
])('a position that is %s is damage, whose repair keeps all that parses', async (_, change) => {
  edit(SYNCED_POSITION_FILE, change)
  expect(await inspectAof(directory)).toEqual({
    damage: { file: SYNCED_POSITION_FILE, intactUntil: heartbeatMs },
    cut: { lengths: {} },
  })
})

describe('with an earlier increment', () => {
  const addIncrements = async (count: number) => {
    for (let sequence = 2; sequence < 2 + count; sequence++) {
      append(SET, formatIncrementName(sequence))
      append(`file ${formatIncrementName(sequence)} seq ${sequence} type i\n`, AOF_MANIFEST)
    }
    await recordRepairedAof(directory, VERSION)
    expect(await inspectAof(directory)).toEqual({})
  }

  test.each<[string, (text: string) => string]>([
    ['emptied', () => ''],
    ['zeroed', (text) => '\0'.repeat(text.length)],
    ['altered', (text) => text.replace('confirmed', 'confirmee')],
    ['cut after a command', (text) => text.slice(0, text.lastIndexOf(command('MULTI')))],
    ['extended', (text) => text + SET],
  ])('one that is %s is damage, and the later one is dropped', async (_, change) => {
    await addIncrements(1)
    edit(FIRST, change)
    expect(await inspectAof(directory)).toMatchObject({
      damage: { file: FIRST, confirmed: VERSION },
      cut: { lengths: { [SECOND]: 0 } },
    })
  })

  test('a hole in it is no damage', async () => {
    await addIncrements(1)
    edit(FIRST, (text) => text.replace(command('MULTI'), (multi) => '\0'.repeat(100) + multi))
    expect(await inspectAof(directory)).toEqual({})
  })

  test('a manifest that omits it is rebuilt', async () => {
    await addIncrements(2)
    edit(AOF_MANIFEST, (text) => text.replace(/.*aof\.2\.incr.*\n/, ''))
    expect((await inspectAof(directory)).cut?.files).toContain(SECOND)
  })

  test('the increments of more failed rewrites than a slot can list are all covered', async () => {
    await addIncrements(70)
    truncateSync(join(directory, formatIncrementName(60)))
    expect((await inspectAof(directory)).damage).toBeDefined()
  })

  test('a position of release 0.4.0 still starts, and still guards the last increment', async () => {
    await addIncrements(1)
    const { serial, base, first, last, bytes, checksum, offset, inode, version } =
      readSyncedPosition(directory)!
    const json = JSON.stringify({ serial, base, first, last, bytes, checksum, offset, inode, version })
    edit(SYNCED_POSITION_FILE, () => `${`${crc32(json)} ${json}`.padEnd(4095)}\n`.repeat(2))
    expect(await inspectAof(directory)).toEqual({})
    truncateSync(join(directory, SECOND))
    expect((await inspectAof(directory)).damage?.file).toBe(SECOND)
  })
})

test('a base of another time, which Redis would load, leaves nothing', async () => {
  edit(findBase(), (text) => `${text.slice(0, -8)}checksum`)
  expect(await inspectAof(directory)).toEqual({ damage: { file: findBase(), confirmed: VERSION } })
})

test('an empty snapshot is not offered as intact data', async () => {
  truncateSync(join(directory, FIRST))
  expect((await inspectAof(directory)).damage).toEqual({ file: FIRST, confirmed: VERSION })
})

test('a torn write of the position leaves the previous one', async () => {
  const { serial, bytes } = readSyncedPosition(directory)!
  edit(SYNCED_POSITION_FILE, (text) => text.replace(`"bytes":${bytes}`, `"bytes":${bytes + 1}`))
  expect(readSyncedPosition(directory)?.serial).toBe(serial - 1)
  expect(await inspectAof(directory)).toEqual({})
})

test('after a rewrite, the position of the replaced files confirms nothing of the new increment', async () => {
  await store.admin.bgrewriteaof()
  await until(
    'the rewrite has ended',
    () => !readdirSync(live).includes(FIRST) && readdirSync(live).length === 4,
  )
  rmSync(directory, { recursive: true })
  cpSync(live, directory, { recursive: true })
  append(`${SET}garbage`, SECOND)
  expect(await inspectAof(directory)).toEqual({ cut: { lengths: { [SECOND]: SET.length } } })
  await store.admin.set('after', 'the rewrite')
  await flush()
  expect(readSyncedPosition(live)).toMatchObject({ last: 2, bytes: statSync(join(live, SECOND)).size })
})

test('a base is as old as its snapshot, not as its copy', async () => {
  utimesSync(join(directory, findBase()), 2 ** 32, 2 ** 32)
  truncateSync(join(directory, SECOND))
  const { intactUntil } = (await inspectAof(directory)).damage!
  expect(intactUntil).toBeGreaterThan(heartbeatMs - 2000)
  expect(intactUntil).toBeLessThanOrEqual(Date.now())
})
