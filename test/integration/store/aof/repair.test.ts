import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { Redis } from 'ioredis'
import { describe, expect, it, onTestFinished } from 'vitest'
import { endChild } from '../../../../lab/util/child.ts'
import { repairAof, stripAofHoles } from '../../../../src/store/aof/repair.ts'
import { connect } from '../../../support/connection.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'
import { until } from '../../../support/until.ts'

const command = (...words: string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`

/** Strips the holes nine times, feeding the input in chunks of 1 to 9 bytes. */
async function stripInChunks(text: string): Promise<string[]> {
  const bytes = Buffer.from(text)
  return Promise.all(
    Array.from({ length: 9 }, async (_, i) => {
      const chunks: Buffer[] = []
      for (let at = 0; at < bytes.length; at += i + 1) chunks.push(bytes.subarray(at, at + i + 1))
      const output: Buffer[] = []
      for await (const part of stripAofHoles(Readable.from(chunks))) output.push(part)
      return Buffer.concat(output).toString()
    }),
  )
}

describe('stripAofHoles', () => {
  it.each([
    ['a hole between two commands', `${command('SET', 'a', '1')}\0\0\0${command('SET', 'b', '2')}`],
    ['a hole at the end', `${command('SET', 'a', '1')}${command('SET', 'b', '2')}\0\0`],
    ['holes at the start, middle and end', `\0${command('SET', 'a', '1')}\0\0${command('SET', 'b', '2')}\0`],
  ])('removes %s', async (_, text) => {
    const expected = `${command('SET', 'a', '1')}${command('SET', 'b', '2')}`
    expect(new Set(await stripInChunks(text))).toEqual(new Set([expected]))
  })

  it.each([
    ['zeros inside a value', command('RESTORE', 'a', '0', '\0\0\r\n\0*1\r\n\0')],
    ['a truncated value', `${command('SET', 'a', '1')}*2\r\n$9\r\nab\0\0`],
    ['data that is not an AOF', `REDIS0010\0\0\0*1\r\n\0${'x'.repeat(300)}\0`],
    ['a timestamp annotation', `#TS:1795484233\r\n${command('SET', 'a', 'ä')}`],
    ['an empty file', ''],
  ])('preserves %s', async (_, text) => {
    expect(new Set(await stripInChunks(text))).toEqual(new Set([text]))
  })
})

/** A Redis whose data directory is on a small disk. */
class SmallDiskRedis {
  readonly directory = mkdtempSync(join(tmpdir(), 'small-'))
  readonly filler = join(this.directory, 'filler')
  private readonly socket = join(this.directory, 'sock')
  private child: ChildProcess | undefined

  constructor() {
    onTestFinished(() => rmSync(this.directory, { recursive: true, force: true }))
    mountSmallDisk(this.directory, '512k')
    onTestFinished(() => this.kill())
  }

  get log(): string {
    return readFileSync(join(this.directory, 'log'), 'utf8')
  }

  start(): void {
    const data = join(this.directory, 'data')
    mkdirSync(data, { recursive: true })
    const settings = {
      port: '0',
      unixsocket: this.socket,
      dir: data,
      save: '',
      appendonly: 'yes',
      appendfsync: 'everysec',
    }
    const words = Object.entries({ ...settings, logfile: join(this.directory, 'log') })
    this.child = spawn(
      'redis-server',
      words.flatMap(([name, value]) => [`--${name}`, value]),
      {
        stdio: 'ignore',
      },
    )
  }

  async redis(): Promise<Redis> {
    let redis: Redis | undefined
    await until('Redis responds', async () => {
      redis = await connect({ path: this.socket })
      return true
    })
    onTestFinished(() => redis!.disconnect())
    return redis!
  }

  async kill(): Promise<void> {
    if (this.child) await endChild(this.child)
  }

  get hasExited(): boolean {
    return this.child!.exitCode !== null
  }
}

describe('a full disk', () => {
  it('leaves a hole that stops Redis from loading the AOF, and repairAof removes it without data loss', async () => {
    const disk = new SmallDiskRedis()
    disk.start()
    const redis = await disk.redis()
    await redis.set('before', '1')
    // After a rewrite, Redis writes to a file that it created itself, which is not in append mode.
    await redis.bgrewriteaof()
    await until('the AOF rewrite has finished', async () =>
      /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await redis.info('persistence')),
    )
    // Leave so little space that a write is cut short.
    writeFileSync(disk.filler, Buffer.alloc(300 * 1024, 1))
    const value = 'v'.repeat(1000)
    const acknowledged = new Set<string>()
    for (let i = 0; i < 1000; i++) {
      const key = `key${i}`
      const isAccepted = await redis.set(key, value).then(
        () => true,
        () => false,
      )
      if (!isAccepted) break
      acknowledged.add(key)
    }
    expect(await redis.info('persistence')).toContain('aof_last_write_status:err')
    rmSync(disk.filler)
    await until('Redis writes again', async () => {
      await redis.set('after', '1')
      return /aof_last_write_status:ok/.test(await redis.info('persistence'))
    })
    await disk.kill()

    disk.start()
    await until('Redis has exited', () => disk.hasExited)
    expect(disk.log).toContain('Bad file format reading the append only file')

    expect(await repairAof(join(disk.directory, 'data'))).toBeGreaterThan(0)
    expect(
      readdirSync(join(disk.directory, 'data/appendonlydir')).filter((name) => /mended/.test(name)),
    ).toEqual([])
    disk.start()
    const restarted = await disk.redis()
    await until('the AOF is loaded', async () => (await restarted.get('after')) === '1')
    expect(await restarted.get('before')).toBe('1')
    for (const key of acknowledged) expect(await restarted.get(key)).toBe(value)
    expect(await repairAof(join(disk.directory, 'data'))).toBe(0)
  })
})
