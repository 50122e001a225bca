import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { Spool } from '../../../src/agent/spool/spool.ts'
import { ClusterDaemon } from '../../../src/app/cts-auth.ts'
import { AgentDaemon } from '../../../src/app/netq-agent.ts'
import { NotifierDaemon } from '../../../src/app/netq-notifier.ts'
import { StatsDaemon } from '../../../src/app/netq-stats-pushd.ts'
import {
  readAdminPassword,
  readSecrets,
  readServiceSecrets,
  repairSecrets,
} from '../../../src/base/config/secrets.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import type { InstallPaths } from '../../../src/base/platform/paths.ts'
import { VERSIONED_FILES_BY_DAEMON } from '../../../src/base/platform/versioned-files.ts'
import { getConnectionStatus, readLocalAgentState } from '../../../src/cli/commands/agent-status.ts'
import { probeLocalServices } from '../../../src/cluster/control/observe/local-probe.ts'
import { ClusterState } from '../../../src/cluster/peers/cluster-state.ts'
import { ChangeLogConsumer } from '../../../src/history/ingest/log-consumer.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { PinnedServerCertificates } from '../../../src/http/pinned-certificates.ts'
import { readNotifierStatus } from '../../../src/notifier/status-file.ts'
import { readUpstreamServers } from '../../../src/query/relay/relay.ts'
import { ensureInfluxPassword } from '../../../src/stats/influx/credentials.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { freshAddresses } from '../../support/addresses.ts'
import {
  createLog,
  createRoot,
  createRootWith,
  FIXTURES,
  readJson,
  readTree,
  writeWithParents,
} from '../../support/format-fixtures.ts'
import { startStore } from '../../support/redis.ts'

const formatErrorFor = (path: string, newest = 1) =>
  `${path} has format version ${newest + 1}, and this release of netq reads up to version ${newest}. Nothing was changed`

function writeNewer(path: string): void {
  writeWithParents(
    path,
    path.endsWith('.json') ? '{"formatVersion":2,"layout":[]}\n' : '# formatVersion: 2\nlayout\n',
  )
}

const DAEMONS = {
  'cts-auth': ClusterDaemon,
  'netq-agent': AgentDaemon,
  'netq-notifier': NotifierDaemon,
  'netq-stats-pushd': StatsDaemon,
}

const daemonFiles = Object.entries(VERSIONED_FILES_BY_DAEMON).flatMap(([daemon, files]) =>
  Object.keys(files).map(
    (file) => [daemon as keyof typeof DAEMONS, file as Exclude<keyof InstallPaths, 'logs'>] as const,
  ),
)

test.each(daemonFiles)('%s does not start with a newer %s, and writes nothing', async (name, file) => {
  const paths = createRoot()
  const [address] = freshAddresses()
  writeNewer(paths[file])
  const before = readTree(paths.root)
  const ignore = () => {}
  const manager = { ready: async () => {}, alive: ignore, stopping: ignore }
  const daemon = new DAEMONS[name]({
    paths,
    address,
    configuredAddress: address,
    systemd: manager,
    log: createLog(),
    shutdownHooks: new ShutdownHooks(),
    logLevel: ignore,
    restart: ignore,
  })
  onTestFinished(() => daemon.stop())
  await expect(daemon.start()).rejects.toThrow(formatErrorFor(paths[file]))
  expect(readTree(paths.root)).toEqual(before)
})

test.each<[Exclude<keyof InstallPaths, 'logs'>, (paths: InstallPaths) => unknown]>([
  ['clusterState', (paths) => new ClusterState(paths).load()],
  ['clusterStateCopy', (paths) => new ClusterState(paths).load()],
  ['secrets', readSecrets],
  ['secretsCopy', (paths) => repairSecrets(paths, () => {})],
  ['serviceSecrets', readServiceSecrets],
  ['adminPassword', readAdminPassword],
  ['influxPassword', (paths) => ensureInfluxPassword(paths.influxPassword)],
  [
    'knownServers',
    (paths) => new PinnedServerCertificates(paths.knownServers, createLog()).verifyOrPin('192.0.2.1', 'AB'),
  ],
])('the reader of %s refuses a newer version instead of repairing it', (file, read) => {
  const paths = createRootWith('cluster-state', 'secrets')
  cpSync(paths.clusterState, paths.clusterStateCopy)
  writeNewer(paths[file])
  const before = readTree(paths.root)
  expect(() => read(paths)).toThrow(formatErrorFor(paths[file]))
  expect(readTree(paths.root)).toEqual(before)
})

test('a newer status file is not interpreted', () => {
  const paths = createRootWith('agent-status', 'notifier-status')
  for (const path of [paths.agentStatus, paths.notifierStatus])
    writeFileSync(path, JSON.stringify({ ...readJson(path), formatVersion: 2 }))
  const view = readLocalAgentState(paths, readJson(paths.agentStatus).pid)
  expect(getConnectionStatus(view, '127.0.0.1').status).toContain('has a newer format (version 2)')
  expect(readUpstreamServers(paths.agentStatus, ['127.0.0.1'])).toEqual(['127.0.0.1'])
  expect(readNotifierStatus(paths)).toBeUndefined()
})

/** A spool whose first segment has a torn tail, followed by one whose version digit is 2. */
function createSpool({ validChecksum }: { validChecksum: boolean }) {
  const paths = createRoot()
  const bytes = readFileSync(join(FIXTURES, '../captured/0.1.0/agent/spool/0000000002.seg'))
  writeWithParents(join(paths.spool, '0000000002.seg'), Buffer.concat([bytes, Buffer.from('torn')]))
  bytes.write('2', 7)
  if (validChecksum) bytes.writeUInt32LE(crc32(bytes.subarray(0, 48)), 48)
  const segment = join(paths.spool, '0000000003.seg')
  writeFileSync(segment, bytes)
  return { paths, segment, open: () => Spool.open(paths.spool, { capBytes: 2 ** 20 }, createLog()) }
}

test('a spool with a newer segment is refused before any segment is truncated or removed', () => {
  const { paths, segment, open } = createSpool({ validChecksum: true })
  const before = readTree(paths.root)
  expect(open).toThrow(formatErrorFor(segment))
  expect(readTree(paths.root)).toEqual(before)
})

test('a corrupt version digit does not keep the agent from opening its spool', () => {
  const { segment, open } = createSpool({ validChecksum: false })
  open().close()
  expect(existsSync(segment)).toBe(false)
})

test('a newer store is not reported to the control loop, queried, or copied into the history', async () => {
  const store = await startStore()
  onTestFinished(store.stop)
  const { admin, secrets } = store
  const keys = buildStoreKeys(secrets.prefix)
  const services = { running: async (name: string) => (name === 'redis' ? { pid: 1 } : undefined) }
  const report = () =>
    probeLocalServices(
      services as never,
      { paths: store.paths, redis: async () => admin } as never,
      secrets.prefix,
    )
  await admin.hset(keys.cluster, 'format', '2')
  expect(await report()).toMatchObject({ redis: { role: 'master' } })
  await admin.hset(keys.cluster, 'format', '3')
  const expectedError = formatErrorFor('the store', 2)
  expect(await report()).toEqual({ redisProblem: expect.stringContaining(expectedError) })
  await expect((await store.reader()).health()).rejects.toThrow(expectedError)
  const file = new HistoryDb(':memory:')
  onTestFinished(() => file.close())
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: admin, keys }) }, file, createLog())
  await expect(consumer.step()).rejects.toThrow(expectedError)
})
