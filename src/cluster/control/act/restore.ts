import { errorMessage } from '../../../base/platform/log.ts'
import { AGENT_USER_PREFIX } from '../../../protocol/access/agent-login.ts'
import type { PreRestoreArchiveStatus } from '../../../protocol/cluster/server-report.ts'
import { listClients } from '../../../store/client/client-list.ts'
import { POLLER_USER } from '../../../store/client/constants.ts'
import type { ActionContext } from './deps.ts'

/** Executes the restore steps that cluster/control/decide/restore.ts decides. */
export class RestoreExecutor {
  private readonly deps: ActionContext
  /** State of the last safety copy, if any. */
  aside: PreRestoreArchiveStatus | undefined

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  /** Runs in the background, because a gigabyte takes ten seconds. A failure rejects the restore. */
  startSafetyCopy(id: string): void {
    this.aside = { id, done: false }
    this.deps.files.writeSafetyCopy(this.deps.secrets().prefix).then(
      (path) => {
        this.deps.log.info(`saved a pre-restore safety copy to ${path}`)
        this.aside = { id, done: true }
      },
      (error: unknown) => {
        this.deps.log.error(`cannot save a pre-restore safety copy: ${errorMessage(error)}`)
        this.aside = { id, done: true, problem: errorMessage(error) }
      },
    )
  }

  /**
   * The swap closes the agents' connections in the same transaction. Otherwise their in-flight batches would
   * be checked against sequence numbers that no longer apply.
   */
  async runStep(step: 'fence' | 'drop' | 'swap', ...args: string[]): Promise<void> {
    const redis = await this.deps.local.redisWithLongTimeout()
    // The fence keeps an agent that logs in after this from opening a session.
    const clients = step === 'swap' ? await listClients(redis, 'normal') : []
    const loggedIn = clients.filter(({ user }) => user === POLLER_USER || user.startsWith(AGENT_USER_PREFIX))
    const transaction = redis.multi().call('FCALL', 'netq_restore', 0, step, ...args)
    if (step === 'swap') transaction.call('CLIENT', 'KILL', 'USER', 'default')
    for (const { id } of loggedIn) transaction.call('CLIENT', 'KILL', 'ID', id)
    for (const [error] of (await transaction.exec()) ?? []) if (error) throw error
  }
}
