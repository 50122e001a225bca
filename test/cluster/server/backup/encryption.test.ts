import { exec, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { requireSecretsKey } from '../../../../src/base/config/secrets-key.ts'
import { buildKeyMember } from '../../../../src/cluster/backup/embedded-key.ts'
import { listBackups, listPreRestoreCopies } from '../../../../src/cluster/backup/files.ts'
import { backupRecipientSetting } from '../../../../src/settings/backup-recipients/schema.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../../support/admin.ts'
import { type AgeKey, decryptWithAge, encryptWithAge, generateAgeKey } from '../../../support/age.ts'
import { runOn, spawnOn } from '../../../support/backups.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'

let cluster: TestCluster
let replica: LabServer
let key: AgeKey
let otherKey: AgeKey
let plaintext: Buffer
beforeAll(async () => {
  cluster = new TestCluster()
  replica = cluster.getServer('ts02')
  key = generateAgeKey(join(cluster.folder, 'key.txt'))
  otherKey = generateAgeKey(join(cluster.folder, 'other.txt'))
  await cluster.form()
  await cluster.startHistory()
})
afterAll(() => cluster.end())

const ts = (...words: string[]) => cluster.netq('ts02', 'config', 'ts', ...words)
/** Lists the files in the backup directories that are not in the age format. */
const listPlaintextFiles = () =>
  [replica.paths.backup, replica.paths.olderBackups]
    .flatMap((directory) => readdirSync(directory, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !/^(lock|\d{6}\.json)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => !readFileSync(path, 'latin1').startsWith('age-encryption.org/v1\n'))

test('a private or mistyped key is refused as a recipient', async () => {
  for (const words of [
    ['vault', 'key', key.privateKey],
    [key.privateKey, 'key', key.recipient],
  ]) {
    const { status, err } = await cluster.netq('ts02', 'add', 'backup-recipient', ...words)
    expect([status, err]).toEqual([
      1,
      expect.stringMatching(/^That is a private key\. Nothing was changed\./),
    ])
  }
  expect(
    await cluster.netq('ts02', 'add', 'backup-recipient', 'vault', 'key', key.recipient.slice(0, -1)),
  ).toMatchObject({
    status: 1,
    err: expect.stringMatching(/^Invalid public key: /),
  })
  expect((await cluster.netq('ts02', 'show', 'backup-recipient')).out).toMatch(/^Backups are not encrypted\./)
})

test('with a recipient, new and earlier backups are encrypted, and are listed without the private key', async () => {
  await until('the history is backed up', async () =>
    (await ts('backup')).out.includes('Backed up the history'),
  )
  for (const { path } of listBackups(replica.paths).slice(1)) rmSync(path)
  plaintext = readFileSync(listBackups(replica.paths)[0]!.path)
  expect(await cluster.netq('ts02', 'add', 'backup-recipient', 'vault', 'key', key.recipient)).toMatchObject({
    status: 0,
  })
  await until('the replica has it', async () =>
    (await cluster.netq('ts02', 'show', 'backup-recipient')).out.includes(key.recipient),
  )
  expect((await ts('show', 'security')).out).toContain(`history backups remain on ${replica.address},`)
  expect((await ts('backup')).out).toMatch(/Created backup \S+\.gz\.age /)
  expect(listPlaintextFiles()).toEqual([])
  expect(readdirSync(replica.paths.backupTempDir)).toEqual([])
  const [newest, earlier] = listBackups(replica.paths)
  const keyMember = buildKeyMember(requireSecretsKey(replica.paths))
  expect(decryptWithAge(earlier!.path, key).equals(Buffer.concat([keyMember, plaintext]))).toBe(true)
  expect(spawnSync('gzip', ['--test'], { input: decryptWithAge(newest!.path, key) }).status).toBe(0)
  expect((await ts('show', 'backups')).out).toContain('Encrypted: 2 of 2 files, and the history.')
  expect((await ts('show', 'security')).out).not.toContain('history backups remain')
  const { report } = JSON.parse((await ts('show', 'server', replica.address, 'json')).out)
  expect(report.backups).toMatchObject({ last: newest!.time, unencrypted: 0, unencryptedHistory: 0 })
})

test('a backup that is killed leaves no plaintext among the backups', async () => {
  // A fake Redis that never loads holds the run at its verification. The backup's own children are real.
  const bin = join(cluster.folder, 'bin')
  const marker = join(cluster.folder, 'verifying')
  mkdirSync(bin)
  writeFileSync(
    join(bin, 'setpriv'),
    `#!/bin/sh
case "$*" in *cts-backup-*.js*) exec /usr/bin/setpriv "$@" ;; esac
touch ${marker}
while kill -0 $PPID; do sleep 0.05; done
`,
    { mode: 0o755 },
  )
  const run = spawnOn(replica, 'cts-backup', bin)
  await until('it verifies the copy', () => existsSync(marker))
  run.kill('SIGKILL')
  await once(run, 'exit')
  expect(listPlaintextFiles()).toEqual([])
  expect(readdirSync(replica.paths.backupTempDir)).toHaveLength(1)
  expect(await runOn(replica, 'cts-backup')).toMatchObject({ status: 0 })
  expect(readdirSync(replica.paths.backupTempDir)).toEqual([])
})

test('a restore needs the private key, encrypts its safety copies, and stores the key nowhere', async () => {
  const { name } = listBackups(replica.paths)[0]!
  for (const [words, message] of [
    [[], /is encrypted\. To restore it, .* identity <identity-file>\. Nothing was changed/],
    [['identity', otherKey.path], /is encrypted to another key\./],
    [['identity', key.privateKey], /give the path of the key file, not the key itself/],
  ] as const) {
    const { status, out, err } = await ts('restore', name, ...words, 'yes')
    expect([status === 0, out + err]).toEqual([false, expect.stringMatching(message)])
  }
  expect(await ts('restore', name, 'identity', key.path, 'yes')).toMatchObject({ status: 0 })
  for (const { paths } of cluster.servers) {
    expect(listPreRestoreCopies(paths)).toMatchObject([{ isEncrypted: true }])
    expect(decryptWithAge(listPreRestoreCopies(paths)[0]!.path, key).length).toBeGreaterThan(0)
    const search = spawnSync('grep', ['-rlF', '--devices=skip', key.privateKey.slice(16), paths.root])
    expect([search.status, search.stdout.toString()]).toEqual([1, ''])
  }
})

test("a backup that Debian's age encrypted restores, and does not turn encryption off", async () => {
  const path = join(cluster.folder, 'from-age')
  writeFileSync(path, encryptWithAge(plaintext, otherKey))
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  // The key comes through a pipe, as it does over SSH.
  const cli = `${process.execPath} ${join(import.meta.dirname, '../../../../dist/netq.cjs')}`
  const line = `cat ${otherKey.path} | ${cli} config ts restore ${path} identity /dev/stdin yes`
  const { stdout } = await promisify(exec)(line, { env: { ...process.env, NETQ_ROOT: replica.paths.root } })
  expect(stdout).toContain('Restored from-age on ')
  expect((await cluster.netq('ts02', 'show', 'backup-recipient')).out).toContain(key.recipient)
})

test('a server without the history needs the key for it, also with an unencrypted store backup', async () => {
  const path = join(replica.paths.backup, 'plain.gz')
  writeFileSync(path, plaintext)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  const restore = (...words: string[]) => cluster.netq('ts03', 'config', 'ts', 'restore', path, ...words)
  for (const [words, message] of [
    [[], /The history backup \S+ is encrypted\. .* Nothing was changed/],
    [
      ['identity', otherKey.path, 'yes'],
      /The history backup \S+ is encrypted to another key\. .* Nothing was changed/,
    ],
  ] as const) {
    const { status, out, err } = await restore(...words)
    expect([status === 0, out + err]).toEqual([false, expect.stringMatching(message)])
  }
  expect(await restore('identity', key.path, 'yes')).toMatchObject({
    status: 0,
    out: expect.stringMatching(/^History from \S+ to \S+ is in /m),
  })
  rmSync(path)
})

test('no backup is written while the recipients cannot be read', async () => {
  const hash = buildStoreKeys(readSecrets(replica.paths)!.prefix).control(backupRecipientSetting.key)
  const { master } = await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])
  const server = cluster.servers.find(({ address }) => address === master)!
  await callAsAdmin(server, 'redis', 'HSET', hash, 'vault', '{"name":"vault"}')
  expect(await runOn(server, 'cts-backup')).toMatchObject({
    status: 1,
    err: expect.stringContaining(
      'backup failed: cannot read the backup recipients: the key of vault is invalid',
    ),
  })
  expect(readdirSync(server.paths.backup)).toEqual([])
})
