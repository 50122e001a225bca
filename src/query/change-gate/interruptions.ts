import { formatAge } from '../../base/text/format/duration.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { forEachTransition } from '../../history/read/change-scan.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { type GateContext, scanHosts } from './context.ts'
import { toRowSubject } from './differences.ts'

const TABLE_NAMES = ['link', 'bgp', 'ospf', 'isis', 'bfd', 'clag', 'tunnel', 'services']

interface Interruption {
  readonly first: ParsedChange
  count: number
  downMs: number
  /** Undefined while it is up. */
  downSince: number | undefined
}

/** Counts the working adjacencies of an OSPF or IS-IS interface. Any other row has one or none. */
function countWorking(stored: StoredRow | undefined): number {
  const { neighborStates, state, status } = stored?.row ?? {}
  return [neighborStates ?? state ?? status]
    .flat()
    .filter((value) => /^(up|established|full|ok)\b/i.test(String(value))).length
}

export const formatLength = (ms: number): string =>
  ms < 10_000 ? `${(Math.max(0, ms) / 1000).toFixed(1)}s` : formatAge(ms)

/** Adds the links, sessions and services that went down and came back. They never fail the gate. */
export function addInterruptions({ range, report }: GateContext): Promise<void> {
  return scanHosts(range, (hostname) => {
    const byRow = new Map<string, Interruption>()
    forEachTransition(range.file, hostname, TABLE_NAMES, range, (transition) => {
      const change = parseTransition(transition)
      if (change) trackRow(byRow, `${transition.table}\t${transition.key}`, change)
    })
    for (const { first, count, downMs } of byRow.values()) {
      const times = count > 1 ? ` ${count} times,` : ''
      const what =
        downMs === 0 && isRestart(first) ? `restarted${times}` : `down${times} for ${formatLength(downMs)},`
      const detail = `${what} ${count > 1 ? 'first ' : ''}at ${formatIsoSeconds(first.changed)}`
      if (count > 0) report.add('interruptions', 'noted', { ...toRowSubject(first), detail })
    }
  })
}

/** A service can restart between two polls. */
const isRestart = ({ before, after }: ParsedChange) =>
  Boolean(before?.row.pid && after?.row.pid && before.row.pid !== after.row.pid)

function trackRow(byRow: Map<string, Interruption>, key: string, change: ParsedChange): void {
  const working = countWorking(change.after)
  const entry = byRow.get(key) ?? { first: change, count: 0, downMs: 0, downSince: undefined }
  if (working < countWorking(change.before) || isRestart(change)) {
    entry.downSince ??= change.changed
    byRow.set(key, entry)
  }
  if (entry.downSince === undefined || working < countWorking(entry.first.before)) return
  entry.count++
  entry.downMs += change.changed - entry.downSince
  entry.downSince = undefined
}
