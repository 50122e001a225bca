import { isDeepStrictEqual } from 'node:util'
import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import type { CheckProgress, DatedLosses } from '../../protocol/checks/continuous-checks.ts'
import type { Boundary, PathCoverage } from '../../protocol/outages/outage.ts'
import type { PolledSource } from '../condition-table.ts'

/** The times at which a condition appeared, changed or vanished, since the last step of the engine. */
export interface LossChange {
  readonly first: Boundary
  readonly last: Boundary
  readonly isActive: boolean
}

export interface LossUpdate {
  /** By the key of the condition. */
  readonly changes: ReadonlyMap<string, LossChange>
  /** The conditions that came and went since the last step. They count as active for this one. */
  readonly brief: readonly AlertCondition[]
  /** Undefined while paths are not evaluated. */
  readonly coverage: PathCoverage | undefined
}

export const NO_LOSS_UPDATE: LossUpdate = { changes: new Map(), brief: [], coverage: undefined }

/** Lets the tracker group the brief losses. It must follow the checks' own source, which clears them. */
export const toBriefSource = ({ brief }: LossUpdate): PolledSource => ({
  name: 'check',
  listActive: () => brief,
  isCleared: () => false,
})

/** Hands every loss that netqd reports to the engine, although the two poll at their own pace. */
export class LossFeed {
  private readonly activeByTest = new Map<string, ReadonlyMap<string, AlertCondition>>()
  private changes = new Map<string, LossChange>()
  private readonly added = new Map<string, AlertCondition>()
  private coverage: PathCoverage | undefined
  private gaps: PathCoverage['gaps'][number][] = []
  private discardedUntil = 0

  update({ reports, coverage }: CheckProgress): void {
    for (const { id, conditions, changedAt, missed = [] } of reports)
      if (changedAt) for (const state of [...missed, { conditions, changedAt }]) this.follow(id, state)
    this.coverage = coverage
    this.gaps.push(...(coverage?.gaps ?? []))
  }

  take(): LossUpdate {
    const { changes } = this
    const brief = [...this.added.values()].filter(({ key }) => !changes.get(key)!.isActive)
    this.changes = new Map()
    this.added.clear()
    if (!this.coverage) return { changes, brief, coverage: undefined }
    const since = Math.max(this.coverage.since, this.discardedUntil)
    const until = Math.max(since, this.coverage.until)
    return { changes, brief, coverage: { ...this.coverage, since, until, gaps: this.gaps.splice(0) } }
  }

  /** On a replica, where nothing takes the losses. */
  discardBefore(time: number): void {
    this.discardedUntil = time
    this.gaps = this.gaps.filter(({ end = time }) => end >= time)
    for (const [key, change] of this.changes) {
      if (change.first.time >= time) continue
      if (change.last.time < time) this.changes.delete(key)
      else this.changes.set(key, { ...change, first: change.last })
      if (change.last.time < time || !change.isActive) this.added.delete(key)
    }
  }

  private follow(testId: string, { conditions, changedAt }: DatedLosses): void {
    const before = this.activeByTest.get(testId) ?? new Map<string, AlertCondition>()
    const paths = conditions.filter(({ diagnosis }) => diagnosis?.loss ?? diagnosis?.doubt)
    const after = new Map(paths.map((one) => [one.key, one]))
    this.activeByTest.set(testId, after)
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if (isDeepStrictEqual(before.get(key)?.diagnosis, after.get(key)?.diagnosis)) continue
      if (!before.has(key)) this.added.set(key, after.get(key)!)
      const { first = changedAt } = this.changes.get(key) ?? {}
      this.changes.set(key, { first, last: changedAt, isActive: after.has(key) })
    }
  }
}
