import { setSentinelInfoPeriod } from '../../redis/sentinel-failover.ts'
import { type ActionContext, requireAddressDependency } from './deps.ts'

const START_TIMEOUT_MS = 2000
const START_POLL_INTERVAL_MS = 20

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
    const { files, clock, bindAddress, services, local, state } = this.deps
    const { order, clusterId } = state.desired!
    const address = requireAddressDependency(this.deps.address)
    const options = { address, bindAddress, order, clusterId, master }
    const secrets = this.deps.secrets()
    await services.stop('sentinel')
    const previous = files.readSentinelEpochs()
    await files.prepareSentinel(secrets, {
      ...options,
      // The reports may lack the epoch of a failover that only this Sentinel saw complete.
      epoch: Math.max(epoch, previous.epoch),
      votedEpoch: previous.votedEpoch,
    })
    await services.start('sentinel')
    const pause = () => new Promise<void>((resolve) => clock.setTimer(START_POLL_INTERVAL_MS, resolve))
    for (const deadline = clock.monotonicNow() + START_TIMEOUT_MS; ; await pause()) {
      try {
        await setSentinelInfoPeriod(local)
        break
      } catch (error) {
        if (clock.monotonicNow() > deadline) throw error
      }
    }
    this.deps.outdated.delete('sentinel')
  }
}
