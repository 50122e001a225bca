import { X509Certificate } from 'node:crypto'
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readLog } from '../../../lab/verify/read-log.ts'
import { AuditSpool } from '../../../src/access/audit/spool.ts'
import { SessionFile } from '../../../src/access/auth/session-file.ts'
import { AgentSecret } from '../../../src/agent/identity/agent-secret.ts'
import { readProberState } from '../../../src/agent/probe/state-file.ts'
import { Spool } from '../../../src/agent/spool/spool.ts'
import { UserCommandRunner } from '../../../src/agent/user-commands.ts'
import { Notifier } from '../../../src/app/notifier.ts'
import {
  deriveSecrets,
  readAdminPassword,
  readSecrets,
  readServiceSecrets,
  writeSecrets,
} from '../../../src/base/config/secrets.ts'
import type { InstallPaths } from '../../../src/base/platform/paths.ts'
import { FORMAT_VERSIONS, type StorageFormat } from '../../../src/base/platform/storage-format.ts'
import { readLocalAgentState } from '../../../src/cli/commands/agent-status.ts'
import { parseIdentityFile } from '../../../src/cluster/backup/encryption.ts'
import { stageHistoryRestore } from '../../../src/cluster/backup/history-restore-staging.ts'
import { readBackupSummary } from '../../../src/cluster/backup/store-summary.ts'
import { TempRedis } from '../../../src/cluster/backup/temp-redis.ts'
import { ClusterState } from '../../../src/cluster/peers/cluster-state.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { ensureHttpsCertificate } from '../../../src/cluster/pki/service-certificates.ts'
import { applyIncrementalBackup } from '../../../src/history/backup/full-and-incremental.ts'
import { migrateHistory } from '../../../src/history/storage/migration.ts'
import { PinnedServerCertificates } from '../../../src/http/pinned-certificates.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import { DeliveryRecordBuffer } from '../../../src/notifier/dispatch/delivery-record-buffer.ts'
import { readNotifierStatus } from '../../../src/notifier/status-file.ts'
import { decideSyncAction } from '../../../src/notifier/store/settings-sync.ts'
import { parseStoredRowText } from '../../../src/protocol/core/batch.ts'
import { readUpstreamServers } from '../../../src/query/relay/relay.ts'
import { ensureInfluxPassword } from '../../../src/stats/influx/credentials.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { listStagedBackupFiles, readNewestManifests } from '../../../src/store/history-backup-layout.ts'
import { findNewestHistoryBackup } from '../../../src/store/history-manifest.ts'
import { migrateStore } from '../../../src/store/migrate-store.ts'
import {
  createLog,
  createRoot,
  expectScenarioHistory,
  FIXTURES,
  installHistory,
  readJson,
  restartAgent,
} from '../../support/format-fixtures.ts'

/*
 * Files that earlier commits wrote are read by the current code; the README in test/fixtures/formats says how
 * they were made. Where a check compares the rewritten file with the fixture byte for byte, it also shows
 * that the strict readers of 0.1.0 can read what this release writes.
 */

const TIME_MS = Date.UTC(2026, 11, 1)
const SERVERS = ['192.0.2.1', '192.0.2.2', '192.0.2.3']
const FINGERPRINT = Array(32).fill('AB').join(':')
const KEY = '01'.repeat(32)

/** A backup and an agent directory of f0105f5, which the restore tests share. */
const CAPTURED = join(FIXTURES, '../captured/0.1.0')
const captured = readJson(join(CAPTURED, 'made.json')) as {
  marks: Record<string, number>
  states: Record<string, Record<string, string>>
  spooled: { seq: number; payload: string }[]
}

interface Fixture {
  readonly format: StorageFormat
  readonly version: number
  readonly commit: string
  install(paths: InstallPaths): void
}

const installCapturedAgent = (paths: InstallPaths) =>
  cpSync(join(CAPTURED, 'agent'), dirname(paths.spool), { recursive: true })
const installCapturedBackup = (paths: InstallPaths) =>
  cpSync(
    join(CAPTURED, readdirSync(CAPTURED).find((name) => name.endsWith('.gz'))!),
    join(paths.root, 'backup.gz'),
  )

const fixtures: Fixture[] = [
  { format: 'store', version: 1, commit: 'f0105f5', install: installCapturedBackup },
  { format: 'spool', version: 1, commit: 'f0105f5', install: installCapturedAgent },
  { format: 'agent-state', version: 1, commit: 'f0105f5', install: installCapturedAgent },
  ...readdirSync(FIXTURES, { recursive: true, encoding: 'utf8' }).flatMap((path): Fixture[] => {
    const [, format, version, commit] = /^([\w-]+)\/(\d+)\/([0-9a-f]{7})$/.exec(path) ?? []
    if (!commit) return []
    const install = (paths: InstallPaths) =>
      format === 'history'
        ? installHistory(paths.history, Number(version))
        : cpSync(join(FIXTURES, path), paths.root, { recursive: true })
    return [{ format: format as StorageFormat, version: Number(version), commit, install }]
  }),
]

const readText = (path: string) => readFileSync(path, 'utf8')

