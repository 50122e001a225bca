import { formatAge } from '../base/text/format/duration.ts'
import { forEachHost } from '../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../history/read/history-access.ts'
import { readStateAt } from '../history/read/point-in-time-reader.ts'
import { Baseline } from '../network/expectations/baseline.ts'
import { findAbsenceExcuse } from '../network/expectations/host-ports.ts'
import { memoizeByHost } from '../network/state/host-memo.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { MAX_BOUNCE_PAUSE_MS } from '../protocol/alerts/resolution-wait.ts'
import { parseStoredRow } from '../store/read/stored-row.ts'
import type { StoredRow } from '../tables/core/table.ts'
import { carrierTable } from '../tables/link/carrier.ts'
import { isBondType, isCabledPort, linkTable } from '../tables/link/link.ts'
import { BOUNCE_RUN_MS, type CarrierLoss, findBounceRun, readCarrierLosses } from './carrier-losses.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { toFinding } from './engine/row-tests.ts'
import type { CheckSources } from './engine/sources.ts'
import type { CheckTest, TestFinding } from './engine/types.ts'
import { addBaseline } from './reachability/lost-adjacencies.ts'

/** A link that goes down this often within an hour is flapping. Recabling stays below that. */
const FLAP_THRESHOLD = 5
const HOUR_MS = 3_600_000
const SCAN_TIMEOUT_MS = 4000
const TIMED_OUT = 'the history search timed out'
/** History starts shortly after the network does, and lags behind it by up to this much. */
const HISTORY_LAG_MS = 60_000
const USUAL_HISTORY_LAG_MS = 5000

interface LinkFlaps {
  /** The losses of each interface, oldest first. */
  readonly losses?: ReadonlyMap<string, readonly CarrierLoss[]>
  /** Set if the history may be missing some. */
  readonly unknownReason: string | undefined
}

const listCabledPorts = memoizeByHost([linkTable], (snapshot, hostname) =>
  (snapshot.rows(linkTable, hostname) ?? []).filter(({ row }) => isCabledPort(row)),
)

/** Returns the losses that show a link to be flapping, if it is. */
type FlapRule = (losses: readonly CarrierLoss[], now: number) => readonly CarrierLoss[]

/** Finds flapping links, which the other tests miss whenever the link happens to be up. */
export const linkFlapTest = createLinkFlapTest(HOUR_MS, 'hour', (losses, now) =>
  losses.length >= FLAP_THRESHOLD || findBounceRun(losses, now).length > 0 ? losses : [],
)
/** For alerts, which must end soon after a link is repaired. Longer losses page by themselves. */
export const recentLinkFlapTest = createLinkFlapTest(MAX_BOUNCE_PAUSE_MS, '15 minutes', findBounceRun)

/** @param windowMs a link that has not changed for this long is not flapping */
function createLinkFlapTest(windowMs: number, windowText: string, selectFlaps: FlapRule): CheckTest {
  const load = (snapshot: NetworkState, sources: CheckSources) => loadLinkFlaps(snapshot, sources, windowMs)
  return {
    name: 'Flaps',
    needs: [linkTable],
    usesHistory: true,
    settleMs: USUAL_HISTORY_LAG_MS,
    load,
    selectRows: addBaseline,
    createEvaluator: (snapshot) => (hostname) => {
      const ports = listCabledPorts(snapshot, hostname)
      const { losses, unknownReason } = snapshot.getLoaded(load).get(hostname) ?? {}
      const findings = (losses ? ports : []).flatMap(({ row }): TestFinding[] => {
        const flaps = selectFlaps(losses?.get(String(row.interface)) ?? [], snapshot.at)
        if (flaps.length === 0) return []
        const bond = isBondType(snapshot.findLink(hostname, row.master)?.type) && row.master
        const port = { hostname, interface: String(bond || row.interface) }
        if (findAbsenceExcuse(Baseline.of(snapshot.baseline), port) === 'transient') return []
        const reason = `link flapped ${flaps.length} times in the last ${windowText}`
        return [{ ...toFinding(reason, toInterfaceSubject(row)), since: flaps.at(-1)!.time }]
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
  const hasChanged = ({ agentTime }: StoredRow) => agentTime > from
  const changed = snapshot.hostnames.filter(
    (hostname) =>
      listCabledPorts(snapshot, hostname).some(hasChanged) ||
      snapshot.rows(carrierTable, hostname)?.some(hasChanged),
  )
  const flapsByHost = new Map<string, LinkFlaps>()
  let unknownReason = TIMED_OUT
  try {
    if (changed.length === 0) return flapsByHost
    const range = history.openRange({ from: Math.min(from, to - BOUNCE_RUN_MS), to }, to)
    await forEachHost(changed, performance.now() + SCAN_TIMEOUT_MS, (hostname) =>
      flapsByHost.set(hostname, {
        losses: readCarrierLosses(hostname, range, snapshot.getBootTime(hostname)),
        unknownReason: explainIncomplete(hostname, from, range),
      }),
    )
  } catch {
    // History is a separate service, and the other tests do not depend on it.
    unknownReason = 'history is unavailable'
  }
  for (const hostname of changed) if (!flapsByHost.has(hostname)) flapsByHost.set(hostname, { unknownReason })
  return flapsByHost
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
