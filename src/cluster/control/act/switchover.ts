import { REDIS_PORT } from '../../../store/client/constants.ts'
import { requireSigner } from '../../../store/ingest/dial.ts'
import { demoteMaster, promoteWhenCaughtUp, type RedisConnector } from '../../redis/switchover.ts'
import { type ActionContext, requireAddressDependency } from './deps.ts'

/** Executes this server's side of a switchover, as the old master or as the candidate. */
export class SwitchoverExecutor {
  private readonly deps: ActionContext

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  async demote(to: string): Promise<void> {
    const peers = requireAddressDependency(this.deps.peers)
    const redis = await this.deps.local.redis()
    const candidate = {
      host: to,
      port: REDIS_PORT,
      verifyCertificate: requireSigner(this.deps.state.pin(to)),
    }
    const connect: RedisConnector = (timeouts) => this.deps.connectRemote({ ...candidate, ...timeouts })
    await demoteMaster(redis, to, (offset) => peers.promote(to, offset), connect)
    await peers.wakeUp(to)
  }

  /** Promotes the local Redis at this offset, at the request of `master`. */
  async promote(master: string, offset: number, isAwaited: () => boolean): Promise<void> {
    const { state, local, address, clock, relay } = this.deps
    state.requireMember()
    await promoteWhenCaughtUp(
      await local.redis(),
      requireAddressDependency(address),
      master,
      offset,
      isAwaited,
      clock,
      relay,
    )
  }
}
