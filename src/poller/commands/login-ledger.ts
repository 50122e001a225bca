import { z } from 'zod'
import { waitForReplicaAck } from '../../store/client/replication.ts'
import type { MasterHandle } from '../master-link.ts'
import { expireAttempts, type LoginAttempt, loginAttemptsSchema } from './login-budget.ts'

/** Returns the attempts to store. It is called again if another poller has written first. */
export type AttemptsEdit = (attempts: LoginAttempt[], now: number) => readonly LoginAttempt[]

/** Holds the login attempts that count against each credential. */
export interface LoginLedger {
  /** Rejects if the edit may not have been stored. */
  update(credentialId: string, edit: AttemptsEdit): Promise<void>
}

/** Counts the attempts of one process. */
export class MemoryLoginLedger implements LoginLedger {
  readonly attempts = new Map<string, readonly LoginAttempt[]>()

  async update(credentialId: string, edit: AttemptsEdit): Promise<void> {
    const now = Date.now()
    this.attempts.set(credentialId, edit(expireAttempts(this.attempts.get(credentialId) ?? [], now), now))
  }
}

const replySchema = z.tuple([z.enum(['OK', 'STALE']), z.string(), z.number(), z.number()])

/** Counts the attempts of all pollers, on the master. */
export class StoredLoginLedger implements LoginLedger {
  private readonly getMaster: () => MasterHandle | undefined
  /** The credentials whose last write may be on the master alone. The next edit repeats it. */
  private readonly unreplicated = new Set<string>()
  /** Edits of one poller take turns, because they would only make each other stale. */
  private queue: Promise<unknown> = Promise.resolve()

  constructor(getMaster: () => MasterHandle | undefined) {
    this.getMaster = getMaster
  }

  update(credentialId: string, edit: AttemptsEdit): Promise<void> {
    const done = this.queue.then(() => this.updateOnMaster(credentialId, edit))
    this.queue = done.catch(() => {})
    return done
  }

  private async updateOnMaster(credentialId: string, edit: AttemptsEdit): Promise<void> {
    const master = this.getMaster()
    if (!master) throw new Error('the master is not connected')
    const { redis, key } = master
    const call = async (...texts: string[]) =>
      replySchema.parse(await redis.call('FCALL', 'netq_poller_logins', 0, key, credentialId, ...texts))
    for (let reply = await call(); ; ) {
      const [, text, now, clusterSize] = reply
      const stored = loginAttemptsSchema.parse(JSON.parse(text))
      const next = JSON.stringify(edit(expireAttempts(stored, now), now))
      if (next !== text || this.unreplicated.has(credentialId)) {
        this.unreplicated.add(credentialId)
        reply = await call(text, next)
        if (reply[0] === 'STALE') continue
        // The next master must know of a login before it is sent.
        if (!(await waitForReplicaAck(redis, clusterSize)))
          throw new Error('no replica has acknowledged the write')
        this.unreplicated.delete(credentialId)
      }
      return
    }
  }
}
