import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { formatBackupName, listBackups } from '../../../../src/cluster/backup/files.ts'
import { hasClearTextSecrets } from '../../../../src/cluster/backup/format-label.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../../support/admin.ts'
import { RecordingAgents, runOn, spawnOn } from '../../../support/backups.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'
import { until } from '../../../support/until.ts'

const DAY_MS = 86_400_000

describe('on a standalone server', () => {
  let cluster: TestCluster
  let agents: RecordingAgents
  let others: RecordingAgents | undefined
  let server: LabServer
  beforeAll(async () => {
    cluster = new TestCluster(1)
    server = cluster.servers[0]!
    agents = new RecordingAgents()
    await cluster.start()
    agents.start(cluster.folder, cluster.addresses)
    await until('changes are acknowledged', () => agents.acknowledged() > 200)
  })
  afterEach(() => others?.stop())
  afterAll(async () => {
    await agents.stop()
    await cluster.end()
  })

  const restore = (...argv: string[]) => cluster.netq('ts01', 'config', 'ts', 'restore', ...argv)
  const names = () => listBackups(server.paths).map(({ name }) => name)
  const config = (text: string) => {
    mkdirSync(join(server.paths.netqConfig, '..'), { recursive: true })
    writeFileSync(server.paths.netqConfig, text)
  }
  /** Starts agents for one test and waits for their first acknowledgments. */
  const load = async (name: string) => {
    others = new RecordingAgents()
    others.start(cluster.folder, cluster.addresses, 2, name)
    await until('changes are acknowledged', () => others!.acknowledged() > 100)
    return others
  }
  test('keeps the newest and the older backups in separate directories, unreadable by other users', async () => {
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [first] = names()
    expect(first).toMatch(/^appendonly\.aof_master_\d{4}-\d\d-\d\d_\d{6}\.gz$/)
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [second] = names()
    const { backup, olderBackups, backupLog, backupTempDir } = server.paths
    expect(readdirSync(backup)).toEqual([second])
    expect(readdirSync(olderBackups)).toEqual([first])
    expect(statSync(join(backup, second!)).mode & 0o007).toBe(0)
    expect(listBackups(server.paths).map(hasClearTextSecrets)).toEqual([false, false])
    expect(readdirSync(backupTempDir)).toEqual([])
    const lines = readFileSync(backupLog, 'utf8').trim().split('\n')
    expect(lines).toEqual([first, second].map((name) => expect.stringContaining(`INFO: created ${name}: `)))
    const { out } = await cluster.netq('ts01', 'config', 'ts', 'show', 'backups')
    expect(out).toMatch(/^File +Made +On The +Size +Why\n-/)
    expect(out.match(/appendonly\.aof_master_\S+ +\d+s ago +master +[\d.]+ k?B +backup$/gm)).toHaveLength(2)
  })

  test('honors the interval, role and count settings', async () => {
    const before = names()
    expect(await runOn(server, 'cts-backup', '--due')).toMatchObject({ status: 0, err: '' })
    expect(names()).toEqual(before)
    config('netq-backup: {interval: 4m}\n')
    const refused = await runOn(server, 'cts-backup')
    expect(refused.err).toMatch(
      /ERROR: backup failed: .*line 1: `interval` must be a duration of at least 5m/,
    )
    expect(refused.status).toBe(1)
    expect(await runOn(server, 'cts-backup', 'now')).toMatchObject({
      status: 3,
      err: 'Usage: cts-backup [--due]\n',
    })
    config('netq-backup: {keep: 1, on: master}\n')
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    expect(names()).toHaveLength(1)
    config('')
  })

  test('creates a backup on request even if none is due, and reports a failure', async () => {
    const { backup, backupLog } = server.paths
    const before = names()
    // The service user can plant a symlink where root writes the request file.
    const roots = join(server.paths.root, 'of-root')
    writeFileSync(roots, 'kept')
    symlinkSync(roots, join(server.paths.backupTempDir, 'asked-for'))
    const { out, status } = await cluster.netq('ts01', 'config', 'ts', 'backup')
    expect(status).toBe(0)
    expect(readFileSync(roots, 'utf8')).toBe('kept')
    expect(names()).toHaveLength(before.length + 1)
    const created = `Created backup ${join(backup, names()[0]!)} (`
    expect(out).toMatch(/^ {2}creating and verifying the backup\n/)
    expect(out).toContain(created)
    config('netq-backup: {on: everywhere}\n')
    expect(await cluster.netq('ts01', 'config', 'ts', 'backup')).toMatchObject({
      status: 1,
      out: expect.stringContaining(
        `The backup failed; earlier backups are kept. For details, see ${backupLog}`,
      ),
    })
    config('')
  })

  test('a backup that is dated a year ahead neither hides the next one nor makes one due', async () => {
    const future = join(server.paths.olderBackups, formatBackupName('master', Date.now() + 365 * DAY_MS))
    copyFileSync(listBackups(server.paths)[0]!.path, future)
    const { out, status } = await cluster.netq('ts01', 'config', 'ts', 'backup')
    const after = names()
    expect(status).toBe(0)
    expect(out).toContain(`Created backup ${join(server.paths.backup, after[1]!)} (`)
    expect(await runOn(server, 'cts-backup', '--due')).toMatchObject({ status: 0 })
    expect(names()).toEqual(after)
    rmSync(future)
  })

  test('does not overwrite a backup from the same second', async () => {
    // These are more than the 12 newest, which alone would be kept.
    config('netq-backup: {keep: 48}\n')
    const [first] = listBackups(server.paths)
    const taken = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].map((s) => formatBackupName('master', Date.now() + s * 1000))
    for (const name of taken) copyFileSync(first!.path, join(server.paths.backup, name))
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [newest] = names()
    expect(names()).toEqual(expect.arrayContaining(taken))
    expect(taken).not.toContain(newest)
    for (const { path, name } of listBackups(server.paths))
      if (name === newest || taken.includes(name)) rmSync(path)
    config('')
  })

  test('succeeds when the disk for older backups is full, and leaves them in place', async () => {
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [newest] = names()
    const { backup, olderBackups } = server.paths
    mountSmallDisk(olderBackups, '16k')
    expect(() => writeFileSync(join(olderBackups, 'full'), Buffer.alloc(1 << 16))).toThrow(/ENOSPC/)
    const created = await runOn(server, 'cts-backup')
    expect(created).toMatchObject({ status: 0 })
    expect(created.err).toContain(
      `WARNING: cannot move ${join(backup, newest!)}; leaving it in place: ENOSPC`,
    )
    expect(readdirSync(olderBackups)).toEqual(['full'])
    expect(readdirSync(backup).sort()).toEqual(names().sort())
    expect(names()).toContain(newest)
  })

  test('a concurrent run fails at once, and a killed run leaves no partial files', async () => {
    const both = await Promise.all([runOn(server, 'cts-backup'), runOn(server, 'cts-backup')])
    const statuses = both.map(({ status }) => status)
    if (statuses.includes(1)) {
      expect(both.find(({ status }) => status === 1)!.err).toMatch(
        /is in use by process \d+; nothing was changed: another cts-backup is running/,
      )
    }
    expect(statuses).toContain(0)
    const before = names()
    // Kill it while its temporary Redis runs. That Redis listens on another socket, so cts-backup keeps
    // waiting.
    const earlier = join(cluster.folder, 'held')
    mkdirSync(earlier)
    writeFileSync(
      join(earlier, 'redis-server'),
      [
        '#!/bin/sh',
        'for word; do shift; case $word in s) word=$word.elsewhere ;; esac; set -- "$@" "$word"; done',
        `PATH=${process.env.PATH} exec redis-server "$@"`,
      ].join('\n'),
      { mode: 0o755 },
    )
    const child = spawnOn(server, 'cts-backup', earlier)
    const gone = new Promise((resolve) => child.once('exit', resolve))
    const { backupTempDir, backup } = server.paths
    await until('the temporary Redis runs', () =>
      readdirSync(backupTempDir).some((name) => existsSync(join(backupTempDir, name, 's.elsewhere'))),
    )
    child.kill('SIGKILL')
    await gone
    expect(names()).toEqual(before)
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    expect(names().slice(1)).toEqual(before)
    expect(readdirSync(backup)).toEqual([names()[0]])
    expect(readdirSync(backupTempDir)).toEqual([])
  })

  test('rejects an incomplete, foreign or newer backup before changing anything', async () => {
    const [good] = listBackups(server.paths)
    const bytes = readFileSync(good!.path)
    const directory = join(cluster.folder, 'others')
    mkdirSync(directory)
    const plain = gunzipSync(bytes)
    const set = '*3\r\n$3\r\nSET\r\n$3\r\nfoo\r\n$3\r\nbar\r\n'
    const get = '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n'
    const key = buildStoreKeys(readSecrets(server.paths)!.prefix).cluster
    const other = `*4\r\n$4\r\nHSET\r\n$${key.length}\r\n${key}\r\n$6\r\nformat\r\n$2\r\n99\r\n`
    const cases: [name: string, content: Buffer | string, message: RegExp][] = [
      ['cut.gz', bytes.subarray(0, bytes.length - 50), /is truncated\. Nothing was changed\.\n/],
      ['text.gz', 'not a backup', /is not a backup: it is not a gzip file\. Nothing was changed\.\n/],
      ['letter.gz', gzipSync('Dear operator'), /it does not contain Redis data\. Nothing was/],
      [
        'short.gz',
        gzipSync(plain.subarray(0, plain.length - 9)),
        /cannot be loaded: it is truncated\. Nothing/,
      ],
      [
        'app.gz',
        gzipSync(get + set),
        /is not a netq backup: it contains the key "foo"\. Nothing was changed/,
      ],
      [
        'new.gz',
        gzipSync(Buffer.concat([plain, Buffer.from(other)])),
        /format 99; this version reads format 2\)\. Nothing/,
      ],
      ['away.gz', '', /does not exist\. Nothing was changed/],
    ]
    const earlier = await agents.readAppliedSeqs(server)
    for (const [name, content, message] of cases) {
      if (content !== '') writeFileSync(join(directory, name), content)
      const { out, status } = await restore(join(directory, name), 'yes')
      expect(out, name).toMatch(message)
      expect(status, name).toBe(1)
    }
    const { out } = await restore('nothing.gz')
    expect(out).toMatch(
      /^nothing\.gz is neither a backup on this server.*Nothing was changed.*show backups\.?\n/,
    )
    for (const [host, seq] of await agents.readAppliedSeqs(server))
      expect(seq).toBeGreaterThanOrEqual(earlier.get(host)!)
    expect(readdirSync(server.paths.backupTempDir)).toEqual([])
  })

  test('a restore brings the state back, even on a server with different secrets', async () => {
    const testAgents = await load('kept')
    const whole = await testAgents.readAppliedSeqs(server)
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [{ path, name }] = listBackups(server.paths) as [ReturnType<typeof listBackups>[0]]
    const asOf = await testAgents.readAppliedSeqs(server)
    const before = testAgents.acknowledged()
    await until('more changes', () => testAgents.acknowledged() > before + 100)
    const { out, status } = await restore(name, 'yes')
    expect(out).toMatch(new RegExp(`Restored ${name} on ${server.address}\\.\n$`))
    expect(status).toBe(0)
    testAgents.pause()
    await testAgents.waitForAcks()
    expect(await testAgents.findViolations(server, whole)).toEqual([])

    // The restore also survives a restart: multi-write transactions in the AOF, including heartbeats, are
    // replayed.
    const marker = async () => {
      const { prefix } = readSecrets(server.paths)!
      return Number(await callAsAdmin(server, 'redis', 'HGET', buildStoreKeys(prefix).cluster, 'marker-n'))
    }
    const marked = await marker()
    await server.services.kill('redis')
    await until('Redis is back', async () => (await marker()) >= marked)
    // The agents resend what Redis had not written yet.
    await expect.poll(() => testAgents.findViolations(server, whole)).toEqual([])

    const other = new TestCluster(1)
    const [empty] = other.servers as [LabServer]
    try {
      await other.start()
      await until('it is a server', async () => (await other.allOk(empty)) === true)
      const result = await other.netq('ts01', 'config', 'ts', 'restore', path, 'yes')
      expect(result.out).toMatch(/Restored \S+ on \S+\.\n$/)
      for (const [host, seq] of await testAgents.readAppliedSeqs(empty)) {
        expect(seq).toBeGreaterThanOrEqual(whole.get(host)!)
        expect(seq).toBeLessThanOrEqual(asOf.get(host)!)
      }
      const keys = (await callAsAdmin(empty, 'redis', 'KEYS', '*')) as string[]
      const { prefix } = readSecrets(empty.paths)!
      expect(keys.filter((key) => !key.startsWith(prefix))).toEqual([])
    } finally {
      await other.end()
    }
  })

  test("supports NetQ's manual restore: stop, copy the file into the data directory, start", async () => {
    const testAgents = await load('page')
    const whole = await testAgents.readAppliedSeqs(server)
    expect(await runOn(server, 'cts-backup')).toMatchObject({ status: 0 })
    const [created] = listBackups(server.paths)
    const before = testAgents.acknowledged()
    await until('more changes', () => testAgents.acknowledged() > before + 100)
    await server.stop()
    const { redisData } = server.paths
    rmSync(join(redisData, 'appendonlydir'), { recursive: true })
    writeFileSync(
      join(redisData, 'appendonly.aof'),
      execFileSync('gunzip', ['-c', created!.path], { maxBuffer: 1 << 28 }),
    )
    await server.start()
    await until('changes are accepted again', () => testAgents.acknowledged() > before + 400)
    testAgents.pause()
    await testAgents.waitForAcks()
    expect(await testAgents.findViolations(server, whole)).toEqual([])
  })
})
