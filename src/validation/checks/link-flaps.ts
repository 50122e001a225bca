import { forEachHost, forEachTransition, type RowTransition } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { readStateAt } from '../../history/read/point-in-time-reader.ts'
import { memoizeByHost } from '../../network/state/host-memo.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import { linkTable, toLinkEvent } from '../../tables/link/link.ts'
import { formatAge } from '../../text/format/duration.ts'
import { isCabledPort, toInterfaceSubject } from '../engine/link-pairs.ts'
import { toFinding } from '../engine/row-tests.ts'
import type { CheckSources } from '../engine/sources.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

/** A link that goes down this often within the window is flapping. Recabling stays below that. */
const FLAP_THRESHOLD = 5
const SCAN_TIMEOUT_MS = 4000
const TIMED_OUT = 'the history search timed out'
/** History starts shortly after the network does, and lags behind it by up to this much. */
const HISTORY_LAG_MS = 60_000
const USUAL_HISTORY_LAG_MS = 5000

interface LinkFlaps {
  /** Link-down times per interface, oldest first, in ms since the epoch. */
  readonly downTimes?: ReadonlyMap<string, readonly number[]>
  /** Set if the history may be missing some. */
  readonly unknownReason: string | undefined
}

const listCabledPorts = memoizeByHost([linkTable], (snapshot, hostname) =>
  (snapshot.rows(linkTable, hostname) ?? []).filter(({ row }) => isCabledPort(row)),
)

/** Finds flapping links, which the other tests miss whenever the link happens to be up. */
export const linkFlapTest = createLinkFlapTest(3_600_000, 'hour')
/** For alerts, which must end soon after a link is repaired. */
export const recentLinkFlapTest = createLinkFlapTest(300_000, '5 minutes')

function createLinkFlapTest(windowMs: number, windowText: string): CheckTest {
  const load = (snapshot: NetworkState, sources: CheckSources) => loadLinkFlaps(snapshot, sources, windowMs)
  return {
    name: 'Flaps',
    needs: [linkTable],
    usesHistory: true,
    settleMs: USUAL_HISTORY_LAG_MS,
    load,
    createEvaluator: (snapshot) => (hostname) => {
      const ports = listCabledPorts(snapshot, hostname)
      const { downTimes, unknownReason } = snapshot.getLoaded(load).get(hostname) ?? {}
      const findings = (downTimes ? ports : []).flatMap(({ row }): TestFinding[] => {
        const times = downTimes?.get(String(row.interface)) ?? []
        if (times.length < FLAP_THRESHOLD) return []
        const reason = `link flapped ${times.length} times in the last ${windowText}`
        return [{ ...toFinding(reason, toInterfaceSubject(row)), since: times.at(-1)! }]
      })
      if (unknownReason !== undefined)
        findings.push(
          toFinding({
            unknown: `flap count unknown: ${unknownReason}`,
            ...(unknownReason === TIMED_OUT && { cutShortBy: 'deadline' }),
          }),
        )
      return { checked: ports.length, findings }
    },
  }
}

/** Reads the history of the window, but only for hosts with a port that changed in that time. */
async function loadLinkFlaps(snapshot: NetworkState, { history }: CheckSources, windowMs: number) {
  const from = snapshot.at - windowMs
  const to = snapshot.at
  const changed = snapshot.hostnames.filter((hostname) =>
    listCabledPorts(snapshot, hostname).some(({ agentTime }) => agentTime > from),
  )
  const flapsByHost = new Map<string, LinkFlaps>()
  let unknownReason = TIMED_OUT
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
  for (const hostname of changed) if (!flapsByHost.has(hostname)) flapsByHost.set(hostname, { unknownReason })
  return flapsByHost
}

const STATE_UP = '"state":"up"'
const LACP_UP = '"lacp":"up"'

/** Spares the parsing of a change that leaves a link up, such as a new MTU. */
function staysUp({ before = '', after = '' }: RowTransition): boolean {
  return after.includes(STATE_UP) && (after.includes(LACP_UP) || !before.includes(LACP_UP))
}

function readHostFlaps(hostname: string, from: number, range: AvailableHistoryRange): LinkFlaps {
  const downTimes = new Map<string, number[]>()
  forEachTransition(range.file, hostname, [linkTable.name], range, (transition) => {
    if (staysUp(transition)) return
    const { before, after, changed } = parseTransition(transition) ?? {}
    if (!before || !after || !isCabledPort(after.row)) return
    // Use the notifier's classification, in which admin down is not a failure.
    if (toLinkEvent({ hostname, before: before.row, after: after.row })?.severity !== 'ERROR') return
    const name = String(after.row.interface)
    if (!downTimes.has(name)) downTimes.set(name, [])
    downTimes.get(name)!.push(changed!)
  })
  return { downTimes, unknownReason: explainIncomplete(hostname, from, range) }
}

/** Explains why the history may be missing flaps; undefined if it is complete. */
function explainIncomplete(hostname: string, from: number, { file, to, ...range }: AvailableHistoryRange) {
  const end = file.metadata.readCheckpoint()?.until ?? 0
  if (end < to - HISTORY_LAG_MS) return `history ends ${formatAge(to - end)} ago`
  const losses = range.losses.flatMap((loss) =>
    loss.hostname === hostname ? { ...loss, why: 'its changes were lost' } : [],
  )
  const gaps = [...file.metadata.readGaps(), ...losses].filter((gap) => gap.from < to)
  const ongoing = gaps.find(({ until }) => until > to)
  if (ongoing) return ongoing.why
  const intactStart = file.metadata.readIntactStart(hostname, to)(linkTable.name)
  const starts = [range.from, intactStart, ...gaps.map(({ until }) => until)]
  const begin = Math.max(...starts.filter((ms) => ms <= to))
  if (begin <= from) return undefined
  const changes = [...readStateAt(file, hostname, linkTable.name, begin).values()].flatMap((entry) => {
    const stored = parseStoredRow(hostname, { ...entry, taken: begin })
    return stored && isCabledPort(stored.row) ? entry.changed : []
  })
  // Nothing was missed if no port changed within the window, or all ports appeared when the history started.
  const mayHaveMissedFlaps =
    changes.some((ms) => ms > from) && changes.some((ms) => ms < begin - HISTORY_LAG_MS)
  return mayHaveMissedFlaps ? `history starts ${formatAge(to - begin)} ago` : undefined
}
