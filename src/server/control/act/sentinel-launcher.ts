import { setTimeout as delay } from 'node:timers/promises'
import { readRedisAccount } from '../../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../../platform/files.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { formatSentinelConfig, parseSentinelEpoch } from '../../redis/config.ts'
import { setSentinelInfoPeriod } from '../../redis/sentinel-failover.ts'
import { type ActionContext, requireAddressDependency } from './deps.ts'

const START_TIMEOUT_MS = 2000

/** Starts the local Sentinel, for the control loop and for a cluster reset. */
export class SentinelLauncher {
  private readonly deps: ActionContext
  inFlight: Promise<void> | undefined

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  /**
   * Starts are serialized. Otherwise a reset and the control loop, which sees no Sentinel during the reset,
   * would stop each other's Sentinel.
   */
  start(master: string, epoch: number): Promise<void> {
    const start: Promise<void> = (this.inFlight ?? Promise.resolve())
      .catch(() => {})
      .then(() => this.restart(master, epoch))
      .finally(() => {
        if (this.inFlight === start) this.inFlight = undefined
      })
    this.inFlight = start
    return start
  }

  /** Restarts the Sentinel with a fresh configuration. Rejects if it does not respond. */
  private async restart(master: string, epoch: number): Promise<void> {
    const { paths, bindAddress, admin, services, local, state, log } = this.deps
    const { order, clusterId } = state.desired!
    const address = requireAddressDependency(this.deps.address)
    const options = { address, bindAddress, order, clusterId, master, onlyTls: isRedisTlsOnly(paths) }
    const secrets = this.deps.secrets()
    await services.stop('sentinel')
    const previous = readIfRegularFile(paths.sentinelConfig)
    const config = formatSentinelConfig(paths, secrets, admin, {
      ...options,
      // The reports may lack the epoch of a failover that only this Sentinel saw complete.
      epoch: Math.max(epoch, parseSentinelEpoch(previous, 'config-epoch')),
      votedEpoch: parseSentinelEpoch(previous, 'leader-epoch'),
    })
    await this.deps.handover.update()
    quarantineIfDirectory(paths.sentinelConfig, log.warning)
    replaceFile(paths.sentinelConfig, config, 0o600, readRedisAccount(paths))
    await services.start('sentinel')
    for (const deadline = performance.now() + START_TIMEOUT_MS; ; await delay(20)) {
      try {
        await setSentinelInfoPeriod(local)
        break
      } catch (error) {
        if (performance.now() > deadline) throw error
      }
    }
    this.deps.outdated.delete('sentinel')
  }
}
