import { truncatePrintable } from '../base/text/format/table.ts'
import { HostResolver } from '../base/text/net/neighbor-identity.ts'
import { type KnownNeighbor, NeighborMemory } from '../network/cabling/neighbor-memory.ts'
import { extractChanges } from '../notifier/dispatch/event-extraction.ts'
import type { AlertCondition, ConditionSource } from '../protocol/alerts/condition.ts'
import { BOUNCE_MS } from '../protocol/alerts/resolution-wait.ts'
import { AFTERMATH_MS, CONVERGENCE_MS, STABLE_MS, STEP_MS } from '../protocol/alerts/timing.ts'
import { type ChangeLogEntry, getEntryTime } from '../protocol/core/batch.ts'
import { changeToEvent, type LoggedChange, parseLoggedRow } from '../protocol/events/events.ts'
import { FORMER_NAME_KEY, SERVER_WRITTEN_TABLES } from '../protocol/events/system-events.ts'
import { LogReader } from '../store/read/log-reader.ts'
import { carrierTable, countMissedLosses } from '../tables/link/carrier.ts'
import { listHostOnlyBridges } from '../tables/link/host-bridges.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import type { AlertStore } from './alert-store.ts'
import { isLasting, isProblem, isStillFailing, toBounce, toEventCondition } from './event-conditions.ts'
import { listRenumberedSensors, recallRemovedPart } from './removed-sensors.ts'

/** One host can raise thousands of events per second, and must not crowd out the others. */
const MAX_CONDITIONS_PER_HOST = 1000
/** A bounce only groups other conditions. Past this number, they page without it. */
const MAX_BOUNCES_PER_POLL = 1000

export type EventSourceStore = Pick<
  AlertStore,
  'log' | 'readHosts' | 'readRows' | 'readRowKeys' | 'readRestoreTime'
>

const formatRowId = (hostname: string, table: string, key: string) => `${hostname}\t${table}\t${key}`

/**
 * Turns the events of the change log into conditions. The engine polls it, and stores its cursor together
 * with the conditions, so a new master continues exactly where the last one stopped.
 */
export class EventSource implements Pick<ConditionSource, 'name' | 'listActive' | 'isCleared'> {
  readonly name = 'event'
  /** The last log entry that was read. */
  cursor: string
  /** True if the last poll ran out of time before the end of the log. */
  hasMore = false
  private readonly active = new Map<string, AlertCondition>()
  private readonly countByHost = new Map<string, number>()
  /** Events must be located while netqd is down, so this memory is fed from the log. */
  private readonly lostNeighbors = new NeighborMemory()
  private readonly reader = new LogReader()
  private hosts: ReadonlySet<string> = new Set()
  /** The rows that changed, and the conditions that began, since the last complete poll. */
  private readonly changedRows = new Set<string>()
  private readonly unlocated = new Set<string>()
  private readonly bounces = new Map<string, AlertCondition>()
  private removedHosts = new Set<string>()
  private verifiedAt = Number.NEGATIVE_INFINITY

  constructor(cursor: string, stored: readonly AlertCondition[]) {
    this.cursor = cursor
    for (const condition of stored) this.put(condition)
  }

  listActive(): readonly AlertCondition[] {
    return [...this.active.values()]
  }

  isCleared({ key }: AlertCondition): boolean {
    return !this.active.has(key)
  }

  takeBounces(): readonly AlertCondition[] {
    const bounces = [...this.bounces.values()]
    this.bounces.clear()
    return bounces
  }

  hasAgent(hostname: string): boolean {
    return this.hosts.has(hostname)
  }

  /** Returns the hosts that were decommissioned since the last call. */
  takeRemovedHosts(): ReadonlySet<string> {
    // The rest of the log may show that it was a rename.
    if (this.hasMore) return new Set()
    const hosts = this.removedHosts
    this.removedHosts = new Set()
    return hosts
  }

  /** Ends a condition about a removed object, which may be gone for good. */
  dismissRemoval({ key }: AlertCondition): void {
    if (this.active.get(key)?.evidence?.isRemoval) this.delete(key)
  }

