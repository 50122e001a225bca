import { BaselineLearner } from '../../network/expectations/baseline-learner.ts'
import { HostCensus } from '../../network/expectations/host-census.ts'
import { takeCensus } from '../../network/expectations/load-rows.ts'
import type { RowSelector } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { REFRESH_MS } from '../../protocol/alerts/timing.ts'
import type { BaselineEdit } from '../../protocol/checks/baseline.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { planLearning } from './baseline-edits.ts'

/** With 1,000 agents, a changing network is shown to the learner every 20 s. */
const INTERVAL_PER_AGENT_MS = 20
/** The time between two steps of a search for new hosts, and per agent between two searches. */
const CENSUS_INTERVAL_MS = { min: 5000, perAgent: 60 }

/** Decides when the learner looks at the network. Times are in milliseconds on a monotonic clock. */
export class BaselineWatcher {
  private readonly learner = new BaselineLearner()
  private isChanged = false
  private learnedAt = -Infinity
  private retryAt = Infinity
  private censusAt = -Infinity
  private isCounting = false

  /** Call it when a path or a route may have changed. */
  markChanged(): void {
    this.isChanged = true
  }

  async takeCensus(
    loadSnapshot: () => Promise<NetworkState>,
    selector: RowSelector,
    hostnames: readonly string[],
    now: number,
  ): Promise<void> {
    if (now < this.censusAt) return
    this.censusAt = now + Math.max(CENSUS_INTERVAL_MS.min, CENSUS_INTERVAL_MS.perAgent * hostnames.length)
    if (!this.isCounting && selector.listUnscanned(neighborTable, hostnames).length === 0) return
    const snapshot = await loadSnapshot()
    if (await takeCensus(snapshot, selector)) this.markChanged()
    this.isCounting = snapshot.keep(HostCensus).isBusy
    if (this.isCounting) this.censusAt = now + CENSUS_INTERVAL_MS.min
  }

  isDue(now: number, agentCount: number): boolean {
    return now >= this.findDueTime(agentCount)
  }

  findDueTime(agentCount: number): number {
    const wantedAt = this.isChanged ? -Infinity : Math.min(this.learner.dueAt, this.retryAt)
    return Math.max(0, wantedAt, this.learnedAt + INTERVAL_PER_AGENT_MS * agentCount)
  }

  /** @param snapshot has the rows of `selectReachabilityRows` */
  learn(snapshot: NetworkState, now: number): BaselineEdit | undefined {
    const edit = planLearning(snapshot, this.learner, now)
    this.isChanged = false
    this.learnedAt = now
    this.retryAt = edit ? now + REFRESH_MS : Infinity
    return edit
  }
}
