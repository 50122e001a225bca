import type { HistoryRange } from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { AFTERMATH_MS, ONSET_MS, SKEW_MS } from '../../../protocol/alerts/timing.ts'
import { formatCell } from '../../../tables/core/columns.ts'
import { readCandidateRows } from './candidates.ts'
import { CausalChain, type ChainStart, isAtSuspects, isRootLayer, type Suspects } from './chain.ts'
import { type Cabling, formatPort, indexCables, isChangeToPort } from './failed-ports.ts'
import { classifyLayer, isAging, isNetworkTable, isRecovery, type Layer } from './layers.ts'
import { listChangedFields, type RowTimeline } from './row-timeline.ts'

/** With this many changes, and a cause among them, the changes around older failures are not read. */
const ENOUGH_CHANGES = 1000
/** Failures that follow each other closely are read together, but no further back than this. */
const MAX_GROUP_SPAN_MS = 5 * 60_000

/** A change's score is the weight of its layer plus its penalties. The lowest score ranks first. */
const LAYER_WEIGHTS: Readonly<Record<Layer, number>> = {
  configuration: 0,
  'admin state': 1,
  service: 1.5,
  link: 2,
  session: 3,
  route: 4,
  neighbor: 5,
  host: 6,
  probe: 20,
}
/** In layers. */
const PENALTIES = {
  /** A change to the failed port, at either end of its cable, outranks every edit elsewhere. */
  failedPort: -2.3,
  /** So does a change to the ARP entry that the failure names, but not an edit on its own node. */
  failedEntry: -2.9,
  /** Breaks a tie in favor of a change that shares an interface or address with the failure. */
  unmentioned: 0.2,
  /** LLDP follows the link state, and a removed static route is often the result of a removed address. */
  secondary: 0.3,
  /** An edit on any node still outranks another link of the failing one. */
  otherHost: 1.25,
  /** An earlier edit yields to a link that went down with the failure, but not to a session. */
  early: 2.4,
  /** In place of `otherHost`: an early edit on any node still outranks a session. */
  earlyOnOtherHost: 0.3,
  /** The causes of an older failure come after those of the latest one, but before its effects. */
  olderFailure: 2.4,
  /** It was in effect when the failure began, but the failure has outlasted it. */
  undoneLater: 4.2,
  /** Nothing links it to the failure. */
  unrelated: 6,
  /** A repair, or a change that was taken back before the failure began. */
  harmless: 8,
}

/** The start of a failure, and what the failure says about its cause. */
export interface FailureOnset extends ChainStart {
  /** When the master applied the change that started it, in ms since the epoch. */
  readonly at: number
  /** When the agent saw that change. */
  readonly changed: number
  /** The failing host, and the others that the failure involves. */
  readonly hosts: readonly string[]
  /** The failure's subject and reason. */
  readonly text: string
  /** True if the network cannot cause the failure, as with a fan. */
  readonly isHostLocal: boolean
  /** Set for measured loss, which only a change at its place can explain. */
  readonly suspects?: Suspects | undefined
}

/** `repair` is a recovery, or a return to the usual value. `undone` was taken back by a later change. */
export const CHANGE_STATUSES = ['active', 'undone', 'repair'] as const

export interface RankedChange {
  readonly change: ParsedChange
  readonly layer: Layer
  readonly status: (typeof CHANGE_STATUSES)[number]
  /** True if it may be called the probable cause. See `CausalChain`. */
  readonly isPlausible: boolean
  readonly isTrigger: boolean
  readonly score: number
  readonly isToFailedPort: boolean
  /** The time between the change and the start of the failure. */
  readonly distanceMs: number
}

/** The failures that began within one second. */
interface Incident {
  readonly changed: number
  readonly hosts: ReadonlySet<string>
  readonly names: ReadonlySet<string>
  /** The failed ports and their far ends. */
  readonly ports: ReadonlySet<string>
  readonly isHostLocal: boolean
  readonly suspects: Suspects | undefined
  readonly isOlder: boolean
}