/** The statistics need InfluxDB: test/system/stats/format.test.ts reads their fixture. */
const checks: Record<Exclude<StorageFormat, 'statistics'>, (paths: InstallPaths) => Promise<void> | void> = {
  async store(paths) {
    const backup = join(paths.root, 'backup.gz')
    const scratch = TempRedis.create(paths)
    onTestFinished(() => scratch.close())
    await scratch.unpack(backup)
    const redis = await scratch.load(backup)
    const { prefix, appliedByHost } = await readBackupSummary(redis, backup)
    expect(Object.fromEntries(appliedByHost)).toEqual(captured.marks)
    await migrateStore(redis, prefix, 'ab'.repeat(32))
    const keys = buildStoreKeys(prefix)
    const entries = await readLog(redis, keys.log)
    for (const [host, rows] of Object.entries(captured.states)) {
      const stored = Object.entries(await redis.hgetall(keys.state('link', host)))
      expect(Object.fromEntries(stored.map(([key, text]) => [key, parseStoredRowText(text).row]))).toEqual(
        rows,
      )
      expect(entries.filter((entry) => entry.host === host)).toHaveLength(captured.marks[host]!)
    }
  },
  async history(paths) {
    await migrateHistory(paths.history, createLog(), { ready: async () => {}, alive: () => {} })
    expectScenarioHistory(paths.history)
  },
  async 'history-backup'(paths) {
    const keyPath = join(paths.olderBackups, 'test-key.txt')
    const identities = existsSync(keyPath) ? await parseIdentityFile(readText(keyPath)) : []
    await stageHistoryRestore(
      paths,
      [findNewestHistoryBackup(readNewestManifests(paths.historyBackups))!],
      'id',
      identities,
    )
    const [base, ...increments] = listStagedBackupFiles(dirname(paths.history)).map(({ path }) => path)
    expect(increments).toHaveLength(2)
    for (const increment of increments) applyIncrementalBackup(base, increment)
    await migrateHistory(base, createLog(), { ready: async () => {}, alive: () => {} })
    expectScenarioHistory(base)
  },
  spool(paths) {
    const spool = Spool.open(paths.spool, { capBytes: 2 ** 20 }, createLog())
    onTestFinished(() => spool.close())
    spool.reconcile(captured.marks.load1!)
    expect(spool.after(captured.marks.load1!, 1000, 2 ** 20)).toMatchObject(captured.spooled)
  },
  'cluster-state'(paths) {
    const state = new ClusterState(paths)
    const before = readJson(paths.clusterState)
    state.load()
    expect(state.desired).toEqual({ order: SERVERS, clusterId: 'c0ffee000001', generation: 3, formed: true })
    expect(state.proposal).toEqual({ id: 'p1', order: SERVERS.toReversed(), base: 3, at: TIME_MS })
    expect(state.left).toEqual({ clusterId: 'c0ffee000000', generation: 2, order: ['192.0.2.1'] })
    expect(state.pin('192.0.2.2')).toBe(FINGERPRINT)
    expect(state.voteFor(7, '192.0.2.3')).toBe(false)
    expect(state.voteFor(8, '192.0.2.3')).toBe(true)
    expect(readJson(paths.clusterState)).toEqual({ ...before, vote: { epoch: 8, to: '192.0.2.3' } })
  },
  identity(paths) {
    const readFingerprint = (path) => new X509Certificate(readText(path)).fingerprint256
    const identityFingerprint = readFingerprint(paths.identityCertificate)
    const httpsFingerprint = readFingerprint(paths.httpsCertificate)
    const identity = loadOrCreateTlsIdentity(paths)
    expect(identity).toMatchObject({ key: readText(paths.identityKey), fingerprint: identityFingerprint })
    expect(ensureHttpsCertificate(paths, identity)).toBe(httpsFingerprint)
  },
  secrets(paths) {
    const before = readText(paths.secrets)
    expect(readSecrets(paths)).toMatchObject({ key: KEY, prefix: 'nq:127722b43b270d739c4a32ea:' })
    writeSecrets(paths, KEY)
    expect(readText(paths.secrets)).toBe(before)
  },
  keyring(paths) {
    expect(readSecrets(paths)).toMatchObject({
      key: '02'.repeat(32),
      alternateKey: '03'.repeat(32),
      prefix: deriveSecrets(KEY).prefix,
    })
  },
  'service-secrets'(paths) {
    const before = readText(paths.serviceSecrets)
    const { prefix, reader, notifier } = deriveSecrets(KEY)
    expect(readServiceSecrets(paths)).toEqual({ prefix, reader, notifier })
    writeSecrets(paths, KEY)
    expect(readText(paths.serviceSecrets)).toBe(before)
  },
  'admin-password'(paths) {
    expect(readAdminPassword(paths)).toBe('31fe5b68be220e06d0e5f5e507a7750cc8b6214f')
  },
  'influx-password'(paths) {
    expect(ensureInfluxPassword(paths.influxPassword)).toBe('086b26d44d95ded04f54e8b6861ab8387957d729')
  },
  'console-sessions'(paths) {
    expect(new SessionFile(paths.consoleSessions, createLog()).load()).toEqual(
      readJson(paths.consoleSessions),
    )
  },
  'audit-spool'(paths) {
    const { entries } = new AuditSpool(paths.auditSpool, createLog())
    expect(entries).toMatchObject([{ sequence: 1, category: 'change' }])
    expect(JSON.parse(entries[0]!.text)).toMatchObject({ time: TIME_MS, user: 'alice', result: 'started' })
  },
  'notifier-agreed'(paths) {
    expect(decideSyncAction('{"notifier-filters":[]}', '{}', readText(paths.notifierAgreed))).toBe('adopt')
  },
  async 'notifier-alarm'(paths) {
    const ignore = () => {}
    const notifier = new Notifier({
      paths,
      log: createLog(),
      getAgentStatus: evaluateLiveness,
      listUnreadableTables,
      logLevel: ignore,
      onPollEnd: ignore,
    })
    notifier.start()
    await notifier.stop()
    expect(notifier).toHaveProperty('alarm.reported', {
      since: TIME_MS,
      reason: 'no server is the master, or it does not answer',
    })
  },
  async 'notifier-unrecorded'(paths) {
    const unrecorded = new DeliveryRecordBuffer(paths.notifierUnrecorded, createLog())
    const recorded: unknown[] = []
    unrecorded.load()
    await unrecorded.flush(async (records) => recorded.push(...records))
    await unrecorded.written
    expect(recorded).toMatchObject([
      { time: TIME_MS, integration: 'slack', tries: 2, event: { id: `writes-${TIME_MS}-end` } },
    ])
  },
  'notifier-status'(paths) {
    expect(readNotifierStatus(paths)).toMatchObject({ sends: true, lanes: { slack: { lastSent: TIME_MS } } })
  },
  async 'agent-state'(paths) {
    const before = readJson(paths.agentState)
    expect(before.learned).toHaveLength(3)
    await restartAgent(paths, before.configured)
    expect(readJson(paths.agentState)).toEqual({
      ...before,
      machine: 'machine-1',
      names: { of: 'machine-1', hosts: ['leaf01'] },
    })
  },
  'agent-credential'(paths) {
    expect(new AgentSecret(paths, createLog()).credentials().secret).toBe(
      'JJNL991xA7wBSVkri9x4AdszhYL0ZxiaiHpaf9qGQ2Q',
    )
  },
  async 'agent-commands'(paths) {
    const before = readText(paths.agentCommands)
    const commands = [{ service: 'ntp', key: 'sync', always: true, periodSeconds: 60, command: 'true' }]
    const runner = new UserCommandRunner({
      commands,
      file: paths.agentCommands,
      server: '192.0.2.1',
      log: createLog(),
    })
    rmSync(paths.agentCommands)
    runner.start()
    await runner.stop()
    expect(readText(paths.agentCommands)).toBe(before)
  },
  'agent-probes'(paths) {
    expect(readProberState(paths.agentProbes)).toEqual(readJson(paths.agentProbes))
  },
  'agent-status'(paths) {
    expect(readLocalAgentState(paths, readJson(paths.agentStatus).pid).status).toMatchObject({
      state: 'searching',
      inCluster: true,
    })
    expect(readUpstreamServers(paths.agentStatus, ['127.0.0.1'])).toEqual([
      '127.0.0.1',
      '127.0.0.2',
      '127.0.0.3',
    ])
  },
  'known-servers'(paths) {
    const before = readText(paths.knownServers)
    const known = new PinnedServerCertificates(paths.knownServers, createLog())
    const other = FINGERPRINT.replaceAll('AB', 'CD')
    expect(() => known.verifyOrPin('192.0.2.1', other)).toThrow(`expected the pinned ${FINGERPRINT}`)
    known.verifyOrPin('192.0.2.2', other)
    expect(readText(paths.knownServers)).toBe(`${before}192.0.2.2 ${other}\n`)
  },
}

const declared = Object.entries(FORMAT_VERSIONS).flatMap(([format, newest]) =>
  Array.from({ length: newest }, (_, index) => `${format} ${index + 1}`),
)

/** These can still change, and a fixture cannot. The release that has them records them. */
const UNRELEASED_FORMATS = ['store 2']

test('every released format version has a fixture, and every fixture a declared version', () => {
  const recorded = fixtures.map(({ format, version }) => `${format} ${version}`)
  expect(new Set([...recorded, ...UNRELEASED_FORMATS])).toEqual(new Set(declared))
})

test('docs/development/storage-formats.md lists every format with its version', () => {
  const page = readText(join(import.meta.dirname, '../../../docs/development/storage-formats.md'))
  const rows = [...page.matchAll(/^\| `([\w-]+)` \| (\d+) \|/gm)]
  expect(Object.fromEntries(rows.map(([, format, version]) => [format, Number(version)]))).toEqual(
    FORMAT_VERSIONS,
  )
})

test.each(fixtures.filter(({ format }) => format !== 'statistics'))(
  '$format version $version, written by $commit, is read in full',
  async ({ format, install }) => {
    const paths = createRoot()
    install(paths)
    await checks[format as keyof typeof checks](paths)
  },
)
