import type { Redis } from 'ioredis'
import { PROTOCOL_VERSIONS } from '../../../base/protocol/version.ts'
import { LEGACY_ADMIN_USER, REDIS_PORT } from '../../../store/client/constants.ts'
import { demoteMaster, promoteWhenCaughtUp, type RedisConnector } from '../../redis/switchover.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import { type ActionContext, requireAddressDependency } from './deps.ts'
import { getPeerTlsOptions } from './redis-tls.ts'

/** Executes this server's side of a switchover, as the old master or as the candidate. */
export class SwitchoverExecutor {
  private readonly deps: ActionContext

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  async demote(to: string, view: ControlDecisionInput): Promise<void> {
    const self = requireAddressDependency(this.deps.address)
    const peers = requireAddressDependency(this.deps.peers)
    const redis = await this.deps.local.redis()
    const connect: RedisConnector = (options) =>
      this.deps.connectRemote({ ...options, ...getPeerTlsOptions(this.deps, to) })
    const observation = view.peers.get(to)
    if (
      observation &&
      'report' in observation &&
      observation.report.protocol >= PROTOCOL_VERSIONS.localAdministration
    )
      await demoteMaster(redis, to, (offset) => peers.promote(to, offset), connect)
    else await this.demoteToLegacyPeer(redis, self, to)
    await peers.wakeUp(to)
  }

  /** The cts-auth of protocol 1 has no promotion route, so log in to its Redis and promote it directly. */
  private async demoteToLegacyPeer(redis: Redis, self: string, to: string): Promise<void> {
    const login = { username: LEGACY_ADMIN_USER, password: this.deps.secrets().legacyAdmin }
    const candidate = await this.deps.connectRemote({ host: to, port: REDIS_PORT, login })
    try {
      await demoteMaster(redis, to, (offset) => promoteWhenCaughtUp(candidate, to, self, offset))
    } finally {
      candidate.disconnect()
    }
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
