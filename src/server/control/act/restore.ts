import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ArchiveStatus } from '../../../model/cluster/report.ts'
import { publishFile } from '../../../platform/files.ts'
import { errorMessage } from '../../../platform/log.ts'
import { formatBackupName } from '../../backup/files.ts'
import { freeBackupSpace } from '../../backup/retention.ts'
import { writeVerifiedCopy } from '../../backup/verified-copy.ts'
import { allocateArchivePath } from '../../redis/data-directory.ts'
import type { ControlAction } from '../decide/types.ts'
import type { ActionContext } from './deps.ts'

/** Executes the restore steps that server/control/decide/restore.ts decides. */
export class RestoreExecutor {
  private readonly deps: ActionContext
  /** State of the last safety copy, if any. */
  aside: ArchiveStatus | undefined

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  async execute(
    action: Extract<ControlAction, { do: 'put-aside' | 'fence' | 'drop-restore' | 'restore' }>,
  ): Promise<void> {
    switch (action.do) {
      case 'put-aside':
        this.startSafetyCopy(action.id)
        return
      case 'fence':
        return this.runStep('fence', action.id)
      case 'drop-restore':
        return this.runStep('drop', action.id)
      case 'restore':
        return this.runStep('swap', action.id, action.name)
    }
  }

  /** Runs in the background, because a gigabyte takes ten seconds. */
  private startSafetyCopy(id: string): void {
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

  /**
   * Writes the safety copy: a verified backup of the current data. The swap waits for it, so a copy that
   * fails verification refuses the restore. @returns its path
   */
  private async writeSafetyCopy(): Promise<string> {
    const { paths } = this.deps
    const store = await this.deps.local.redisWithLongTimeout()
    const role = ((await store.call('ROLE')) as string[])[0] === 'master' ? 'master' : 'replica'
    const directory = allocateArchivePath(paths)
    mkdirSync(directory, { mode: 0o750 })
    const path = join(directory, formatBackupName(role, Date.now()))
    const target = `${path}.unchecked.new`
    try {
      await writeVerifiedCopy({
        ...{ paths, store, prefix: this.deps.secrets().prefix, target },
        reserveSpace: async (needs) => void (await freeBackupSpace(needs, [])),
      })
      publishFile(target, path)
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
  private async runStep(step: 'fence' | 'drop' | 'swap', ...args: string[]): Promise<void> {
    const transaction = (await this.deps.local.redisWithLongTimeout())
      .multi()
      .call('FCALL', 'netq_restore', 0, step, ...args)
    if (step === 'swap') transaction.call('CLIENT', 'KILL', 'USER', 'default')
    for (const [error] of (await transaction.exec()) ?? []) if (error) throw error
  }
}
