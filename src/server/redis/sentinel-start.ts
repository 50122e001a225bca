import type { ClusterSecrets } from '../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import type { LocalConnections } from './admin-connections.ts'
import { epochIn, sentinelConfig, type Watch } from './sentinel-conf.ts'

/**
 * How often a Sentinel asks its Redis servers for their state, in milliseconds. It forgets that when it ends.
 */
export const INFO_PERIOD_MS = 500
/** How long it may take until it answers, in milliseconds. */
const START_MS = 2000

/**
 * Starts or restarts the Sentinel of this server, with nothing but the list, the master and the epoch.
 * Rejects with a sentence if it does not answer.
 * @param tell is told what was damaged and is rewritten
 */
export async function startSentinel(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  services: ServiceSupervisor,
  local: LocalConnections,
  watch: Omit<Watch, 'votedEpoch'>,
  tell: (sentence: string) => void,
): Promise<void> {
  await services.stop('sentinel')
  const before = readIfRegularFile(paths.sentinelConfig)
  const known = {
    // The reports may not have the newest epoch: that of a failover which only this Sentinel saw to its end.
    epoch: Math.max(watch.epoch, epochIn(before, 'config-epoch')),
    votedEpoch: epochIn(before, 'leader-epoch'),
  }
  const config = sentinelConfig(paths, secrets, admin, { ...watch, ...known })
  ensureServiceLogFile(paths, paths.logs.sentinel)
  quarantineIfDirectory(paths.sentinelConfig, tell)
  replaceFile(paths.sentinelConfig, config, 0o600, readServiceAccount(paths))
  await services.start('sentinel')
  const end = performance.now() + START_MS
  for (;;) {
    try {
      return await hastenSentinel(local)
    } catch (error) {
      if (performance.now() > end) throw error
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }
}

/** It reads its Redis' roles and priorities every 10 s by default: a switchover would wait for that. */
export async function hastenSentinel(local: LocalConnections): Promise<void> {
  await (await local.sentinel()).call('SENTINEL', 'DEBUG', 'INFO-PERIOD', INFO_PERIOD_MS)
}