/**
 * Returns the changes on all hosts around the onsets, the most probable cause first.
 * @param deadline on the performance.now() clock
 */
export async function rankCauses(
  onsets: readonly FailureOnset[],
  range: AvailableHistoryRange,
  cabling: Cabling,
  deadline: number,
): Promise<{ readonly changes: readonly RankedChange[]; readonly isComplete: boolean }> {
  const newestFirst = onsets.toSorted((a, b) => b.changed - a.changed)
  const ranked: RankedChange[] = []
  let isComplete = true
  for (const overlapping of groupOverlapping(newestFirst)) {
    if (ranked.length >= ENOUGH_CHANGES && ranked.some(({ isPlausible }) => isPlausible))
      return { changes: ranked.sort(compareChanges), isComplete: false }
    const group = overlapping.filter(({ changed }) => overlapping[0]!.changed - changed <= MAX_GROUP_SPAN_MS)
    const nearby = group.flatMap((onset) => [
      ...onset.triggers.slice(0, 1).map((one) => one.hostname),
      ...onset.hosts,
    ])
    const hosts = [...new Set([...nearby, ...range.hosts])]
    const window = toWindow(group)
    const rows = await readCandidateRows(range, window, hosts, deadline)
    isComplete &&= rows.isComplete && group.length === overlapping.length
    const changes = rows.timelines.flatMap((timeline) => timeline.changes)
    const cables = indexCables(cabling, changes)
    const failures = changes.filter(
      (one) =>
        one.changed >= window.from &&
        one.changed <= window.to &&
        !listChangedFields(one).some((field) => isRecovery(one, field)),
    )
    const chain = new CausalChain(group, failures, cables)
    const incidents = toIncidents(group, newestFirst[0]!.changed, cables)
    const scored = rows.timelines.flatMap((timeline) =>
      timeline.changes.flatMap((_, index) => scoreChange(timeline, index, incidents, chain) ?? []),
    )
    for (const onHost of Map.groupBy(
      promoteShutPorts(scored, cables),
      ({ change }) => change.hostname,
    ).values())
      for (const entry of demoteSideEffects(onHost)) ranked.push(entry)
    if (performance.now() > deadline) return { changes: ranked.sort(compareChanges), isComplete: false }
  }
  return { changes: ranked.sort(compareChanges), isComplete }
}

const compareChanges = (a: RankedChange, b: RankedChange) => a.score - b.score || a.distanceMs - b.distanceMs

/** Groups the onsets whose windows overlap, so that no change is read twice. */
function groupOverlapping(newestFirst: readonly FailureOnset[]): FailureOnset[][] {
  const groups: FailureOnset[][] = []
  for (const onset of newestFirst) {
    const group = groups.at(-1)
    if (group && group.at(-1)!.changed - onset.changed <= AFTERMATH_MS + ONSET_MS) group.push(onset)
    else groups.push([onset])
  }
  return groups
}

/** The history is indexed by the master's time, which is later than the agent's if the agent spooled. */
function toWindow(onsets: readonly FailureOnset[]): HistoryRange {
  const times = onsets.flatMap(({ at, changed }) => [at, changed]).sort((a, b) => a - b)
  return { from: times[0]! - AFTERMATH_MS, to: times.at(-1)! + ONSET_MS }
}

function toIncidents(
  onsets: readonly FailureOnset[],
  latest: number,
  cables: ReadonlyMap<string, string>,
): Incident[] {
  const groups = Map.groupBy(
    onsets,
    ({ changed, isHostLocal, suspects }) =>
      `${Math.floor(changed / 1000)} ${isHostLocal} ${JSON.stringify(suspects)}`,
  )
  return [...groups.values()].map((group) => ({
    changed: group[0]!.changed,
    hosts: new Set(group.flatMap(({ hosts }) => hosts)),
    names: new Set(group.flatMap(({ text }) => listNames(text))),
    ports: new Set(group.flatMap(({ port }) => (port ? [port, cables.get(port) ?? port] : []))),
    isHostLocal: group[0]!.isHostLocal,
    suspects: group[0]!.suspects,
    isOlder: latest - group[0]!.changed > AFTERMATH_MS,
  }))
}

