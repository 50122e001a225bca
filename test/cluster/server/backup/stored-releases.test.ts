import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { openAdminConnection } from '../../../../lab/cluster/admin-connection.ts'
import { LabCluster } from '../../../../lab/cluster/cluster.ts'
import { startAgents } from '../../../../lab/stored/agents.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { PACKAGE_ROOT } from '../../../../src/base/platform/install-location.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseIdentityFile } from '../../../../src/cluster/backup/encryption.ts'
import { listBackups } from '../../../../src/cluster/backup/files.ts'
import { readBackupSummary } from '../../../../src/cluster/backup/store-summary.ts'
import { TempRedis } from '../../../../src/cluster/backup/temp-redis.ts'
import { buildStoreKeys, STORE_FORMAT_VERSION } from '../../../../src/store/client/keys.ts'
import { readStoredHashes } from '../../../../src/store/migrations/read.ts'
import { ENCRYPTED_PREFIX } from '../../../../src/store/secrets/cipher.ts'
import { SECRET_HASHES } from '../../../../src/store/secrets/fields.ts'
import { discardCluster } from '../../../support/cluster.ts'
import { fetchRest } from '../../../support/rest.ts'
import { listExpectedAnswers } from '../../../support/stored-answers.ts'
import { RECORDED_VERSIONS, readRecording, unpackRecording } from '../../../support/stored-release.ts'
import { until } from '../../../support/until.ts'

/*
 * Opens what each release stored (test/fixtures/stored), and expects the answers that it gave.
 * Each case needs a new server, because a restore imports only the history that a server lacks.
 */

/** A single server at the recorded address, which the agents have pinned and no other test uses. */
class SingleServer extends LabCluster {
  readonly server = this.servers[0]
  readonly backupDirectory = join(this.folder, 'backup')
  readonly backupKey = join(this.backupDirectory, 'backup.key')

  constructor({ version, address }) {
    super(mkdtempSync(join(tmpdir(), 'c-')), [address], join(PACKAGE_ROOT, 'dist/netq.cjs'))
    unpackRecording(version, 'backup', this.backupDirectory)
    onTestFinished(() => discardCluster(this))
  }

  get backup() {
    return join(this.backupDirectory, findBackup(this.backupDirectory))
  }

  async startWithHistory() {
    this.server.extras = ['netq-history']
    await this.start()
    await this.master()
    await until('the history is open', async () => Boolean(await this.readJson('show storage')))
  }

  async readJson(command) {
    const { status, out, err } = await this.netq('ts01', ...command.split(' '), 'json')
    if (status !== 0) throw new Error(`${command} exits with ${status}: ${err}${out}`)
    return JSON.parse(out)
  }

  async restore(...words) {
    const result = await this.netq('ts01', 'config', 'ts', 'restore', ...words, 'yes')
    expect(result).toMatchObject({ status: 0, err: '' })
  }

  /** Loads a backup into a Redis of its own, until the test ends. */
  async loadBackup(path) {
    const tempRedis = TempRedis.create(resolvePaths(join(this.folder, 'scratch')))
    onTestFinished(() => tempRedis.close())
    await tempRedis.unpack(path, await parseIdentityFile(readFileSync(this.backupKey, 'utf8')))
    const redis = await tempRedis.load(path)
    const { prefix, appliedByHost } = await readBackupSummary(redis, path)
    return { redis, prefix, hosts: [...appliedByHost.keys()], directory: tempRedis.directory }
  }

  async readStoreFormat() {
    const redis = await openAdminConnection(this.server)
    const keys = buildStoreKeys(readSecrets(this.server.paths).prefix)
    return redis.hget(keys.cluster, 'format').finally(() => redis.disconnect())
  }

  async expectAnswers(answers) {
    for (const [command, answer] of answers)
      expect.soft(await this.readJson(command), command).toMatchObject(answer)
  }
}

const RELEASES_WITH_FORMAT_1 = ['0.2.0', '0.3.0', '0.4.0', '0.5.0']

const findBackup = (directory) =>
  readdirSync(directory, { recursive: true }).find((name) => name.endsWith('.gz.age'))

