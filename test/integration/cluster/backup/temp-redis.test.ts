import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { TempRedis } from '../../../../src/cluster/backup/temp-redis.ts'
import { skip } from '../../../setup/skip.ts'

const NETQD = 61_238

it('root loads a backup as the service user, in a directory that only root could have created', async () => {
  if (process.getuid?.() !== 0) skip('becoming another user needs root')
  const root = mkdtempSync(join(tmpdir(), 'sc-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  for (const path of [tmpdir(), root]) chmodSync(path, 0o711)
  const paths = resolvePaths(root)
  for (const path of [paths.users, paths.restoreTempDir]) mkdirSync(dirname(path), { recursive: true })
  writeFileSync(paths.users, `netqd:x:${NETQD}:${NETQD}::/:/bin/false\n`)
  mkdirSync(paths.restoreTempDir)
  const file = join(root, 'appendonly.aof.gz')
  writeFileSync(file, gzipSync('*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n'))
  const tempRedis = TempRedis.create(paths)
  try {
    await tempRedis.unpack(file)
    const [directory = ''] = readdirSync(paths.restoreTempDir)
    expect(statSync(join(paths.restoreTempDir, directory)).uid).toBe(0)
    const redis = await tempRedis.load(file)
    expect(await redis.get('a')).toBe('1')
    const [, pid = ''] = /^process_id:(\d+)/m.exec(await redis.info('server')) ?? []
    expect(statSync(`/proc/${pid}`)).toMatchObject({ uid: NETQD, gid: NETQD })
  } finally {
    await tempRedis.close()
  }
  expect(readdirSync(paths.restoreTempDir)).toEqual([])
  expect(existsSync(paths.backupTempDir)).toBe(false)
})

it('loads a backup under a root whose path is too long for a socket', async () => {
  const root = mkdtempSync(join(tmpdir(), 'sc-'.padEnd(100, 'x')))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  const file = join(root, 'appendonly.aof.gz')
  writeFileSync(file, gzipSync('*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n'))
  const tempRedis = TempRedis.create(resolvePaths(root))
  try {
    await tempRedis.unpack(file)
    expect(await (await tempRedis.load(file)).get('a')).toBe('1')
  } finally {
    await tempRedis.close()
  }
})