/** Extracts the words that can name an interface or an address. */
const listNames = (text: string) =>
  (text.slice(0, 1000).match(/[\w.:-]+/g) ?? [])
    .map((word) => word.replace(/[.:]$/, ''))
    .filter((word) => /\d/.test(word) && /\D/.test(word))

/** Scores a change by the field and the incident that make it the best lead. */
function scoreChange(
  timeline: RowTimeline,
  index: number,
  incidents: readonly Incident[],
  chain: CausalChain,
): RankedChange | undefined {
  const change = timeline.changes[index]!
  const { table, hostname, before, after } = change
  const isLocal = !isNetworkTable(table.name) || table.name === 'services'
  const inReach = incidents.filter(
    ({ changed, hosts, isHostLocal }) =>
      changed - change.changed <= AFTERMATH_MS &&
      change.changed - changed <= ONSET_MS &&
      (isHostLocal ? isLocal && hosts.has(hostname) : isNetworkTable(table.name) || hosts.has(hostname)),
  )
  const isTrigger = chain.isTrigger(change)
  // A chain of rules is too long to list, and its lines of configuration usually stand for it.
  if (inReach.length === 0 || (table.name === 'ruleset' && !isTrigger)) return undefined
  const leadsToFailure = chain.includes(change)
  const names = listNames(table.keys.map((key) => formatCell((after ?? before)!.row[key])).join(' '))
  const isSecondary = ['lldp', 'port', 'ruleset'].includes(table.name) || (table.name === 'route' && !after)
  const fields = listChangedFields(change)
  const isRewritten = table.name === 'neighbor' && fields.includes('macAddress')
  // The other fields of a recovery, such as a reason or a PID, merely follow the state.
  const recovers = fields.some((field) => isRecovery(change, field))
  const scores = fields.flatMap((field) => {
    const layer = classifyLayer(change, field)
    const isRepair = (recovers && layer !== 'configuration') || timeline.isRestoring(index, field)
    const undoneAt = timeline.findUndoTime(index, field)
    const status = isRepair ? 'repair' : undoneAt === undefined ? 'active' : 'undone'
    // An entry that points elsewhere now is a better lead than one that aged out.
    const weight = layer === 'neighbor' && before && after ? LAYER_WEIGHTS.route : LAYER_WEIGHTS[layer]
    return inReach.map((incident): RankedChange => {
      const isInChain = leadsToFailure && (!incident.suspects || isAtSuspects(change, incident.suspects))
      const leadMs = incident.changed - change.changed
      const isHarmless = isRepair || (undoneAt !== undefined && undoneAt < incident.changed - SKEW_MS)
      const isToFailedPort =
        status === 'active' &&
        !incident.isOlder &&
        (isInChain || layer === 'service') &&
        isChangeToPort(change, layer, names, incident.ports)
      const isEarly = leadMs > ONSET_MS
      const isOnOtherHost = !isToFailedPort && !incident.hosts.has(hostname)
      const applies: Record<keyof typeof PENALTIES, boolean> = {
        failedPort: isToFailedPort,
        failedEntry: isRewritten && !isOnOtherHost && names.every((name) => incident.names.has(name)),
        unmentioned: !isToFailedPort && !names.some((name) => incident.names.has(name)),
        secondary: isSecondary,
        otherHost: isOnOtherHost && !isEarly,
        early: isEarly,
        earlyOnOtherHost: isOnOtherHost && isEarly,
        olderFailure: incident.isOlder,
        undoneLater: status === 'undone' && !isHarmless,
        unrelated: !isInChain && !isToFailedPort && !incident.isHostLocal && isRootLayer(layer),
        harmless: isHarmless,
      }
      const penalties = Object.entries(PENALTIES).filter(([name]) => applies[name as keyof typeof PENALTIES])
      const score = penalties.reduce((sum, [, penalty]) => sum + penalty, weight)
      const isLead =
        incident.isHostLocal ||
        ((isInChain || isToFailedPort) && weight < LAYER_WEIGHTS[isOnOtherHost ? 'route' : 'host'])
      const isStale = applies.undoneLater && isEarly
      const isPlausible = isLead && !isHarmless && !isStale && !isAging(change)
      return {
        change,
        layer,
        status,
        isPlausible,
        isTrigger,
        isToFailedPort,
        score,
        distanceMs: Math.abs(leadMs),
      }
    })
  })
  return scores.sort(compareChanges)[0]
}