describe.each(RECORDED_VERSIONS)('what %s stored', (version) => {
  const recording = readRecording(version)

  test('a restore brings back its tables, history and settings', async () => {
    const lab = new SingleServer(recording)
    await lab.startWithHistory()
    await lab.restore(lab.backup, 'replace-settings', 'identity', lab.backupKey)
    await lab.expectAnswers(listExpectedAnswers(recording, 'backup'))
    expect((await lab.netq('ts01', 'config', 'ts', 'check')).out).not.toContain('is lost')
    await expect
      .poll(() => readFileSync(lab.server.paths.netqConfig, 'utf8'))
      .toContain('sesame-signing-secret')
  })

  test('its stopped server is backed up and migrated, and keeps everything', async () => {
    const lab = new SingleServer(recording)
    unpackRecording(version, 'server', lab.folder)
    await lab.startWithHistory()
    await expect.poll(() => lab.readStoreFormat()).toBe(STORE_FORMAT_VERSION)
    await lab.expectAnswers(listExpectedAnswers(recording, 'server'))

    if (RELEASES_WITH_FORMAT_1.includes(version)) {
      const { archive } = lab.server.paths
      const before = await lab.loadBackup(join(archive, findBackup(archive)))
      expect(await before.redis.hget(buildStoreKeys(before.prefix).cluster, 'format')).toBe('1')
      expect(before.hosts.toSorted()).toEqual(Object.keys(recording.network).toSorted())
    }

    // The migration's backup above is the last one with secrets in clear text.
    expect(await lab.netq('ts01', 'config', 'ts', 'backup')).toMatchObject({ status: 0 })
    const after = await lab.loadBackup(listBackups(lab.server.paths)[0].path)
    const handle = { redis: after.redis, keys: buildStoreKeys(after.prefix) }
    const settings = JSON.stringify(await readStoredHashes(handle, SECRET_HASHES))
    expect([settings.includes(ENCRYPTED_PREFIX), settings.includes('sesame')]).toEqual([true, false])
    const directories = [after.directory, lab.server.paths.redisData]
    expect(spawnSync('grep', ['-rq', '--devices=skip', 'sesame', ...directories]).status).toBe(1)

    const query = async (token) => (await fetchRest(recording.address, '/api/v1/agents', { token })).status
    await expect.poll(() => query(recording.tokens.api)).toBe(200)
    expect(await query(recording.tokens.scoped)).toBe(403)

    await expectAlertsToContinue(lab, recording)
    await expectAcceptances(lab, recording)
  })
})

/** With the faults still there, no alert is raised again, not even the accepted one. */
async function expectAlertsToContinue(lab, { address, network, alertIds }) {
  const startedAt = Date.now() / 1000
  const agents = await startAgents(PACKAGE_ROOT, join(lab.folder, 'agents'), address, network)
  onTestFinished(() => agents.stop())
  await until('every agent reports again', async () => {
    const { agents } = await lab.readJson('show agents')
    return agents.every(({ status, lastChanged }) => status === 'Fresh' && lastChanged > startedAt)
  })
  await lab.server.services.start('netq-notifier')
  const findMtuCheck = ({ checks }) => checks.find(({ check }) => check === 'mtu')
  await until('the checks have run again', async () => {
    const { evaluation } = await lab.readJson('show alerts')
    return evaluation.pendingChecks.length === 0 && findMtuCheck(evaluation).time > startedAt
  })
  const { alerts, evaluation } = await lab.readJson('show alerts')
  expect(findMtuCheck(evaluation).accepted).toBe(alertIds.accepted ? 2 : 0)
  expect(Object.fromEntries(alerts.map(({ id, state }) => [id, state]))).toEqual({
    [alertIds.open]: 'firing',
    [alertIds.silenced]: 'firing',
    [alertIds.acknowledged]: 'acknowledged',
    ...(alertIds.unverified && { [alertIds.unverified]: 'firing' }),
  })
}

/** The suppression without an end is bound to what it matches, which one event says. */
async function expectAcceptances(lab, { alertIds }) {
  const listBindings = async () =>
    (await lab.readJson('show events')).events.filter(({ message }) => message.includes('known-mtu ('))
  await until('the suppression is bound', async () => (await listBindings()).length > 0)
  expect(await listBindings()).toHaveLength(1)
  const { acceptances } = await lab.readJson('show acceptances')
  const alerts = acceptances.filter(({ kind }) => kind === 'alert').map(({ name }) => name)
  expect(alerts).toEqual(alertIds.accepted ? [`alert-${alertIds.accepted}`] : [])
}

test('a restore gives a host with upper case its canonical name', async () => {
  const recording = readRecording('0.2.0')
  const lab = new SingleServer(recording)
  // Only 0.1.0 stored such names, so one is put into a copy of the backup.
  const { redis, prefix, directory } = await lab.loadBackup(lab.backup)
  const { hosts } = buildStoreKeys(prefix)
  for (const key of await redis.keys(`${prefix}d:*:leaf06`))
    await redis.rename(key, key.replace(/leaf06$/, 'Leaf06'))
  await redis.multi().srem(hosts, 'leaf06').sadd(hosts, 'Leaf06').exec()
  await redis.save()
  const copy = join(lab.folder, 'upper-case.gz')
  writeFileSync(copy, gzipSync(readFileSync(join(directory, 'dump.rdb'))))

  await lab.start()
  await lab.master()
  await lab.restore(copy)
  const { link } = recording.tables['show interfaces']
  await expect.poll(() => lab.readJson('show interfaces')).toMatchObject({ link })
})
