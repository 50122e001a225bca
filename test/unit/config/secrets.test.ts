import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import {
  ensureSecrets,
  generateSecrets,
  readSecrets,
  readServiceSecrets,
  repairSecrets,
} from '../../../src/config/secrets.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { skip } from '../../setup/skip.ts'

let paths: Paths
beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), 'se-'))
  paths = resolvePaths(root)
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
})

it('the services read what they need of the secrets of their server, and no more', () => {
  expect(readServiceSecrets(paths)).toBeUndefined()
  const { prefix, reader, notifier, ...others } = ensureSecrets(paths)
  expect(readServiceSecrets(paths)).toEqual({ prefix, reader, notifier })
  const text = readFileSync(paths.serviceSecrets, 'utf8')
  for (const secret of Object.values(others)) expect(text).not.toContain(secret)
  expect(statSync(paths.secrets).mode & 0o777).toBe(0o600)
  expect(statSync(paths.serviceSecrets).mode & 0o777).toBe(0o640)
})

it('they are those of the key, where they are of another one, not there, or damaged', () => {
  const first = ensureSecrets(paths)
  rmSync(paths.serviceSecrets)
  ensureSecrets(paths)
  expect(readServiceSecrets(paths)?.reader).toBe(first.reader)
  const { reader } = generateSecrets(paths)
  expect(reader).not.toBe(first.reader)
  expect(readServiceSecrets(paths)?.reader).toBe(reader)
  writeFileSync(paths.serviceSecrets, '{"prefix":')
  expect(() => readServiceSecrets(paths)).toThrow(/services\.json is damaged; .* systemctl restart cts-auth$/)
  ensureSecrets(paths)
  expect(readServiceSecrets(paths)?.reader).toBe(reader)
})

it('they belong to the group of the services, where there is one', () => {
  if (process.getuid?.() !== 0) skip('giving a file to a group needs root')
  mkdirSync(dirname(paths.users), { recursive: true })
  writeFileSync(paths.users, 'root:x:0:0::/:/bin/sh\nnetqd:x:61238:61239::/:/bin/false\n')
  ensureSecrets(paths)
  expect(statSync(paths.serviceSecrets)).toMatchObject({ uid: 0, gid: 61_239 })
})

it.each([
  ['a folder', () => mkdirSync(paths.secrets)],
  ['cut off', () => writeFileSync(paths.secrets, '{"key":"00')],
])(
  'where the file of the key is %s it comes back from its copy; without one a sentence says what to do',
  (_, damage) => {
    const first = ensureSecrets(paths)
    const told: string[] = []
    const damaged = () => {
      rmSync(paths.secrets, { recursive: true })
      damage()
      repairSecrets(paths, (sentence) => told.push(sentence))
    }
    damaged()
    expect(readSecrets(paths)).toEqual(first)
    expect(told.join()).toMatch(
      /^\S+secrets\.json was damaged, and is as before again, .* kept as \S+\.damaged-/,
    )
    // A member that joins another cluster has the key of that one.
    const second = generateSecrets(paths)
    damaged()
    expect(readSecrets(paths)).toEqual(second)
    rmSync(paths.secretsCopy)
    told.length = 0
    damaged()
    expect(() => readSecrets(paths)).toThrow(
      /secrets\.json is (damaged\. It was left|no file, and one belongs there)/,
    )
    expect(told).toEqual([])
  },
)