/** A port that was shut down outranks the lost carrier at the far end, whichever the failure names. */
function promoteShutPorts(
  scored: readonly RankedChange[],
  cables: ReadonlyMap<string, string>,
): RankedChange[] {
  const findDownPort = (
    { change: { table, hostname, before, after }, status }: RankedChange,
    field: string,
  ) =>
    table.name === 'link' &&
    status === 'active' &&
    before?.row[field] === 'up' &&
    after?.row[field] === 'down'
      ? formatPort(hostname, after.row.interface)
      : undefined
  const carriers = Map.groupBy(
    scored.filter(({ layer }) => layer === 'link'),
    (entry) => cables.get(findDownPort(entry, 'state') ?? ''),
  )
  const lead = LAYER_WEIGHTS.link - LAYER_WEIGHTS['admin state']
  return scored.map((entry) => {
    const [carrier] = carriers.get(findDownPort(entry, 'adminState') ?? '') ?? []
    return carrier ? { ...entry, score: Math.min(entry.score, carrier.score - lead) } : entry
  })
}

/**
 * Demotes what only looks like an edit. The kernel drops the addresses, routes and port settings of an
 * interface that goes down or changes its master, and a stopped daemon has no running configuration.
 */
function demoteSideEffects(onHost: readonly RankedChange[]): RankedChange[] {
  const triggers = onHost.filter(({ change }) => isInterfaceLost(change) || isServiceLost(change))
  const explains = ({ change: trigger, status }: RankedChange, change: ParsedChange) => {
    const maxDelayMs = status === 'active' ? ONSET_MS : SKEW_MS
    if (Math.abs(change.changed - trigger.changed) > maxDelayMs) return false
    if (trigger.table.name === 'services')
      return (
        change.table.name === 'config' &&
        !isAddedLine(change) &&
        (change.before ?? change.after)!.row.source === 'frr'
      )
    const name = trigger.before!.row.interface
    return [change.before, change.after].some((stored) =>
      Object.values(stored?.row ?? {}).some((value) =>
        formatCell(value)
          .split(/[\s,]+/)
          .some((word) => word === name),
      ),
    )
  }
  return onHost.map((entry) => {
    const { change, layer, isToFailedPort } = entry
    const score = entry.score - (isToFailedPort ? PENALTIES.failedPort : 0)
    const isEdit = LAYER_WEIGHTS[layer] <= LAYER_WEIGHTS['admin state'] && change.table.name !== 'link'
    if (!isEdit || isAddedLine(change) || !triggers.some((trigger) => explains(trigger, change))) return entry
    return { ...entry, layer: 'route', score: score - LAYER_WEIGHTS[layer] + LAYER_WEIGHTS.route }
  })
}

/** The agent adds a comment for a daemon that has stopped. */
const isAddedLine = ({ table, after }: ParsedChange) =>
  table.name === 'config' && after !== undefined && !String(after.row.line).startsWith('! ')

function isInterfaceLost({ table, before, after }: ParsedChange): boolean {
  if (table.name !== 'link' || !before) return false
  return (
    !after ||
    before.row.master !== after.row.master ||
    (before.row.state === 'up' && after.row.state !== 'up')
  )
}

const isServiceLost = ({ table, before, after }: ParsedChange) =>
  table.name === 'services' && before?.row.status === 'ok' && after?.row.status !== 'ok'
