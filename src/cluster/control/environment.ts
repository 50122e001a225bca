import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../base/config/secrets.ts'
import type { Clock } from '../../base/platform/clock.ts'
import type { ServiceSupervisor } from '../../base/platform/daemon/supervisor.ts'
import type { DataVersion } from '../../protocol/cluster/data-version.ts'
import type { PathProblem } from '../../protocol/values/blocked-paths.ts'
import type { RedisConnectOptions } from '../../store/client/connection.ts'
import type { PeerClient } from '../peers/client.ts'
import type { ReplicationRelay } from '../peers/replication-relay.ts'
import type { LocalAdminConnections } from '../redis/admin-connections.ts'
import type { RedisConfigParams, SentinelConfigParams } from '../redis/config.ts'
import type { AofProblem } from '../redis/data-directory.ts'
import type { ControlDecisionInput } from './decide/types.ts'
import type { LimitsAndRetentionUpdater } from './limits-and-retention.ts'
import type { LocalProbeResult } from './observe/local-probe.ts'
import type { MasterLossDetector, MasterLossDetectorDeps } from './observe/master-loss-detector.ts'

/**
 * Everything outside the process that the control loop reads or changes, apart from cluster.json and the
 * keys. host-environment.ts connects it to this machine, and the tests' simulator to fakes. An effect that
 * bypasses it escapes the tests that interrupt every step.
 */
export interface ControlEnvironment {
  readonly clock: Clock
  /** Returns this many random bytes in hexadecimal. */
  randomHex(bytes: number): string
  readonly services: Pick<ServiceSupervisor, 'start' | 'stop'>
  readonly local: LocalAdminConnections
  /** Undefined until this server has an address. */
  readonly peers:
    | Pick<
        PeerClient,
        'report' | 'markSilent' | 'wakeUp' | 'vote' | 'requestFollow' | 'clusterKey' | 'failover' | 'promote'
      >
    | undefined
  readonly files: RedisFiles
  readonly housekeeping: Pick<LimitsAndRetentionUpdater, 'run' | 'memoryUsage'>
  /** Connects to another server's Redis or Sentinel. */
  connectRemote(options: RedisConnectOptions): Promise<Redis>
  /** Tests a port of another server. Never rejects. @returns undefined if it works */
  probePath(ip: string, port: number): Promise<PathProblem | undefined>
  readonly relay: Pick<ReplicationRelay, 'open' | 'close' | 'findMaster'>
  /** Reads the state of the local Redis and Sentinel. */
  probeLocal(prefix: string): Promise<LocalProbeResult>
  createMasterLossDetector(
    deps: Omit<MasterLossDetectorDeps, 'localAddress'>,
  ): Pick<MasterLossDetector, 'check' | 'isSuspect' | 'stop'>
}

/** The files of the local Redis and Sentinel. Methods that archive or copy data return the new path. */
export interface RedisFiles {
  /** Rejects if a stopped Redis must not load its data. */
  checkData(): Promise<unknown>
  /** Writes the configuration and prepares the data directory of a stopped Redis. */
  prepareRedis(secrets: ClusterSecrets, params: RedisConfigParams): Promise<void>
  /** Writes the configuration of a stopped Sentinel. */
  prepareSentinel(secrets: ClusterSecrets, params: SentinelConfigParams): Promise<void>
  /** Returns the epochs in the Sentinel's configuration, which are 0 if there is none. */
  readSentinelEpochs(): Pick<SentinelConfigParams, 'epoch' | 'votedEpoch'>
  /** Gives the files of stopped services to the Redis user. */
  handOver(): Promise<void>
  /** Returns the TLS mode in Redis's configuration, which local programs follow. */
  /** Writes the members' certificates to the CA file. @returns whether it changed */
  updatePeerCaBundle(view: ControlDecisionInput): Promise<boolean>
  findAofProblem(): Promise<AofProblem | undefined>
  /** Archives the data of a stopped Redis, so that it starts empty. */
  moveDataToArchive(): string
  /** Does the same with data that Redis cannot load. See RedisDataGuard.giveUp. */
  giveUpData(source: DataVersion): string
  /** Archives the data of a running Redis. */
  hardLinkDataToArchive(): string
  /** Writes a verified backup of the running Redis to the archive. */
  writeSafetyCopy(prefix: string): Promise<string>
  removeSafetyCopy(path: string): void
  /** Converts the data of the running master to the newest format. */
  migrateStore(prefix: string, secretsKey: string): Promise<void>
}
