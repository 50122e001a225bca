import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../config/secrets.ts'
import { ensureServiceLogFile, readServiceAccount } from '../../platform/accounts.ts'
import type { ServiceSupervisor } from '../../platform/daemon/supervisor.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../store/client/constants.ts'
import type { AdminConnections } from './admin-connections.ts'
import { parseFieldPairs } from './admin-connections.ts'
import { formatSentinelConfig, parseSentinelEpoch, type SentinelOptions } from './config.ts'

/**
 * Has the Sentinel of this server fail over from the master that it watches, in an epoch above `epoch`, the
 * newest that any server has seen. A Sentinel counts on from the newest that it has heard of itself, which it
 * is told every 2 s: with an epoch that another one had already, the two would watch different masters for
 * ever.
 * @param from the master that is to be replaced: rejects if this Sentinel watches another one
 */
export async function forceSentinelFailover(sentinel: Redis, epoch: number, from?: string): Promise<void> {
  const master = parseFieldPairs(
    (await sentinel.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)) as string[],
  )
  const ip = master.get('ip') ?? ''
  if (from !== undefined && ip !== from) throw new Error(`the local Sentinel monitors ${ip}, not ${from}`)
  if (Number(master.get('config-epoch')) < epoch) {
    const id = String(await sentinel.call('SENTINEL', 'MYID'))
    // Asked for its vote in an epoch, for itself, it takes the epoch for the current one.
    await sentinel.call('SENTINEL', 'IS-MASTER-DOWN-BY-ADDR', ip, REDIS_PORT, epoch, id)
  }
  await sentinel.call('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
}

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
