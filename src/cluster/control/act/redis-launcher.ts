import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import type { RedisConfigParams } from '../../redis/config.ts'
import { AOF_PROBLEM_TEXTS, type AofProblem } from '../../redis/data-directory.ts'
import { collectReports, findMasterReport } from '../decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { ActionContext } from './deps.ts'

/** After this many starts that ended while loading, Redis is started only every RESTART_BACKOFF_MS. */
const MAX_IMMEDIATE_STARTS = 3
const RESTART_BACKOFF_MS = 5000

/** Starts the local Redis, and checks its data for corruption if it keeps exiting. */
export class RedisLauncher {
  private readonly deps: ActionContext
  /** Number of starts since Redis last finished loading. */
  private failedLoads = 0
  private startedAt = 0
  private aofProblem: AofProblem | undefined
  private checkedAtFailure = 0

  constructor(deps: ActionContext) {
    this.deps = deps
  }

  /** True if Redis cannot load its data, for either reason. */
  get isAofCorrupt(): boolean {
    return this.aofProblem !== undefined
  }

  async start(as: 'fenced' | { replicaOf: string }): Promise<void> {
    const { paths, files, clock, address, bindAddress, state } = this.deps
    await files.checkData()
    const now = clock.monotonicNow()
    if (this.failedLoads >= MAX_IMMEDIATE_STARTS && now - this.startedAt < RESTART_BACKOFF_MS) {
      this.checkAofInBackground()
      throw new Error(
        `Redis exited ${pluralize(this.failedLoads, 'time')} while loading its data${this.aofProblem ? `, which ${AOF_PROBLEM_TEXTS[this.aofProblem]}` : ''}: see ${paths.logs.redis}`,
      )
    }
    this.failedLoads++
    this.startedAt = now
    const follow: RedisConfigParams['follow'] = as === 'fenced' ? 'none' : { ip: as.replicaOf }
    const options = { address, bindAddress, follow, member: state.desired?.formed === true }
    await files.prepareRedis(this.deps.secrets(), options)
    await this.deps.services.start('redis')
    this.deps.outdated.delete('redis')
  }

  /** Reading gigabytes takes longer than the control loop may block. */
  private checkAofInBackground(): void {
    if (this.checkedAtFailure === this.failedLoads) return
    this.checkedAtFailure = this.failedLoads
    void this.deps.files.findAofProblem().then((problem) => {
      // Ignore the result if the data was loaded or archived in the meantime.
      if (this.checkedAtFailure > 0) this.aofProblem = problem
    })
  }

  resetLoadState(): void {
    this.failedLoads = 0
    this.checkedAtFailure = 0
    this.aofProblem = undefined
  }

  /** The archive is only for diagnosis: another server has all of this data. */
  async archiveCorruptData(view: ControlDecisionInput): Promise<void> {
    // Its vote could promote a replica that lacks what this server had. It starts again after the sync.
    await this.deps.services.stop('sentinel')
    await this.deps.services.stop('redis')
    const { epoch = 0, marker = 0 } = findMasterReport([...collectReports(view).values()])?.redis ?? {}
    const path = this.deps.files.giveUpData({ epoch, marker })
    const problem = AOF_PROBLEM_TEXTS[this.aofProblem ?? 'corrupt']
    this.resetLoadState()
    this.deps.log.warning(
      `the Redis data on disk ${problem} and was moved to ${path}; resyncing from the master`,
    )
  }
}