  async poll(store: EventSourceStore, now: number): Promise<void> {
    const started = performance.now()
    for (let isLastPage = false; !isLastPage && performance.now() - started < STEP_MS; ) {
      const page = await this.reader.read(store.log, this.cursor)
      for (const entry of page.entries) {
        const lines = extractChanges(entry)
        const changes = lines.map(({ change }) => change)
        for (const { change, line } of lines)
          this.apply(
            recallRemovedPart(change, this.active.values()),
            getEntryTime(entry),
            `${entry.id}.${line}`,
          )
        for (const { key } of listRenumberedSensors(changes, this.active.values())) this.delete(key)
        this.followRemovals(entry, changes)
        this.cursor = entry.id
      }
      isLastPage = page.isLastPage
      this.hasMore = !isLastPage
    }
    // Comparing every condition with its row handles a restore and a trimmed log.
    const isVerifyDue = started - this.verifiedAt >= STABLE_MS
    if (isVerifyDue || this.unlocated.size > 0) this.hosts = new Set(await store.readHosts())
    // Restored rows are old, until the agents have sent their state again.
    await this.verify(
      store,
      isVerifyDue && Math.abs(now - (await store.readRestoreTime())) > AFTERMATH_MS + CONVERGENCE_MS,
    )
    await this.dropIdleBridges(store)
    await this.locatePeers(store)
    if (!isVerifyDue) return
    this.verifiedAt = started
    this.lostNeighbors.retain((hostname) => this.hosts.has(hostname))
  }

  /** A rename is logged as the removal of the old name, followed by a row that has that name. */
  private followRemovals({ host, seq, text }: ChangeLogEntry, changes: readonly LoggedChange[]): void {
    if (seq !== 0) this.removedHosts.delete(host)
    else if (text.startsWith('X\t')) this.removedHosts.add(host)
    else
      for (const { key, after } of changes)
        if (key === FORMER_NAME_KEY) this.removedHosts.delete(String(parseLoggedRow(after)?.name))
  }

  private apply(change: LoggedChange, time: number, eventId: string): void {
    const { hostname, table, key } = change
    if (table === lldpTable.name && change.after === undefined) this.rememberNeighbor(hostname, key)
    if (this.countByHost.has(hostname)) this.changedRows.add(formatRowId(hostname, table, key))
    if (
      table === carrierTable.name &&
      countMissedLosses(parseLoggedRow(change.before), parseLoggedRow(change.after))
    )
      this.addBounce(toBounce(hostname, key, time))
    const event = changeToEvent(change, time)
    if (!event || !isLasting(event, change)) return
    if (event.recovers) {
      const ended = this.active.get(event.subject)
      const isUp = table === linkTable.name && parseLoggedRow(change.after)?.state === 'up'
      if (ended && isUp && time - ended.since <= BOUNCE_MS)
        this.addBounce(toBounce(hostname, key, time, ended))
      this.delete(event.subject)
    }
    if (!isProblem(event)) return
    const known = this.active.get(event.subject)
    if (!known && (this.countByHost.get(hostname) ?? 0) >= MAX_CONDITIONS_PER_HOST) return
    const condition = toEventCondition(event, change)
    // A fault that gets worse keeps its start and its last good row.
    const row = known && isStillFailing(known, change.after) ? known.evidence?.row : undefined
    const evidence = { ...condition.evidence!, ...(row && { row }) }
    const sent = condition.isSentAsEvent && event.kind && { event: { id: eventId, kind: event.kind } }
    this.put({ ...condition, since: known?.since ?? time, evidence, ...sent })
    this.unlocated.add(condition.key)
  }

  private addBounce(bounce: AlertCondition): void {
    if (this.bounces.size < MAX_BOUNCES_PER_POLL) this.bounces.set(bounce.key, bounce)
  }

