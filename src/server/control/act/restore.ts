import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { PreRestoreArchiveStatus } from '../../../model/cluster/server-report.ts'
import { commitTempFile } from '../../../platform/files.ts'
import { errorMessage } from '../../../platform/log.ts'
import { ENCRYPTED_SUFFIX, formatBackupName } from '../../backup/files.ts'
import { freeBackupSpace } from '../../backup/retention.ts'
import { writeVerifiedCopy } from '../../backup/verified-copy.ts'
import { allocateArchivePath } from '../../redis/data-directory.ts'
import type { ActionContext } from './deps.ts'

/** Executes the restore steps that server/control/decide/restore.ts decides. */
export class RestoreExecutor {
  private readonly deps: ActionContext
  /** State of the last safety copy, if any. */
  aside: PreRestoreArchiveStatus | undefined

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  /** Runs in the background, because a gigabyte takes ten seconds. */
  startSafetyCopy(id: string): void {
    this.aside = { id, done: false }
    this.writeSafetyCopy().then(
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

  /** Writes a verified backup and returns its path. The swap waits for it; a failure rejects the restore. */
  private async writeSafetyCopy(): Promise<string> {
    const { paths } = this.deps
    const store = await this.deps.local.redisWithLongTimeout()
    const role = ((await store.call('ROLE')) as string[])[0] === 'master' ? 'master' : 'replica'
    const directory = allocateArchivePath(paths)
    mkdirSync(directory, { mode: 0o750 })
    const plainPath = join(directory, formatBackupName(role, Date.now()))
    const target = `${plainPath}.unchecked.new`
    try {
      const { isEncrypted } = await writeVerifiedCopy({
        paths,
        store,
        prefix: this.deps.secrets().prefix,
        target,
        reserveSpace: async (needs) => void (await freeBackupSpace(needs, [])),
      })
      const path = isEncrypted ? plainPath + ENCRYPTED_SUFFIX : plainPath
      commitTempFile(target, path)
      return path
    } catch (error) {
      // An empty directory would count against the number of safety copies that are retained.
      rmSync(directory, { recursive: true, force: true })
      throw error
    }
  }

  /**
   * The swap closes the agents' connections in the same transaction. Otherwise their in-flight batches would
   * be checked against sequence numbers that no longer apply.
   */
  async runStep(step: 'fence' | 'drop' | 'swap', ...args: string[]): Promise<void> {
    const redis = await this.deps.local.redisWithLongTimeout()
    const transaction = redis.multi().call('FCALL', 'netq_restore', 0, step, ...args)
    if (step === 'swap') transaction.call('CLIENT', 'KILL', 'USER', 'default')
    for (const [error] of (await transaction.exec()) ?? []) if (error) throw error
  }
}
