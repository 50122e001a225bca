import { forEachTransition } from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import { AFTERMATH_MS, ONSET_MS } from '../../../protocol/alerts/timing.ts'
import { getUncertaintyMs, ORDERING_MS } from '../../../protocol/outages/uncertainty.ts'
import { type Cabling, formatPort } from '../../changes/causes/failed-ports.ts'
import { type CauseRow, foldCauses } from '../../changes/causes/fold.ts'
import { LAYERS } from '../../changes/causes/layers.ts'
import { type FailureOnset, type RankedChange, rankCauses } from '../../changes/causes/rank.ts'
import { formatRowName } from '../../changes/change-summary.ts'
import type { PathInterval } from './intervals.ts'
import { isDrop } from './outcome.ts'

const MAX_SEARCHES = 50
const MAX_SEARCH_MS = 4000
/** A withdrawn route changes on every node at once, and a few of them tell as much as all. */
const MAX_CHANGED_HOSTS = 4

/** The ranking finds the cable of a failed port among the changes. */
export const LOST_CABLES: Cabling = {
  neighbors: [],
  findFarEnd: ({ row }) => formatPort(String(row.peerHostname), row.peerInterface),
}

const isEdit = ({ layer }: RankedChange) => LAYERS.indexOf(layer) < LAYERS.indexOf('service')

/** Finds the configuration edits, on the nodes of the paths, that began intervals. */
export class EditFinder {
  private readonly range: AvailableHistoryRange
  private readonly intervals: readonly PathInterval[]
  private readonly editTimes = new Map<string, number[]>()

  constructor(range: AvailableHistoryRange, intervals: readonly PathInterval[]) {
    this.range = range
    this.intervals = intervals
  }

  /** Drops come first. `skipped` counts the intervals that a limit left out. */
  async findAll(): Promise<{ edits: ReadonlyMap<PathInterval, CauseRow | undefined>; skipped: number }> {
    const deadline = performance.now() + MAX_SEARCH_MS
    const wanted = this.intervals
      .filter(({ changes }) => changes.length > 0)
      .sort((a, b) => Number(isDrop(b)) - Number(isDrop(a)))
    const edits = new Map<PathInterval, CauseRow | undefined>()
    for (const interval of wanted.slice(0, MAX_SEARCHES)) {
      const edit = await this.find(interval, deadline)
      if (performance.now() > deadline) break
      edits.set(interval, edit)
    }
    return { edits, skipped: wanted.length - edits.size }
  }

  private async find(interval: PathInterval, deadline: number): Promise<CauseRow | undefined> {
    const index = this.intervals.indexOf(interval)
    const previous = this.intervals[index - 1] ?? interval
    const onset = toOnset(interval)
    const edited = [...interval.hosts.union(previous.hosts)].filter((host) =>
      this.isEditedNear(host, onset.changed),
    )
    const isRecovery = interval.state === 'delivered' && previous.state !== 'delivered'
    // The ranking discounts an edit that was undone, so it must not see the repair.
    const repair = isRecovery
      ? undefined
      : this.intervals.slice(index + 1).find((later) => later.state === 'delivered')
    const to = repair ? Math.max(interval.tracedAt, repair.from - ORDERING_MS) : this.range.to
    const { changes } = await rankCauses([onset], { ...this.range, to, hosts: edited }, LOST_CABLES, deadline)
    const leads = changes.filter(({ change, status, isPlausible }) => {
      const uncertaintyMs = getUncertaintyMs(change.table.name)
      if (change.changed - onset.changed > uncertaintyMs) return false
      if (!isRecovery) return isPlausible
      // The edit that broke the path may be recorded after it did so.
      return change.changed > previous.tracedAt + (status === 'repair' ? 0 : uncertaintyMs)
    })
    const best = (isRecovery && leads.find((lead) => lead.status === 'repair' && isEdit(lead))) || leads[0]
    if (!best || !isEdit(best)) return undefined
    // A line of configuration says more than the row that it produced.
    const isShown =
      best.change.hostname === interval.changes[0]!.hostname &&
      best.change.table === interval.changes[0]!.table
    const line =
      isShown &&
      leads.find(
        ({ change, status, score }) =>
          change.table.name === 'config' &&
          change.hostname === best.change.hostname &&
          status === best.status &&
          score - best.score < 1,
      )
    return foldCauses(leads).find(({ members }) => members.includes(line || best))
  }

  /** Ranking all tables of all nodes on the paths for each interval would take longer than the replay. */
  private isEditedNear(host: string, at: number): boolean {
    if (!this.editTimes.has(host)) {
      const times: number[] = []
      forEachTransition(this.range.file, host, ['config'], this.range, ({ changed }) => times.push(changed))
      this.editTimes.set(host, times)
    }
    return this.editTimes.get(host)!.some((time) => time >= at - AFTERMATH_MS && time <= at + ONSET_MS)
  }
}

export function toOnset({ changes, stops, reasons }: PathInterval): FailureOnset {
  const first = changes[0]!
  const { at, changed, hostname, table, before, after } = first
  return {
    at,
    changed,
    triggers: changes,
    hosts: [...new Set([hostname, ...stops, ...changes.map((change) => change.hostname)])].slice(
      0,
      MAX_CHANGED_HOSTS,
    ),
    ...(table.name === 'link' && { port: formatPort(hostname, (after ?? before)!.row.interface) }),
    text: [formatRowName(first), ...reasons.map(({ sentence }) => sentence)].join(' '),
    isHostLocal: false,
  }
}
