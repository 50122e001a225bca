import { forEachTransition, type RowTransition } from '../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../history/read/history-access.ts'
import { parseTransition } from '../history/read/parsed-change.ts'
import { BOUNCE_MS, MAX_BOUNCE_PAUSE_MS } from '../protocol/alerts/resolution-wait.ts'
import { AFTERMATH_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { carrierTable, countMissedLosses } from '../tables/link/carrier.ts'
import { isCabledPort, linkTable, toLinkEvent } from '../tables/link/link.ts'

/** This many bounces in a row are flapping, until the link has been quiet for the longest pause. */
const MIN_BOUNCES = 3
/** The time that the history must cover to show the slowest such run. */
export const BOUNCE_RUN_MS = MIN_BOUNCES * MAX_BOUNCE_PAUSE_MS
/** A port that comes up is reset by its firmware, its driver and its configuration. */
const MAX_STARTUP_BOUNCES = 3

export interface CarrierLoss {
  /** In ms since the epoch. */
  readonly time: number
  /** True if it has ended too soon to page, and is no part of a boot. */
  readonly isBounce: boolean
}

/** A loss, or a time for which a port was down for another reason. */
interface DownSpan {
  readonly start: number
  end?: number
  readonly isFailure: boolean
}

/** Returns the bounces that show a link to be flapping now; none if it is not. */
export function findBounceRun(losses: readonly CarrierLoss[], now: number): CarrierLoss[] {
  const bounces = losses.filter(({ isBounce }) => isBounce)
  const lastPause = bounces.findLastIndex(
    ({ time }, i) => (bounces[i + 1]?.time ?? now) - time >= MAX_BOUNCE_PAUSE_MS,
  )
  const run = bounces.slice(lastPause + 1)
  return run.length >= MIN_BOUNCES ? run : []
}

/** Returns the losses of each port of a host, oldest first. */
export function readCarrierLosses(
  hostname: string,
  range: AvailableHistoryRange,
  bootTime: number | undefined,
): Map<string, CarrierLoss[]> {
  const spansByPort = new Map<string, DownSpan[]>()
  forEachTransition(range.file, hostname, [linkTable.name, carrierTable.name], range, (transition) => {
    if (staysUp(transition)) return
    const { before, after, changed } = parseTransition(transition) ?? {}
    if (!after || changed === undefined) return
    const name = String(after.row.interface)
    const spans = spansByPort.get(name) ?? spansByPort.set(name, []).get(name)!
    if (transition.table === carrierTable.name) {
      for (let i = countMissedLosses(before?.row, after.row); i > 0; i--)
        spans.push({ start: changed, end: changed, isFailure: true })
      return
    }
    if (!before || !isCabledPort(after.row)) return
    // Use the notifier's classification, in which admin down is not a failure.
    const event = toLinkEvent({ hostname, before: before.row, after: after.row })
    const open = spans.at(-1)?.end === undefined ? spans.at(-1) : undefined
    if (event?.recovers && after.row.state === 'up') {
      if (open) open.end = changed
      // A bond member joins its aggregate after its link is up.
      else if (before.row.state !== 'up')
        spans.push({ start: Number.NEGATIVE_INFINITY, end: changed, isFailure: false })
    } else if (event && !event.recovers) spans.push({ start: changed, isFailure: event.severity === 'ERROR' })
  })
  return new Map([...spansByPort].map(([name, spans]) => [name, classifySpans(spans, bootTime)]))
}

const STATE_UP = '"state":"up"'
const LACP_UP = '"lacp":"up"'

/** Spares the parsing of a change that leaves a link up, such as a new MTU. */
function staysUp({ before = '', after = '' }: RowTransition): boolean {
  return (
    before.includes(STATE_UP) &&
    after.includes(STATE_UP) &&
    before.includes(LACP_UP) === after.includes(LACP_UP)
  )
}

/** A port may bounce while it negotiates. That is not flapping. */
class WarmUp {
  private startedAt = Number.NEGATIVE_INFINITY
  private bounceCount = 0

  /** Does nothing if a later warm-up has begun. */
  restartAt(time: number): void {
    if (time <= this.startedAt) return
    this.startedAt = time
    this.bounceCount = 0
  }

  /** Returns true if a bounce is a part of the warm-up, and counts it. */
  allowBounce(time: number): boolean {
    if (time - this.startedAt > AFTERMATH_MS || this.bounceCount >= MAX_STARTUP_BOUNCES) return false
    this.bounceCount++
    return true
  }
}

function classifySpans(spans: readonly DownSpan[], bootTime = Number.NEGATIVE_INFINITY): CarrierLoss[] {
  const losses: CarrierLoss[] = []
  const warmUp = new WarmUp()
  for (const { start, end, isFailure } of spans.toSorted((a, b) => a.start - b.start)) {
    const durationMs = (end ?? Number.POSITIVE_INFINITY) - start
    // The node has booted, and takes a minute to bring its ports up.
    if (bootTime <= start) warmUp.restartAt(bootTime + AFTERMATH_MS)
    // The link was down for so long that the far end may have booted.
    if (durationMs >= STABLE_MS) warmUp.restartAt(end ?? start)
    if (!isFailure) continue
    losses.push({ time: start, isBounce: durationMs <= BOUNCE_MS && !warmUp.allowBounce(start) })
  }
  return losses
}
