import { forEachHost, forEachTransition } from '../../../history/read/change-scan.ts'
import { readStateAt } from '../../../history/read/snapshot-reader.ts'
import { parseStoredRow } from '../../../store/read/stored-row.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { toLinkEvent } from '../../../tables/link/link-events.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { parseTransition } from '../../changes/range.ts'
import type { AvailableRange, HistoryAccess } from '../../core/handler.ts'
import { isPort } from '../engine/link-pairs.ts'
import type { Evidence, LostLinks } from '../engine/snapshot.ts'
import type { Finding, Test } from '../engine/types.ts'

/** A link that is lost so often within this time is flapping: whoever moves a cable does it less often. */
const TIMES = 5
const WITHIN_MS = 3_600_000
/** Where many links changed, the past is looked through for so long, in milliseconds. */
const LOOK_MS = 4000
/** A past begins a moment after the network that it is of, and is as much behind; milliseconds. */
const SLACK_MS = 60_000

/** Links that come and go, of which a check that looks at them while they are up would know nothing. */
export const flaps: Test = {
  name: 'Flaps',
  needs: [linkTable],
  isOfPast: true,
  judge: (evidence) => (hostname) => {
    const ports = (evidence.rows(linkTable, hostname) ?? []).filter(isPort)
    const { lost, why } = evidence.flaps?.get(hostname) ?? {}
    const findings = ports.flatMap(({ row }): Finding[] => {
      const times = lost?.get(String(row.interface)) ?? []
      if (times.length < TIMES) return []
      const reason = `its link was lost ${times.length} times within an hour`
      return [
        { verdict: 'failed', about: { interface: String(row.interface) }, reason, since: times.at(-1)! },
      ]
    })
    if (why !== undefined)
      findings.push({ verdict: 'unknown', about: {}, reason: `how often it lost links: ${why}` })
    return { of: ports.length, findings }
  },
}

/**
 * How often links were lost in the last hour, by their hosts. A port that did not change in that while has
 * lost none: only where some did is the past asked.
 */
export async function lostLinks(
  evidence: Evidence,
  past: HistoryAccess,
): Promise<ReadonlyMap<string, LostLinks>> {
  const [from, to] = [evidence.at - WITHIN_MS, evidence.at]
  const changed = evidence.hostnames.filter((hostname) =>
    evidence.rows(linkTable, hostname)?.some((stored) => isPort(stored) && stored.agentTime > from),
  )
  const found = new Map<string, LostLinks>()
  let why = 'too many changed'
  try {
    if (changed.length === 0) return found
    const known = past.openRange({ from, to }, to)
    await forEachHost(changed, performance.now() + LOOK_MS, (hostname) =>
      found.set(hostname, lostOn(hostname, from, known)),
    )
  } catch {
    // It is kept by another service. What else is judged has no need of it.
    why = 'the past cannot be read'
  }
  for (const hostname of changed) if (!found.has(hostname)) found.set(hostname, { lost: new Map(), why })
  return found
}

function lostOn(hostname: string, from: number, known: AvailableRange): LostLinks {
  const losses: { readonly name: string; readonly at: number }[] = []
  forEachTransition(known.file, hostname, [linkTable.name], known, (transition) => {
    const { before, after, changed } = parseTransition(transition) ?? {}
    if (!before || !after || !isPort(after)) return
    // As the notifier tells it: what an administrator shuts down is not lost.
    const happening = toLinkEvent({ hostname, before: before.row, after: after.row })
    if (happening?.severity === 'ERROR') losses.push({ name: String(after.row.interface), at: changed! })
  })
  const byName = [...Map.groupBy(losses, ({ name }) => name)]
  const lost = new Map(byName.map(([name, all]) => [name, all.map(({ at }) => at)]))
  const why = whyMore(hostname, from, known)
  return { lost, ...(why === undefined ? {} : { why }) }
}

/** Why links may have been lost more often than is known; undefined: they were not. */
function whyMore(hostname: string, from: number, { file, to, ...known }: AvailableRange): string | undefined {
  const end = file.readCheckpoint()?.until ?? 0
  if (end < to - SLACK_MS) return `the past ends ${formatAge(to - end)} ago`
  const gaps = file.readGaps().filter((gap) => gap.from < to)
  const lasting = gaps.find(({ until }) => until > to)
  if (lasting) return lasting.why
  const begins = [
    known.from,
    file.readIntactStart(hostname, to)(linkTable.name),
    ...gaps.map(({ until }) => until),
  ]
  const begin = Math.max(...begins.filter((ms) => ms <= to))
  if (begin <= from) return undefined
  const changes = [...readStateAt(file, hostname, linkTable.name, begin).values()].flatMap(
    ({ changed, row }) => {
      const stored = parseStoredRow(hostname, { taken: begin, changed, row })
      return stored && isPort(stored) ? changed : []
    },
  )
  // No link was lost unseen where all ports were the same since before the hour, or all came with the past.
  const isOpen = changes.some((ms) => ms > from) && changes.some((ms) => ms < begin - SLACK_MS)
  return isOpen ? `the past begins ${formatAge(to - begin)} ago` : undefined
}
