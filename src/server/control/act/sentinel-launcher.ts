import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { startSentinel } from '../../redis/sentinel.ts'
import { type ActionContext, requireAddressed } from './deps.ts'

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
      .then(() => {
        const { paths, admin, services, local, state, log } = this.deps
        const { order, clusterId } = state.desired!
        const address = requireAddressed(this.deps.address)
        const options = { address, order, clusterId, master, epoch, onlyTls: isRedisTlsOnly(paths) }
        return startSentinel(paths, this.deps.secrets(), admin, services, local, options, log.warning)
      })
      .then(() => {
        this.deps.outdated.delete('sentinel')
      })
      .finally(() => {
        if (this.inFlight === start) this.inFlight = undefined
      })
    this.inFlight = start
    return start
  }
}
