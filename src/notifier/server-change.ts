import type { ClusterView } from '../protocol/cluster/local-api.ts'
import type { ServerListRow } from '../protocol/events/server-list-events.ts'
import { parseMasterChangeCause } from '../protocol/messages/failover-causes.ts'
import type { ServerStatus } from '../protocol/messages/server-status.ts'

type StatusCode = ServerStatus['code']
type ObservedRow = Readonly<Record<string, unknown>>

/** How long each step of a planned change may take. A status that lasts longer is reported as usual. */
const STEP_LIMITS_MS = {
  /** The operator installs the other servers, for as long as their lines are valid. */
  arrival: 3_600_000,
  copy: 3_600_000,
  settling: 60_000,
}
type Step = keyof typeof STEP_LIMITS_MS

/** Allows for the rotation of the cluster key, and the first reports of the new servers' agents. */
const AFTERMATH_MS = 120_000
const SWITCHOVER_AFTERMATH_MS = 30_000

/** What a healthy server passes through when it gets another master. */
const SWITCHOVER_CODES: readonly StatusCode[] = [
  ...(['follows-another', 'link-down', 'fenced', 'syncing'] as const),
  ...(['stale', 'not-heard', 'tilt', 'stale-sentinel'] as const),
]
/** A new list also restarts the Sentinels. */
const MEMBER_CODES: readonly StatusCode[] = [
  ...SWITCHOVER_CODES,
  ...(['waiting', 'sentinel-down', 'sentinel-silent', 'no-quorum'] as const),
]
/** A server that joins or leaves also restarts its Redis and its cts-auth. */
const TRANSIT_CODES: readonly StatusCode[] = [
  ...MEMBER_CODES,
  ...(['unreachable', 'not-configured', 'starting', 'loading', 'redis-down', 'redis-silent'] as const),
]

const toList = (text: string | undefined): string[] => (text ? text.split(' ') : [])

/**
 * The growth, replacement or switchover that is under way at one poll. Only an operator changes the server
 * list, so a list that differs from the observed one is planned. All state is in the observed rows, so that
 * it survives a change of master.
 */
export class ServerChange {
  /** Undefined if the list has never been seen to change. */
  readonly row: ServerListRow | undefined
  private readonly view: ClusterView
  private readonly now: number

  /**
   * @param known the servers that have a status row
   * @param healthy the servers that were `ok` in two polls in a row
   */
  constructor(
    view: ClusterView,
    now: number,
    observed: { readonly row: ServerListRow | undefined; readonly known: readonly string[] },
    healthy: readonly string[],
  ) {
    this.view = view
    this.now = now
    const row = this.detectChange(observed.row, observed.known) ?? observed.row
    this.row = row && this.advance(row, healthy)
  }

  /** True while a server joins, and shortly afterward. */
  isNewMember(server: string): boolean {
    const { row } = this
    if (!row || !toList(row.joining).includes(server)) return false
    return this.isWithin(row.at, row.state === 'done' ? AFTERMATH_MS : STEP_LIMITS_MS.copy)
  }

  /** True for a while after the list has changed, and again after the new servers are `ok`. */
  private get isSettling(): boolean {
    const { row } = this
    return row !== undefined && row.state !== 'forming' && this.isWithin(row.at, AFTERMATH_MS)
  }

  /** True if the master is changing as a step of a replacement, whose own event then names it. */
  get isReplacing(): boolean {
    const isLeaving = this.view.servers.some(({ server }) => this.isLeaving(server))
    return isLeaving || (this.row?.state === 'joining' && this.isSettling)
  }

  /**
   * Returns the fields that mark a status as a step of the change, or none if it is to be reported.
   * @param previous the server's stored row
   */
  markStatus(server: string, code: StatusCode, previous: ObservedRow | undefined): object {
    // A failure that has been reported stays one, and gets its recovery.
    const isReported = previous && previous.code !== 'ok' && previous.planned === undefined
    const step = code === 'ok' || isReported ? undefined : this.findStep(server, code, previous)
    if (!step) return {}
    const since = previous?.planned === step ? Number(previous.plannedSince) : this.now
    return this.isWithin(since, STEP_LIMITS_MS[step]) ? { planned: step, plannedSince: since } : {}
  }

  private findStep(server: string, code: StatusCode, previous: ObservedRow | undefined): Step | undefined {
    const { row, view } = this
    const isJoining = row !== undefined && row.state !== 'done' && toList(row.joining).includes(server)
    if (row?.state === 'forming') {
      const hasArrived = previous?.code === 'waiting' || previous?.planned === 'settling'
      if (code === 'waiting' || (isJoining && !hasArrived)) return 'arrival'
    }
    // Only a change of a stored row is an event, so even a first status that will not pass is marked once.
    if (isJoining && !previous) return 'settling'
    if (isJoining && this.isWithin(row.at, STEP_LIMITS_MS.copy)) {
      if (code === 'syncing' || code === 'loading') return 'copy'
      if (TRANSIT_CODES.includes(code)) return 'settling'
    }
    if (this.isLeaving(server) && TRANSIT_CODES.includes(code)) return 'settling'
    if (this.isSettling && MEMBER_CODES.includes(code)) return 'settling'
    const { why, time = 0 } = view.lastChange ?? {}
    const isSwitching =
      parseMasterChangeCause(why) === 'switchover' && this.isWithin(time, SWITCHOVER_AFTERMATH_MS)
    return isSwitching && SWITCHOVER_CODES.includes(code) ? 'settling' : undefined
  }

  private isLeaving(server: string): boolean {
    return this.view.proposed?.includes(server) === false
  }

  /** A clock that is set back must not prolong a step. */
  private isWithin(since: number, limitMs: number): boolean {
    return Math.abs(this.now - since) < limitMs
  }

  private detectChange(row: ServerListRow | undefined, known: readonly string[]): ServerListRow | undefined {
    const { self, formed } = this.view
    const servers = this.view.servers.map(({ server }) => server)
    // The server has just been given its list, and restarts with its address.
    if (!servers.includes(self)) return undefined
    const before = row ? toList(row.servers) : known
    const left = before.filter((server) => !servers.includes(server))
    const wasCluster = before.length > 1 && row?.state !== 'forming'
    const common = { servers: servers.join(' '), at: this.now }
    if (servers.length === 1) {
      const isChanged = wasCluster || (row !== undefined && left.length > 0)
      return isChanged ? { ...common, change: wasCluster ? 'ha-off' : 'none', state: 'done' } : undefined
    }
    const isNewList = left.length > 0 || before.length === 1
    if (!isNewList && (formed || row?.state === 'forming')) return undefined
    if (formed && wasCluster) {
      const joining = servers.filter((server) => !before.includes(server)).join(' ')
      return { ...common, change: 'replacement', state: 'joining', joining, left: left.join(' ') }
    }
    const joining = servers.filter((server) => server !== self).join(' ')
    return { ...common, change: 'growth', state: 'forming', joining }
  }

  private advance(row: ServerListRow, healthy: readonly string[]): ServerListRow {
    const { view, now } = this
    if (row.state === 'done' || !view.formed) return row
    const awaited = toList(row.change === 'growth' ? row.servers : row.joining)
    if (awaited.every((server) => healthy.includes(server)))
      return { ...row, state: 'done', master: view.self, at: now }
    return row.state === 'forming' ? { ...row, state: 'joining', at: now } : row
  }
}
