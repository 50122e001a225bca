import { randomBytes } from 'node:crypto'
import { mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { readRedisAccount, removeAsServiceUser } from '../../base/platform/accounts.ts'
import { ENCRYPTED_SUFFIX } from '../../base/platform/age.ts'
import { SYSTEM_CLOCK } from '../../base/platform/clock.ts'
import type { ServiceSupervisor } from '../../base/platform/daemon/supervisor.ts'
import {
  commitTempFile,
  quarantineIfDirectory,
  readIfRegularFile,
  replaceFile,
} from '../../base/platform/files.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { RedisReport } from '../../protocol/cluster/server-report.ts'
import { connectRedis } from '../../store/client/connection.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { requireSigner } from '../../store/ingest/dial.ts'
import { migrateStore } from '../../store/migrate-store.ts'
import { formatBackupName } from '../backup/files.ts'
import { freeBackupSpace } from '../backup/retention.ts'
import { writeVerifiedCopy } from '../backup/verified-copy.ts'
import type { PeerClient } from '../peers/client.ts'
import type { ClusterState } from '../peers/cluster-state.ts'
import { ReplicationRelay } from '../peers/replication-relay.ts'
import type { ServerTlsIdentity } from '../pki/identity.ts'
import { ensureRedisCertificate } from '../pki/service-certificates.ts'
import type { AdminConnections } from '../redis/admin-connections.ts'
import { formatRedisConfig, formatSentinelConfig, parseSentinelEpoch } from '../redis/config.ts'
import { allocateArchivePath, hardLinkDataToArchive, moveDataToArchive } from '../redis/data-directory.ts'
import type { RedisDataGuard } from '../redis/data-guard.ts'
import { DiskTester } from '../redis/disk-test.ts'
import type { RedisFileHandover } from '../redis/file-handover.ts'
import { countMonitored } from '../redis/store-use.ts'
import type { UnsavedDataTracker } from '../redis/unsaved-data.ts'
import { requireAddressDependency } from './act/deps.ts'
import { PeerCaBundle } from './act/peer-ca-bundle.ts'
import type { ControlEnvironment, RedisFiles } from './environment.ts'
import { LimitsAndRetentionUpdater } from './limits-and-retention.ts'
import type { InfoListener, LocalProbeResult } from './observe/local-probe.ts'
import { probeLocalServices } from './observe/local-probe.ts'
import { MasterLossDetector } from './observe/master-loss-detector.ts'
import { probePath } from './observe/path-probe.ts'

interface HostDeps {
  readonly paths: InstallPaths
  readonly services: ServiceSupervisor
  readonly local: AdminConnections
  readonly state: ClusterState
  readonly identity: ServerTlsIdentity
  readonly peers: PeerClient | undefined
  readonly handover: RedisFileHandover
  readonly dataGuard: RedisDataGuard
  readonly unsaved: UnsavedDataTracker
  readonly onInfo: InfoListener
  /** Admin password of the local Redis and Sentinel. */
  readonly admin: string
  readonly log: Logger
}

/** Connects the control loop to this machine's clock, processes, files and network. */
export function createHostEnvironment(deps: HostDeps): ControlEnvironment {
  const { services, local, peers, state } = deps
  const files = createRedisFiles(deps)
  const disk = new DiskTester(deps.paths.redisData)
  const relay = new ReplicationRelay((master) => requireAddressDependency(peers).connectToRedis(master))
  return {
    clock: SYSTEM_CLOCK,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
    services,
    local,
    peers,
    files,
    relay,
    housekeeping: new LimitsAndRetentionUpdater(SYSTEM_CLOCK),
    connectRemote: connectRedis,
    probePath: (host, port) =>
      probePath({
        host,
        port,
        ...(local.boundAddress === undefined ? {} : { localAddress: local.boundAddress }),
        verifyCertificate: requireSigner(state.pin(host)),
      }),
    async probeLocal(prefix) {
      const probed = await probeLocalServices(services, local, prefix, relay, deps.onInfo)
      const result = state.desired?.formed === false ? await addMonitored(deps, probed, prefix) : probed
      const unsaved = deps.unsaved.observe(result)
      const diskProblem = disk.poll(unsaved !== undefined || !isWriting(result.redis))
      return { ...result, ...(unsaved && { unsaved }), ...(diskProblem && { diskProblem }) }
    },
    createMasterLossDetector: (hooks) =>
      new MasterLossDetector({ ...hooks, localAddress: local.boundAddress }),
  }
}

/** A failure leaves the counts out, which keeps the server from joining until they can be read. */
async function addMonitored(
  { local, paths }: HostDeps,
  result: LocalProbeResult,
  prefix: string,
): Promise<LocalProbeResult> {
  if (!result.redis || result.redis.loading) return result
  const monitored = await local
    .redis()
    .then((redis) => countMonitored({ redis, keys: buildStoreKeys(prefix) }, paths))
    .catch(() => undefined)
  return monitored ? { ...result, redis: { ...result.redis, monitored } } : result
}

const isWriting = (redis: RedisReport | undefined): boolean =>
  redis?.diskOk === true && !redis.rewriteFailed && (redis.role === 'master' || redis.linkUp)

function createRedisFiles(deps: HostDeps): RedisFiles {
  const { paths, services, local, handover, dataGuard, identity, admin, log } = deps
  const caBundle = new PeerCaBundle(deps)
  const writeConfig = (path: string, text: string) => {
    quarantineIfDirectory(path, log.warning)
    replaceFile(path, text, 0o600, readRedisAccount(paths))
  }
  // Neither starts without its certificate.
  const prepareFiles = async () => {
    await handover.update()
    ensureRedisCertificate(paths, identity, log.warning)
  }
  return {
    async checkData() {
      // The files of an earlier release belong to another user until then.
      await handover.update()
      return dataGuard.check()
    },
    async prepareRedis(secrets, params) {
      await prepareFiles()
      const limit = await services.memoryLimit?.('redis')
      writeConfig(paths.redisConfig, formatRedisConfig(paths, secrets, admin, params, limit))
      await dataGuard.prepare()
    },
    async prepareSentinel(secrets, params) {
      await prepareFiles()
      writeConfig(paths.sentinelConfig, formatSentinelConfig(paths, secrets, admin, params))
    },
    readSentinelEpochs() {
      const config = readIfRegularFile(paths.sentinelConfig)
      return {
        epoch: parseSentinelEpoch(config, 'config-epoch'),
        votedEpoch: parseSentinelEpoch(config, 'leader-epoch'),
      }
    },
    handOver: () => handover.update(),
    updatePeerCaBundle: (view) => caBundle.update(view),
    findAofProblem: () => dataGuard.findProblem(),
    moveDataToArchive() {
      dataGuard.settle()
      return moveDataToArchive(paths)
    },
    giveUpData: (source) => dataGuard.giveUp(source),
    hardLinkDataToArchive: () => hardLinkDataToArchive(paths),
    writeSafetyCopy: async (prefix) => writeSafetyCopy(paths, await local.redisWithLongTimeout(), prefix),
    removeSafetyCopy: (path) => removeAsServiceUser(paths, dirname(path)),
    migrateStore: (prefix, secretsKey) =>
      local.useOwnConnection((admin) => migrateStore(admin, prefix, secretsKey)),
  }
}

/** Writes a verified backup to the archive before a restore or a migration. @returns its path */
async function writeSafetyCopy(paths: InstallPaths, store: Redis, prefix: string): Promise<string> {
  const role = ((await store.call('ROLE')) as string[])[0] === 'master' ? 'master' : 'replica'
  const directory = allocateArchivePath(paths)
  mkdirSync(directory, { mode: 0o750 })
  const plainPath = join(directory, formatBackupName(role, Date.now()))
  const target = `${plainPath}.unchecked.new`
  try {
    const { isEncrypted } = await writeVerifiedCopy({
      paths,
      store,
      prefix,
      target,
      reserveSpace: async (needs) => void (await freeBackupSpace(needs, [])),
    })
    const path = isEncrypted ? plainPath + ENCRYPTED_SUFFIX : plainPath
    commitTempFile(target, path)
    return path
  } catch (error) {
    // An empty directory would count against the number of safety copies that are retained.
    rmSync(directory, { recursive: true, force: true })
    throw error
  }
}