  /** Clears the conditions that the current rows no longer show. */
  private async verify(store: EventSourceStore, includesUnchanged: boolean): Promise<void> {
    const conditions = this.listActive().filter(
      ({ hostname, evidence }) =>
        includesUnchanged || this.changedRows.has(formatRowId(hostname, evidence!.table, evidence!.key)),
    )
    const rows = await store.readRows(
      conditions.map(({ hostname, evidence }) => ({ hostname, ...evidence! })),
    )
    conditions.forEach((condition, i) => {
      const exists =
        SERVER_WRITTEN_TABLES.includes(condition.evidence!.table) || this.hosts.has(condition.hostname)
      if (!exists || !isStillFailing(condition, rows[i])) this.delete(condition.key)
    })
    this.changedRows.clear()
  }

  /**
   * A bridge loses its carrier with its last container or VM. Its own row does not show what its ports are.
   */
  private async dropIdleBridges(store: EventSourceStore): Promise<void> {
    for (const key of this.unlocated) {
      const { hostname = '', evidence, diagnosis } = this.active.get(key) ?? {}
      const bridge = evidence?.table === linkTable.name ? parseLoggedRow(evidence.row) : undefined
      if (bridge?.type !== 'bridge') continue
      const ports = (diagnosis?.carriers ?? []).map((name) => ({
        hostname,
        table: linkTable.name,
        key: name,
      }))
      const rows = (await store.readRows(ports)).map(parseLoggedRow).filter((row) => row !== undefined)
      if (listHostOnlyBridges([bridge, ...rows]).size > 0) this.delete(key)
    }
  }

  /** Sets the peer of each new condition to an agent's hostname, from its row or from LLDP. */
  private async locatePeers(store: EventSourceStore): Promise<void> {
    const conditions = [...this.unlocated].flatMap((key) => this.active.get(key) ?? [])
    const resolver = new HostResolver(conditions.length > 0 ? this.hosts : [], () => [])
    for (const [hostname, group] of Map.groupBy(conditions, (condition) => condition.hostname)) {
      const needsLldp = group.some((condition) => condition.interface !== undefined)
      const neighbors = new Map(
        (needsLldp ? await store.readRowKeys(lldpTable.name, hostname) : []).map((key) =>
          parseLldpKey(key, this.hosts),
        ),
      )
      for (const { peer: named, ...condition } of group) {
        const port = condition.interface ?? ''
        const cable = neighbors.get(port) ?? this.lostNeighbors.getNeighbors(hostname).get(port)
        // A BGP session keeps the name that its peer had before a rename.
        const names = [named, cable?.peerHostname].filter((text) => text !== undefined)
        const name = names.find((text) => resolver.resolve(text)) ?? names[0]
        const peer = name === undefined ? undefined : (resolver.resolve(name) ?? truncatePrintable(name))
        const diagnosis = { ...condition.diagnosis!, ...(cable && { peerInterface: cable.peerInterface }) }
        this.put(peer === undefined ? condition : { ...condition, peer, diagnosis })
      }
    }
    this.unlocated.clear()
  }

  private rememberNeighbor(hostname: string, key: string): void {
    this.lostNeighbors.remember(hostname, ...parseLldpKey(key, this.hosts))
  }

  private put(condition: AlertCondition): void {
    const { key, hostname } = condition
    if (!this.active.has(key)) this.countByHost.set(hostname, (this.countByHost.get(hostname) ?? 0) + 1)
    this.active.set(key, condition)
  }

  private delete(key: string): void {
    const hostname = this.active.get(key)?.hostname
    if (hostname === undefined) return
    this.active.delete(key)
    const count = this.countByHost.get(hostname)! - 1
    if (count > 0) this.countByHost.set(hostname, count)
    else this.countByHost.delete(hostname)
  }
}

/** The ports of a polled device may have spaces in their names. The neighbor's name then divides the key. */
function parseLldpKey(key: string, hosts: ReadonlySet<string>): [port: string, neighbor: KnownNeighbor] {
  const words = key.split(' ')
  const isHost = (name: string) => hosts.has(name) || hosts.has(name.split('.')[0]!)
  const at = Math.max(
    1,
    words.findIndex((word, i) => i > 0 && i < words.length - 1 && isHost(word.toLowerCase())),
  )
  const port = words.slice(0, at).join(' ')
  const peerInterface = words.slice(at + 1).join(' ')
  return [port, { peerHostname: words[at] ?? '', peerInterface: truncatePrintable(peerInterface) }]
}
