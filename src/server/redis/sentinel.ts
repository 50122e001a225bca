import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../store/client/constants.ts'
import { type AdminConnections, parseFieldPairs } from './admin-connections.ts'
import { formatSentinelConfig, parseSentinelEpoch, type SentinelOptions } from './config.ts'

/**
 * Makes the local Sentinel fail over in an epoch above `epoch`, the highest that any server has seen.
 * Sentinel increments the highest epoch that it knows, which may be 2 s out of date. If it reused another
 * Sentinel's epoch, the two would monitor different masters forever.
 * @param from the master to replace; rejects if Sentinel monitors a different one
 */
export async function forceSentinelFailover(sentinel: Redis, epoch: number, from?: string): Promise<void> {
  const master = parseFieldPairs(
    (await sentinel.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)) as string[],
  )
  const ip = master.get('ip') ?? ''
  if (from !== undefined && ip !== from) throw new Error(`the local Sentinel monitors ${ip}, not ${from}`)
  if (Number(master.get('config-epoch')) < epoch) {
    const id = String(await sentinel.call('SENTINEL', 'MYID'))
    // A vote request for itself makes Sentinel adopt the epoch as its current one.
    await sentinel.call('SENTINEL', 'IS-MASTER-DOWN-BY-ADDR', ip, REDIS_PORT, epoch, id)
  }
  await sentinel.call('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
}

/** Interval at which Sentinel polls the Redis servers with INFO. The setting is lost on restart. */
export const SENTINEL_INFO_PERIOD_MS = 500
const START_TIMEOUT_MS = 2000

/**
 * Starts or restarts the local Sentinel with a fresh configuration. Rejects if it does not respond.
 * @param warn called if the configuration path had to be repaired
 */
export async function startSentinel(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  services: ServiceSupervisor,
  local: AdminConnections,
  options: Omit<SentinelOptions, 'votedEpoch'>,
  warn: (message: string) => void,
): Promise<void> {
  await services.stop('sentinel')
  const previous = readIfRegularFile(paths.sentinelConfig)
  const epochs = {
    // The reports may lack the epoch of a failover that only this Sentinel saw complete.
    epoch: Math.max(options.epoch, parseSentinelEpoch(previous, 'config-epoch')),
    votedEpoch: parseSentinelEpoch(previous, 'leader-epoch'),
  }
  const config = formatSentinelConfig(paths, secrets, admin, { ...options, ...epochs })
  ensureServiceLogFile(paths, paths.logs.sentinel)
  quarantineIfDirectory(paths.sentinelConfig, warn)
  replaceFile(paths.sentinelConfig, config, 0o600, readServiceAccount(paths))
  await services.start('sentinel')
  const deadline = performance.now() + START_TIMEOUT_MS
  for (;;) {
    try {
      return await setSentinelInfoPeriod(local)
    } catch (error) {
      if (performance.now() > deadline) throw error
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }
}

/** By default Sentinel refreshes roles and priorities every 10 s, which would delay a switchover. */
export async function setSentinelInfoPeriod(local: AdminConnections): Promise<void> {
  await (await local.sentinel()).call('SENTINEL', 'DEBUG', 'INFO-PERIOD', SENTINEL_INFO_PERIOD_MS)
}
