import { forEachHost, forEachTransition } from '../../../history/read/change-scan.ts'
import { readStateAt } from '../../../history/read/snapshot-reader.ts'
import { parseStoredRow } from '../../../store/read/stored-row.ts'
import { linkTable, toLinkEvent } from '../../../tables/link/link.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { parseTransition } from '../../changes/range.ts'
import type { AvailableRange, HistoryAccess } from '../../core/handler.ts'
import { isCabledPort } from '../engine/link-pairs.ts'
import type { CheckSnapshot, LinkFlaps } from '../engine/snapshot.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

/** A link that goes down this often within the window is flapping. Recabling stays below that. */
const FLAP_THRESHOLD = 5
const FLAP_WINDOW_MS = 3_600_000
const SCAN_TIMEOUT_MS = 4000
/** History starts shortly after the network does, and lags behind it by up to this much. */
const HISTORY_LAG_MS = 60_000

/** Finds flapping links, which the other tests miss whenever the link happens to be up. */
export const flapsTest: CheckTest = {
  name: 'Flaps',
  needs: [linkTable],
  usesHistory: true,
  createEvaluator: (snapshot) => (hostname) => {
    const ports = (snapshot.rows(linkTable, hostname) ?? []).filter(isCabledPort)
    const { downTimes, unknownReason } = snapshot.flaps?.get(hostname) ?? {}
    const findings = ports.flatMap(({ row }): TestFinding[] => {
      const times = downTimes?.get(String(row.interface)) ?? []
      if (times.length < FLAP_THRESHOLD) return []
      const reason = `link flapped ${times.length} times in the last hour`
      return [
        { verdict: 'failed', about: { interface: String(row.interface) }, reason, since: times.at(-1)! },
      ]
    })
    if (unknownReason !== undefined)
      findings.push({ verdict: 'unknown', about: {}, reason: `flap count unknown: ${unknownReason}` })
    return { checked: ports.length, findings }
  },
}

/**
 * Returns the link-down times of the last hour, by host. History is read only for hosts with a port that
 * changed in that time.
 */
export async function loadLinkFlaps(
  snapshot: CheckSnapshot,
  history: HistoryAccess,
): Promise<ReadonlyMap<string, LinkFlaps>> {
  const [from, to] = [snapshot.at - FLAP_WINDOW_MS, snapshot.at]
  const changed = snapshot.hostnames.filter((hostname) =>
    snapshot.rows(linkTable, hostname)?.some((stored) => isCabledPort(stored) && stored.agentTime > from),
  )
  const flapsByHost = new Map<string, LinkFlaps>()
  let unknownReason = 'the history search timed out'
  try {
    if (changed.length === 0) return flapsByHost
    const range = history.openRange({ from, to }, to)
    await forEachHost(changed, performance.now() + SCAN_TIMEOUT_MS, (hostname) =>
      flapsByHost.set(hostname, readHostFlaps(hostname, from, range)),
    )
  } catch {
    // History is a separate service, and the other tests do not depend on it.
    unknownReason = 'history is unavailable'
  }
  for (const hostname of changed)
    if (!flapsByHost.has(hostname)) flapsByHost.set(hostname, { downTimes: new Map(), unknownReason })
  return flapsByHost
}

function readHostFlaps(hostname: string, from: number, range: AvailableRange): LinkFlaps {
  const losses: { readonly name: string; readonly at: number }[] = []
  forEachTransition(range.file, hostname, [linkTable.name], range, (transition) => {
    const { before, after, changed } = parseTransition(transition) ?? {}
    if (!before || !after || !isCabledPort(after)) return
    // Use the notifier's classification, in which admin down is not a failure.
    const event = toLinkEvent({ hostname, before: before.row, after: after.row })
    if (event?.severity === 'ERROR') losses.push({ name: String(after.row.interface), at: changed! })
  })
  const byName = [...Map.groupBy(losses, ({ name }) => name)]
  const downTimes = new Map(byName.map(([name, events]) => [name, events.map(({ at }) => at)]))
  const unknownReason = explainIncomplete(hostname, from, range)
  return { downTimes, ...(unknownReason === undefined ? {} : { unknownReason }) }
}

/** Explains why the history may be missing flaps; undefined if it is complete. */
function explainIncomplete(
  hostname: string,
  from: number,
  { file, to, ...range }: AvailableRange,
): string | undefined {
  const end = file.metadata.readCheckpoint()?.until ?? 0
  if (end < to - HISTORY_LAG_MS) return `history ends ${formatAge(to - end)} ago`
  const gaps = file.metadata.readGaps().filter((gap) => gap.from < to)
  const ongoing = gaps.find(({ until }) => until > to)
  if (ongoing) return ongoing.why
  const begins = [
    range.from,
    file.metadata.readIntactStart(hostname, to)(linkTable.name),
    ...gaps.map(({ until }) => until),
  ]
  const begin = Math.max(...begins.filter((ms) => ms <= to))
  if (begin <= from) return undefined
  const changes = [...readStateAt(file, hostname, linkTable.name, begin).values()].flatMap(
    ({ changed, row }) => {
      const stored = parseStoredRow(hostname, { taken: begin, changed, row })
      return stored && isCabledPort(stored) ? changed : []
    },
  )
  // Nothing was missed if no port changed within the window, or all ports appeared when the history started.
  const mayHaveMissedFlaps =
    changes.some((ms) => ms > from) && changes.some((ms) => ms < begin - HISTORY_LAG_MS)
  return mayHaveMissedFlaps ? `history starts ${formatAge(to - begin)} ago` : undefined
}
