import type { ClusterSecrets } from '../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import type { AdminConnections } from './admin-connections.ts'
import { formatSentinelConfig, parseSentinelEpoch, type SentinelOptions } from './sentinel-conf.ts'

/**
 * How often a Sentinel asks its Redis servers for their state, in milliseconds. It forgets that when it ends.
 */
export const SENTINEL_INFO_PERIOD_MS = 500
/** How long it may take until it answers, in milliseconds. */
const START_TIMEOUT_MS = 2000

/**
 * Starts or restarts the Sentinel of this server, with nothing but the list, the master and the epoch.
 * Rejects with a sentence if it does not answer.
 * @param warn is told what was damaged and is rewritten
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
    // The reports may not have the newest epoch: that of a failover which only this Sentinel saw to its end.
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

/** It reads its Redis' roles and priorities every 10 s by default: a switchover would wait for that. */
export async function setSentinelInfoPeriod(local: AdminConnections): Promise<void> {
  await (await local.sentinel()).call('SENTINEL', 'DEBUG', 'INFO-PERIOD', SENTINEL_INFO_PERIOD_MS)
}
