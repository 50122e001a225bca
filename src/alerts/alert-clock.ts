import type { AlertingStatus, ClockSteps, TimeShift } from '../protocol/alerts/alert.ts'
import type { AlertCheckpoint } from './alert-store.ts'

/** Smaller steps back are left to the tracker, and shorter pauses are no jumps. */
const TOLERANCE_MS = 5000
/** A step forward by this much more or less than a step back still undoes it: a failover may lie between. */
const RETURN_TOLERANCE_MS = 15_000
/** For this long, a jump is remembered in preference to a smaller one. */
const JUMP_MEMORY_MS = 86_400_000
/** A later step forward does not restore a jump that was undone. */
const MAX_RETURN_DELAY_MS = 3_600_000
/** After a longer step back, a time that is still in the past was taken before the clock went wrong. */
const LARGE_STEP_MS = 86_400_000

/** The names of the numeric properties anywhere in `T`. */
type NumberKey<T> =
  T extends ReadonlyMap<unknown, infer Item>
    ? NumberKey<Item>
    : T extends readonly (infer Item)[]
      ? NumberKey<Item>
      : T extends object
        ? { [Key in keyof T]-?: NonNullable<T[Key]> extends number ? Key : NumberKey<T[Key]> }[keyof T]
        : never

/**
 * What each number in the stored alerts and outages is. A `time` is in epoch milliseconds, and follows the
 * clock. The type checker requires an entry for every such property.
 */
const NUMBER_KINDS: Readonly<
  Record<NumberKey<Omit<AlertCheckpoint, 'verdicts'>>, 'time' | 'duration' | 'other'>
> = {
  clearedAt: 'time',
  removedAt: 'time',
  detectedAt: 'time',
  end: 'time',
  firedAt: 'time',
  furtherDropsAt: 'time',
  grewAt: 'time',
  recordedUntil: 'time',
  resolvedAt: 'time',
  revisedAt: 'time',
  since: 'time',
  start: 'time',
  time: 'time',
  forMs: 'duration',
  holdMs: 'duration',
  timeoutMs: 'duration',
  uncertaintyMs: 'duration',
  count: 'other',
  lostNodeCount: 'other',
  nextId: 'other',
  omitted: 'other',
  omittedNodes: 'other',
  returns: 'other',
  victimCount: 'other',
}

const TIME_KEYS: ReadonlySet<string> = new Set(
  Object.entries(NUMBER_KINDS).flatMap(([key, kind]) => (kind === 'time' ? key : [])),
)

/**
 * Follows the steps of the master's clock. The times of alerts and outages move with a step back, so that no
 * wait lasts until the clock has caught up, and move again if that step is undone.
 */
export class AlertClock {
  /** Stored with the status, so that the next engine can follow the correction. */
  steps: ClockSteps | undefined
  private last: number | undefined

  /** Continues from the last reading of another engine, as after a failover. */
  resume({ time, clockSteps }: Pick<AlertingStatus, 'time' | 'clockSteps'>): void {
    this.last = time
    this.steps = clockSteps
  }

  /** Returns the shift that the stored times need, if any. */
  follow(now: number): TimeShift | undefined {
    const { jump, undo } = this.steps ?? {}
    const previous = this.last ?? now
    const stepMs = now - previous
    this.last = now
    if (Math.abs(stepMs) <= TOLERANCE_MS) return undefined
    const jumpMs = jump && previous - jump.to < JUMP_MEMORY_MS ? jump.to - jump.from : 0
    if (stepMs > 0) {
      const isReturn =
        undo &&
        Math.abs(stepMs - undo.byMs) <= Math.min(RETURN_TOLERANCE_MS, undo.byMs / 4) &&
        previous - (undo.takenAt ?? previous) < MAX_RETURN_DELAY_MS
      if (isReturn) {
        const kept = undo.takenAt === undefined ? jump : { from: undo.afterMs, to: now }
        this.steps = kept && { jump: kept }
      } else if (stepMs > jumpMs) this.steps = { ...this.steps, jump: { from: previous, to: now } }
      return isReturn ? undo : undefined
    }
    if (jump && -stepMs <= jumpMs + TOLERANCE_MS) {
      // A longer jump may have been an outage, and this step the wrong one.
      const isUncertain = jumpMs + stepMs > RETURN_TOLERANCE_MS
      this.steps = isUncertain ? { undo: { afterMs: jump.from, byMs: -stepMs, takenAt: now } } : undefined
      return { afterMs: jump.from, byMs: stepMs }
    }
    const afterMs = -stepMs > LARGE_STEP_MS ? now : 0
    this.steps = { undo: { afterMs: Math.max(0, afterMs + stepMs), byMs: -stepMs } }
    return { afterMs, byMs: stepMs }
  }
}

/** Applies a shift, and moves what is still in the future to `now`. What is unchanged keeps its identity. */
export function shiftTimes<T>(state: T, now: number, shift?: TimeShift): T {
  const visit = (value: unknown, key: unknown): unknown => {
    if (typeof value === 'number' && TIME_KEYS.has(key as string)) {
      const moved = shift && value > shift.afterMs ? value + shift.byMs : value
      return moved > now + TOLERANCE_MS ? now : moved
    }
    if (typeof value !== 'object' || value === null) return value
    const before = value instanceof Map ? [...value] : Object.entries(value)
    const after = before.map(([name, item]) => [name, visit(item, name)] as const)
    if (after.every(([, item], i) => item === before[i]![1])) return value
    if (value instanceof Map) return new Map(after)
    return Array.isArray(value) ? after.map(([, item]) => item) : Object.fromEntries(after)
  }
  return visit(state, '') as T
}
