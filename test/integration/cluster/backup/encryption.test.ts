import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { writeSecretsKey } from '../../../../src/base/config/secrets-key.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { isAgeRecipient } from '../../../../src/base/text/parse/age-keys.ts'
import { buildKeyMember, findEmbeddedKey } from '../../../../src/cluster/backup/embedded-key.ts'
import {
  encryptFile,
  encryptSafetyCopies,
  openBackup,
  parseIdentityFile,
} from '../../../../src/cluster/backup/encryption.ts'
import { formatBackupName } from '../../../../src/cluster/backup/files.ts'
import { type AgeKey, decryptWithAge, encryptWithAge, generateAgeKey } from '../../../support/age.ts'

const CHUNK_BYTES = 65_536
const SECRETS_KEY = '5e'.repeat(32)

let directory: string
let alice: AgeKey
let bob: AgeKey
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'age-'))
  alice = generateAgeKey(join(directory, 'alice'))
  bob = generateAgeKey(join(directory, 'bob'))
})
afterEach(() => rmSync(directory, { recursive: true }))

async function decrypt(content: Buffer, ...keys: AgeKey[]): Promise<Buffer> {
  const path = join(directory, 'backup')
  writeFileSync(path, content)
  const text = keys.map((key) => readFileSync(key.path, 'utf8')).join('')
  return buffer(await openBackup(path, keys.length > 0 ? await parseIdentityFile(text) : []))
}

test.each([1, CHUNK_BYTES, 5 * CHUNK_BYTES + 1])(
  "Debian's age and netq decrypt each other's files of %i bytes",
  async (bytes) => {
    const content = randomBytes(bytes)
    const path = join(directory, String(bytes))
    writeFileSync(path, content)
    await encryptFile(path, `${path}.age`, [alice.recipient, bob.recipient], SECRETS_KEY)
    const withKey = Buffer.concat([buildKeyMember(SECRETS_KEY), content])
    for (const key of [alice, bob]) expect(decryptWithAge(`${path}.age`, key).equals(withKey)).toBe(true)
    expect((await decrypt(encryptWithAge(content, bob), alice, bob)).equals(content)).toBe(true)
  },
)

test('gzip skips the secrets key, which only the start of a backup has', () => {
  const data = gzipSync('the store')
  const withKey = Buffer.concat([buildKeyMember(SECRETS_KEY), data])
  expect(execFileSync('gzip', ['-d'], { input: withKey }).toString()).toBe('the store')
  expect([withKey, data].map(findEmbeddedKey)).toEqual([SECRETS_KEY, undefined])
})

test('a missing key, a wrong key and a damaged file each have their own error', async () => {
  const encrypted = encryptWithAge(randomBytes(2 * CHUNK_BYTES), alice)
  await expect(decrypt(encrypted)).rejects.toThrow('is encrypted. To restore it, give its private key')
  await expect(decrypt(encrypted, bob)).rejects.toThrow('is encrypted to another key')
  const flipped = Buffer.from(encrypted)
  flipped[1000]! ^= 1
  const cutAtChunk = encrypted.subarray(0, -CHUNK_BYTES - 16)
  for (const damaged of [flipped, cutAtChunk, encrypted.subarray(0, -1), encrypted.subarray(0, 40)])
    await expect(decrypt(damaged, alice)).rejects.toThrow(/is truncated or corrupt: it cannot be decrypted$/)
})

test('a bad identity file is refused without quoting it', async () => {
  await expect(parseIdentityFile(alice.recipient)).rejects.toThrow('it contains no private key')
  await expect(parseIdentityFile('age-encryption.org/v1\n')).rejects.toThrow('it is itself encrypted')
  await expect(parseIdentityFile(alice.privateKey.slice(0, -1))).rejects.toThrow(
    /^Cannot use the identity file: a private key in it is incomplete or mistyped\. Nothing was changed\.$/,
  )
})

test('a public key with any one character mistyped is refused', () => {
  const { recipient } = alice
  expect([recipient, bob.recipient].map(isAgeRecipient)).toEqual([true, true])
  const mistyped = [...recipient].map(
    (c, i) => recipient.slice(0, i) + (c === 'q' ? 's' : 'q') + recipient.slice(i + 1),
  )
  expect(mistyped.filter(isAgeRecipient)).toEqual([])
})

test('earlier safety copies are encrypted, after an interrupted attempt too, and no link is followed', async () => {
  const paths = resolvePaths(join(directory, 'server'))
  const archive = join(paths.archive, 'redis_1')
  const name = formatBackupName('master', 2000)
  const link = formatBackupName('master', 1000)
  mkdirSync(archive, { recursive: true })
  writeFileSync(join(archive, name), 'secrets')
  writeFileSync(join(archive, `${name}.age.new`), 'partial')
  symlinkSync(bob.path, join(archive, link))
  const lines: string[] = []
  const record = (line: string) => void lines.push(line)
  const log = { debug: record, info: record, warning: record, error: record }
  writeSecretsKey(paths, SECRETS_KEY)
  await encryptSafetyCopies(paths, async () => [alice.recipient], log)
  expect(readdirSync(archive).sort()).toEqual([link, `${name}.age`])
  expect(decryptWithAge(join(archive, `${name}.age`), alice)).toEqual(
    Buffer.concat([buildKeyMember(SECRETS_KEY), Buffer.from('secrets')]),
  )
  expect(lines).toEqual([expect.stringContaining('it remains unencrypted'), 'encrypted 1 earlier backup'])
})
