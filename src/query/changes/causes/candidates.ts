import {
  forEachHost,
  forEachTransition,
  type HistoryRange,
  type RowTransition,
} from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import { type ParsedChange, parseTransition } from '../../../history/read/parsed-change.ts'
import { createCachedRowParser } from '../../../store/read/stored-row.ts'
import { queryableTables } from '../../../tables/index.ts'
import { neighborStateTable } from '../../../tables/l3/neighbor.ts'
import { rulesetTable } from '../../../tables/l3/ruleset.ts'
import { classifyLayer, LAYERS } from './layers.ts'
import { RowTimeline } from './row-timeline.ts'

/** The history on each side of a window that shows the usual value of a row, and what was undone. */
const CONTEXT_MS = 3_600_000
/** The rows that an agent reports this soon after it first appears were there before. */
const FIRST_SYNC_MS = 5000
/** Per host, table and layer: one link going down can remove thousands of routes. */
const MAX_ROWS_PER_KIND = 200
/** Beyond the first number of rows only causes are read, and beyond the second nothing is. */
const MAX_ROWS_WITH_EFFECTS = 2000
const MAX_ROWS = 5000
/** Bounds the cost of a row that changes constantly. */
const MAX_CHANGES_PER_ROW = 200

export interface CandidateRows {
  readonly timelines: readonly RowTimeline[]
  /** False if a limit on time or size left changes out. */
  readonly isComplete: boolean
}

/**
 * Reads the timeline of each row that changed within a window.
 * @param hosts the most relevant first, since the limits cut off the last ones
 * @param deadline on the performance.now() clock
 */
export async function readCandidateRows(
  { file, from, to }: AvailableHistoryRange,
  window: HistoryRange,
  hosts: readonly string[],
  deadline: number,
): Promise<CandidateRows> {
  const tables = [...queryableTables, rulesetTable, neighborStateTable].map(({ name }) => name)
  const scanned = { from: Math.max(from, window.from), to: Math.min(to, window.to) }
  const context = { from: Math.max(from, window.from - CONTEXT_MS), to: Math.min(to, window.to + CONTEXT_MS) }
  const timelines: RowTimeline[] = []
  let isComplete = true
  const isInTime = await forEachHost(hosts, deadline, (host) => {
    const firstSeen = file.agents.readFirstSeen(host) ?? from
    const parseRow = createCachedRowParser()
    const parse = (transition: RowTransition) =>
      transition.isDecommission ||
      (transition.before === undefined && transition.at < firstSeen + FIRST_SYNC_MS)
        ? undefined
        : parseTransition(transition, parseRow)
    const keysByTable = new Map<string, Set<string>>()
    const counts = new Map<string, number>()
    forEachTransition(file, host, tables, scanned, (transition) => {
      const { table, key } = transition
      const change = keysByTable.get(table)?.has(key) ? undefined : parse(transition)
      if (!change) return
      const layer = classifyLayer(change)
      const count = counts.get(`${table} ${layer}`) ?? 0
      const maxRows = LAYERS.indexOf(layer) < LAYERS.indexOf('route') ? MAX_ROWS : MAX_ROWS_WITH_EFFECTS
      if (count >= MAX_ROWS_PER_KIND || timelines.length >= maxRows) {
        isComplete = false
        return
      }
      counts.set(`${table} ${layer}`, count + 1)
      keysByTable.set(table, (keysByTable.get(table) ?? new Set<string>()).add(key))
    })
    for (const [table, keys] of keysByTable) {
      const rows = new Map([...keys].map((key) => [key, [] as ParsedChange[]]))
      const starts = new Map<string, number>()
      forEachTransition(
        file,
        host,
        [table],
        { ...context, isKeyWanted: (key) => keys.has(key) },
        (transition) => {
          const changes = rows.get(transition.key)
          const isFull = changes !== undefined && changes.length >= MAX_CHANGES_PER_ROW
          const change = isFull && transition.at > scanned.to ? undefined : parse(transition)
          if (!change || !changes) return
          if (isFull) starts.set(transition.key, changes.shift()!.changed)
          changes.push(change)
        },
      )
      for (const [key, changes] of rows)
        timelines.push(new RowTimeline(changes, starts.get(key) ?? Math.max(context.from, firstSeen)))
    }
  })
  return { timelines, isComplete: isComplete && isInTime }
}
