import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { formatWriteGap } from '../../base/text/format/failover-write-gap.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import {
  createEventBuilder,
  type EventBuilder,
  formatFieldForEvent,
  getFieldChange,
} from '../../tables/core/event-builder.ts'
import type { EventDraft, EventKind, Row, TableChange } from '../../tables/core/table.ts'
import { cableBalanceTable } from '../../tables/link/cable-balance.ts'
import { isMissingTool } from '../agent/missing-tools.ts'
import type { ValidationResult, ValidationStatus } from '../alerts/validation-result.ts'
import { BASELINE_SERIES } from '../checks/baseline.ts'
import { parseMasterChangeCause } from '../messages/failover-causes.ts'
import { decodeStatusCode, type ServerStatus, toStatusSeverity } from '../messages/server-status.ts'
import {
  AUDIT_FAILURE_KEY,
  AUDIT_SYSLOG_KEY,
  toAuditFailureEvent,
  toAuditSyslogEvent,
} from './audit-events.ts'
import { LOGIN_KEY, POLLERS_KEY, toLoginEvent, toPollerEvent, toReachabilityEvent } from './device-events.ts'
import { SERVER_LIST_KEY, toServerListEvent } from './server-list-events.ts'

/*
 * Derives events from the `agent` and `cluster` tables, which the servers write themselves. Except for the
 * master, the first value of a row produces no event. Rows may have missing or mistyped fields.
 * Operators match on the start of each message, up to the new state, so only the text after it may change.
 */

/** The key prefix of the rows in which releases up to 0.5.0 stored a validation's runs. Its name follows. */
export const VALIDATION_KEY_PREFIX = 'validation '

export function parseValidationRow(
  key: string,
  row: string,
): ValidationStatus & { readonly result: ValidationResult } {
  const result = JSON.parse(row) as ValidationResult
  return { name: key.slice(VALIDATION_KEY_PREFIX.length), check: result.check, every: result.every, result }
}

/**
 * Only the history has such events, and the migration, whose deletion of a failed run resolves its page.
 * `quiet` marked the validations that sent nothing.
 */
function toValidationEvent(key: string, { before, after }: TableChange): EventDraft | undefined {
  const name = truncatePrintable(key.slice(VALIDATION_KEY_PREFIX.length))
  const wasAlerting = isAlerting(before)
  const isNowAlerting = isAlerting(after)
  if (wasAlerting === isNowAlerting) return undefined
  const buildEvent = createEventBuilder('Validation', `VALIDATION: ${name}`, name, 'lasting-state')
  const check = formatFieldForEvent(after, 'check') ?? name
  const checked = formatFieldForEvent(after, 'judged') ?? '?'
  const failed = formatFieldForEvent(after, 'failed') ?? '?'
  if (isNowAlerting) {
    const firstFailure = formatFieldForEvent(after, 'what')
    const text = `failed for ${failed} of ${checked}${firstFailure ? `, first ${firstFailure}` : ''}`
    const command = formatFieldForEvent(after, 'command') ?? `netq check ${toCheckKeyword(check)}`
    return buildEvent('ERROR', `${text}; for details: ${command}`)
  }
  if (formatFieldForEvent(after, 'verdict') === 'passed')
    return buildEvent('INFO', `passed again: ${checked} checked`, true)
  return buildEvent('INFO', 'is not scheduled any more; its last result was a failure', true)
}

/** A step of a planned change is recorded. The change as a whole has one notification. */
const asPlanned = (draft: EventDraft): EventDraft => ({ ...draft, severity: 'INFO', isPlanned: true })

const isAlerting = (row: Row | undefined) => typeof row?.since === 'number' && row.quiet !== true

export interface KeyedRowChange extends TableChange {
  /** The row's key in the store, which the row itself may not contain. */
  readonly key: string
}

/** The servers' observations of the agents and of each other. Their changes are events. */
export const OBSERVED_TABLES: readonly string[] = ['agent', 'cluster']

export const SERVER_WRITTEN_TABLES: readonly string[] = [...OBSERVED_TABLES, BASELINE_SERIES.table]

/**
 * Checks that a log entry may change a table: servers write only their own tables, and agents only the
 * others. This stops a client on the network from forging agent or cluster events. The servers write the
 * cable balances, which raise no event, but a rename logs them with the host's other rows.
 * @param seq the batch sequence number; 0 for an entry that the servers wrote
 */
export const canWriteTable = (table: string, seq: number) =>
  table === cableBalanceTable.name || SERVER_WRITTEN_TABLES.includes(table) === (seq === 0)

/** The key prefix of rows that record a collection failure. The table name follows it. */
export const UNREADABLE_TABLE_KEY_PREFIX = 'unreadable '

/** The key of the row that records whether a host has reached a limit. It is not a valid hostname. */
export const LIMIT_REACHED_KEY = 'limit reached'

/** The key of the row with a host's latest loss of batches. */
export const LOST_CHANGES_KEY = 'lost changes'

/** The key of the row that store/lua/rename.lua writes. */
export const FORMER_NAME_KEY = 'former name'

/**
 * Returns the event for a change in the `agent` table.
 *
 * | key | row |
 * |---|---|
 * | the hostname | {status: 'Fresh', 'Rotten' or 'Waiting', reason} |
 * | the hostname of a polled device | {status, device: 'ok', 'unreachable' or 'login-refused', reason} |
 * | `device login` | {state: 'refused', 'accepted' or 'unknown', reason} |
 * | `unreadable <table>` | {state: 'unreadable' or 'readable', why} |
 * | `former name` | {name, at: ms since the epoch} |
 * | `limit reached` | {state: 'limited' or 'free', why, tables: those that are given up, if any} |
 * | `lost changes` | ReportedLoss (core/lost-changes.ts) |
 */
export function toAgentEvent(change: KeyedRowChange): EventDraft | undefined {
  if (change.key.startsWith(UNREADABLE_TABLE_KEY_PREFIX)) return toCollectionEvent(change)
  if (change.key === FORMER_NAME_KEY) return toRenameEvent(change)
  if (change.key === LIMIT_REACHED_KEY) return toLimitEvent(change)
  if (change.key === LOST_CHANGES_KEY) return toLossEvent(change)
  if (change.key === LOGIN_KEY) return toLoginEvent(change.hostname, change)
  if ((change.after ?? change.before)?.device) return toReachabilityEvent(change.key, change)
  const name = truncatePrintable(change.key)
  const buildEvent = createEventBuilder('Agent', `AGENT: ${name}`, name)
  const oldStatus = formatFieldForEvent(change.before, 'status')
  if (oldStatus !== undefined && !change.after)
    return buildEvent('INFO', `is not watched any more; it was ${oldStatus}`, oldStatus === 'Rotten')
  const status = getFieldChange(change, 'status')
  if (!status) return undefined
  const transition = `status changed from ${status.from} to ${status.to}${formatDetail(change.after, 'reason')}`
  if (status.to === 'Fresh') return buildEvent('INFO', transition, true)
  if (status.to === 'Rotten')
    return buildEvent('ERROR', `${transition}; the data shown for this host is stale`)
  return buildEvent('INFO', `${transition}; no agent fault has been detected`)
}

function toRenameEvent({ hostname, after }: KeyedRowChange): EventDraft | undefined {
  const former = formatFieldForEvent(after, 'name')
  const buildEvent = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, 'name')
  return former
    ? buildEvent('INFO', `was renamed from ${former}, which keeps its earlier history`)
    : undefined
}

function toLossEvent({ hostname, key, before, after }: KeyedRowChange): EventDraft | undefined {
  const from = after?.from
  const reportedAt = after?.reportedAt
  if (typeof from !== 'number' || typeof reportedAt !== 'number' || reportedAt === before?.reportedAt)
    return undefined
  const buildEvent = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, key, 'lost-changes')
  const text = `changes were lost between ${formatIsoSeconds(from)} and ${formatIsoSeconds(reportedAt)}`
  // A decommissioned host that returns has lost nothing but what the operator removed.
  const severity = after?.isNewHost ? 'INFO' : 'WARNING'
  const event = buildEvent(
    severity,
    `${text}${formatDetail(after, 'reason')}; the agent resends its current state`,
  )
  return after?.planned ? asPlanned(event) : event
}

function toLimitEvent({ hostname, before, after }: KeyedRowChange): EventDraft | undefined {
  const buildEvent = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, 'limit')
  const wasLimited = formatFieldForEvent(before, 'state') === 'limited'
  const isLimited = formatFieldForEvent(after, 'state') === 'limited'
  const formerTables = formatFieldForEvent(before, 'tables')
  const tables = formatFieldForEvent(after, 'tables')
  if (wasLimited === isLimited && formerTables === tables) return undefined
  if (!isLimited) {
    const effect = formerTables
      ? `it reports ${formerTables} again`
      : 'the agent is sending its spooled changes'
    return buildEvent('INFO', `is below its limits again; ${effect}`, true)
  }
  if (tables) {
    const noun = tables.includes(',') ? 'tables' : 'table'
    return buildEvent(
      'ERROR',
      `gave up ${noun} ${tables}${formatDetail(after, 'why')}; its other tables stay current`,
    )
  }
  const text = `nothing more is taken of it${formatDetail(after, 'why')}`
  return buildEvent('ERROR', `${text}; updates are rejected and spooled on the agent`)
}

function toCollectionEvent({ hostname, key, before, after }: KeyedRowChange): EventDraft | undefined {
  const table = truncatePrintable(key.slice(UNREADABLE_TABLE_KEY_PREFIX.length))
  const buildEvent = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, table)
  const wasUnreadable = formatFieldForEvent(before, 'state') === 'unreadable'
  const isUnreadable = formatFieldForEvent(after, 'state') === 'unreadable'
  const lacksTool = isMissingTool(after?.why)
  const hasGotTool = isUnreadable && isMissingTool(before?.why) && !lacksTool
  if (wasUnreadable === isUnreadable && !hasGotTool) return undefined
  if (isUnreadable) {
    const text = `${table} cannot be read${formatDetail(after, 'why')}`
    // `check coverage` raises one warning for all nodes that lack the tool.
    if (lacksTool) return buildEvent('INFO', text)
    return buildEvent('ERROR', `${text}; the data shown for this table is stale`)
  }
  if (!after) return buildEvent('INFO', `whether ${table} can be read is not watched any more`, true)
  return buildEvent('INFO', `${table} can be read again`, true)
}

/**
 * Returns the event for a change in the `cluster` table.
 *
 * | key | row |
 * |---|---|
 * | `master` | {master, why, gapMs (or null), exact, stopped}; see base/text/format/failover-write-gap.ts |
 * | `server <ip>` | {status, code, role, planned, plannedSince}; see messages/server-status.ts |
 * | `list` | ServerListRow (server-list-events.ts) |
 * | `writes` | {taken: boolean, reason, since: ms since the epoch} |
 * | `names`, `enrolment` | {state: 'asked' or 'quiet', detail}: pending agents with known and new hostnames |
 * | `accepted` | {hosts, separated by spaces}: those that the migration from store format 1 left accepted |
 * | `suppressions` | {list, at}: those that the monitor has bound, each with its number of failures |
 * | `memory <ip>`, `disk <ip>` | {state: 'ok' or 'low', detail} |
 * | `held <ip>` | {state: 'held' or 'quiet', detail: the throttled addresses} |
 * | `pollers`, `poller <ip>` | {state: 'down' or 'ok'} |
 * | `audit-syslog`, `audit-failure` | See audit-events.ts |
 * | `validation <name>` | ValidationResult, stored by releases up to 0.5.0 |
 */
export function clusterChangeToEvent(change: KeyedRowChange): EventDraft | undefined {
  if (change.key.startsWith(VALIDATION_KEY_PREFIX)) return toValidationEvent(change.key, change)
  const key = truncatePrintable(change.key)
  const [kind = '', ip = ''] = key.split(' ')
  const buildEvent = createEventBuilder('Cluster', 'CLUSTER', key)
  const buildAs = (eventKind: EventKind) => createEventBuilder('Cluster', 'CLUSTER', key, eventKind)
  const buildState = buildAs('lasting-state')
  if (kind === 'master') return toMasterEvent(buildEvent, change)
  if (kind === 'server') return toServerEvent(buildAs('server-status'), ip, change)
  if (kind === SERVER_LIST_KEY) return toServerListEvent(buildEvent, change)
  if (kind === 'writes') return toWritesEvent(buildAs('write-outage'), change)
  if (kind === 'heartbeat') return toHeartbeatEvent(buildAs('server-status'), change)
  if (kind === 'memory' || kind === 'disk') return toFreeSpaceEvent(buildState, kind, ip, change)
  if (kind === POLLERS_KEY || kind === 'poller') return toPollerEvent(buildState, ip || undefined, change)
  if (kind === AUDIT_SYSLOG_KEY) return toAuditSyslogEvent(buildEvent, change)
  if (kind === AUDIT_FAILURE_KEY) return toAuditFailureEvent(buildState, change)
  if (kind === 'held') return toThrottlingEvent(buildAs('throttling'), ip, change)
  if (kind === BOUND_SUPPRESSIONS_KEY) return toBoundSuppressionsEvent(buildEvent, change)
  if (kind === 'accepted') return toAcceptedHostsEvent(buildEvent, change)
  if (kind === 'names' || kind === 'enrolment') return toPendingAgentsEvent(buildState, kind, change)
  return undefined
}

function toMasterEvent(buildEvent: EventBuilder, { before, after }: TableChange) {
  const to = formatFieldForEvent(after, 'master')
  if (to === undefined) return undefined
  const from = formatFieldForEvent(before, 'master')
  const cause = formatFieldForEvent(after, 'why')
  // The write gap is added shortly after the change of master, which is not a new event.
  if (from === to && (cause === undefined || cause === formatFieldForEvent(before, 'why'))) return undefined
  const gapSuffix = formatGapSuffix(after)
  const causeSuffix = cause ? ` (${cause})` : ''
  if (from === undefined) {
    const event = buildEvent('INFO', `${to} is the master${causeSuffix}`)
    // A server that has left a cluster starts a new store, and still has that cluster's channels.
    return parseMasterChangeCause(cause) === 'single' ? asPlanned(event) : event
  }
  if (parseMasterChangeCause(cause) === 'address')
    return asPlanned(buildEvent('INFO', `the master changed from ${from} to ${to}${causeSuffix}`))
  if (parseMasterChangeCause(cause) === 'switchover') {
    const event = buildEvent('INFO', `switchover: the master changed from ${from} to ${to}${gapSuffix}`)
    return after?.planned ? asPlanned(event) : event
  }
  const details = `${causeSuffix}${gapSuffix}; agents resend unacknowledged changes`
  if (from === to) return buildEvent('WARNING', `${to} is the master again${details}`)
  const advice = parseMasterChangeCause(cause) === 'failover' ? `; investigate why ${from} failed` : ''
  return buildEvent('WARNING', `the master changed from ${from} to ${to}${details}${advice}`)
}

function formatGapSuffix(after: Row | undefined): string {
  const gap = after?.gapMs
  if (typeof gap !== 'number' || gap < 0) return ''
  // Older rows have no `exact` field, and their gap is an upper bound.
  const text = formatWriteGap({ gap, exact: after?.exact === true, stopped: false })
  return after?.stopped === true
    ? `; writes were already unavailable; total outage: ${text}`
    : `; writes were unavailable for ${text}`
}

function readStatusCode(row: Row | undefined) {
  const status = formatFieldForEvent(row, 'status')
  return status === undefined ? 'unknown' : decodeStatusCode({ status, code: row?.code })
}

function toServerEvent(buildEvent: EventBuilder, ip: string, { before, after }: TableChange) {
  const from = formatFieldForEvent(before, 'status')
  const code = readStatusCode(after)
  const previousLevel = toStatusSeverity(readStatusCode(before))
  const level = toStatusSeverity(code)
  if (previousLevel === undefined) return undefined
  // Name a failing server by the role that it had, and a recovered server by the role that it has now.
  const role = formatFieldForEvent(level === 0 ? after : before, 'role') ?? 'unknown'
  const server = `${role === 'unknown' ? 'server' : role} ${ip}`
  const reportedLevel = before?.planned ? 0 : previousLevel
  if (!after || level === 0) {
    if (after && previousLevel === 0) return undefined
    const text = after
      ? `${server}: status changed from ${from} to ok`
      : `${server} left the cluster; it was ${from}`
    return reportedLevel > 0 ? buildEvent('INFO', text, true) : asPlanned(buildEvent('INFO', text))
  }
  if (level === undefined) return undefined
  const to = formatFieldForEvent(after, 'status')
  const isSame = from === to
  const text = isSame
    ? `${server}: status is still ${to}, so a planned change has not finished`
    : `${server}: status changed from ${from} to ${to}`
  if (after.planned) return isSame ? undefined : asPlanned(buildEvent('INFO', text))
  // A bad status may change often, as a sync percentage does. Report it only when its level gets worse.
  if (level <= reportedLevel) return undefined
  if (level === 1) return buildEvent('WARNING', text)
  if (CRITICAL_IMPACTS[code]) return buildEvent('CRITICAL', `${text}: ${CRITICAL_IMPACTS[code]}`)
  return buildEvent('ERROR', `${text}; ${describeImpact(role, formatFieldForEvent(after, 'role'))}`)
}

const CRITICAL_IMPACTS: Partial<Record<ServerStatus['code'], string>> = {
  'no-quorum': 'its Sentinel cannot reach a majority, so automatic failover may not work',
  'not-on-disk':
    'a restart or a power loss would lose its copy. To see the cause: netq config ts show server <address>',
  'no-writes-memory':
    'agents are spooling their changes. To see the memory usage: netq config ts show server',
}

/** Describes only the impact that follows from a failed server's previous and current roles. */
function describeImpact(role: string, currentRole: string | undefined): string {
  if (role === 'master' && currentRole === 'replica') return 'another server is the master now'
  if (role === 'master')
    return 'a replica will be promoted if two servers are still up; agents spool their changes until then'
  return 'redundancy is degraded, and writes continue only while at least one replica is connected'
}

function toWritesEvent(buildEvent: EventBuilder, { before, after }: TableChange) {
  if (typeof before?.taken !== 'boolean' || typeof after?.taken !== 'boolean' || before.taken === after.taken)
    return undefined
  if (!after.taken) {
    const text = `writes have stopped${formatDetail(after, 'reason')}`
    return buildEvent('CRITICAL', `${text}; agents spool their changes until writes resume`)
  }
  const outage = formatOutageLength(before, after)
  const text = `writes are taken again${outage ? ` after an outage of ${outage}` : ''}`
  return buildEvent('INFO', `${text}; agents are sending their spooled changes`, true)
}

/** Its kind is not that of a write outage, which it would damp as a repeat. */
function toHeartbeatEvent(buildEvent: EventBuilder, { before, after }: TableChange) {
  if (typeof before?.taken !== 'boolean' || typeof after?.taken !== 'boolean' || before.taken === after.taken)
    return undefined
  if (!after.taken) {
    const text = `the status of nodes and servers is not evaluated${formatDetail(after, 'reason')}`
    return buildEvent('CRITICAL', `${text}; agents still write, but a node that fails may not be reported`)
  }
  const outage = formatOutageLength(before, after)
  const text = `the master's cts-auth works again${outage ? ` after an outage of ${outage}` : ''}`
  return buildEvent('INFO', `${text}; the status of nodes and servers is evaluated`, true)
}

/** Formats the time between the starts of two states, such as `1m:5s`. */
function formatOutageLength(before: Row, after: Row): string | undefined {
  const begin = before.since
  const end = after.since
  if (typeof begin !== 'number' || typeof end !== 'number' || begin <= 0 || end < begin) return undefined
  return end - begin < 1000 ? `${Math.round(end - begin)} ms` : formatAge(end - begin)
}

function toPendingAgentsEvent(buildEvent: EventBuilder, kind: 'names' | 'enrolment', change: TableChange) {
  const state = getFieldChange(change, 'state')
  if (!state) return undefined
  const detail = formatFieldForEvent(change.after, 'detail') ?? 'some'
  const hint = 'for details: netq show enrollment'
  if (kind === 'enrolment') {
    if (state.to !== 'asked') return buildEvent('INFO', 'no new host waits any more', true)
    return buildEvent('INFO', `new hosts wait to be let in: ${detail}; ${hint}`)
  }
  if (state.to !== 'asked') return buildEvent('INFO', 'no agent asks for the name of another any more', true)
  const text = `other agents ask for the names of hosts that are known: ${detail}`
  return buildEvent('WARNING', `${text}; their data is rejected; ${hint}`)
}

/** Keeps the event within what a receiver displays. */
const MAX_REVIEWED_HOSTS_CHARS = 1000

function toAcceptedHostsEvent(buildEvent: EventBuilder, { before, after }: TableChange) {
  if (before || typeof after?.hosts !== 'string') return undefined
  const hosts = after.hosts.split(' ')
  const list = truncatePrintable(hosts.join(', '), MAX_REVIEWED_HOSTS_CHARS)
  const advice =
    'review them in netq show agents, and lock out any that you do not know: netq revoke agent <hostname>'
  return buildEvent(
    'INFO',
    `hosts from before the upgrade stay accepted (${hosts.length}): ${list}; ${advice}`,
  )
}

export const BOUND_SUPPRESSIONS_KEY = 'suppressions'

function toBoundSuppressionsEvent(buildEvent: EventBuilder, { after }: TableChange) {
  if (typeof after?.list !== 'string') return undefined
  const list = truncatePrintable(after.list, MAX_REVIEWED_HOSTS_CHARS)
  const subject = 'suppressions without an end now cover only this many present failures, until they clear'
  return buildEvent('INFO', `${subject}: ${list}; review them in netq show acceptances`)
}

function toThrottlingEvent(buildEvent: EventBuilder, ip: string, { before, after }: TableChange) {
  const wasThrottling = formatFieldForEvent(before, 'state') === 'held'
  const isThrottling = formatFieldForEvent(after, 'state') === 'held'
  if (wasThrottling === isThrottling) return undefined
  if (!isThrottling) return buildEvent('INFO', `server ${ip} holds no address back any more`, true)
  const text = `server ${ip} holds back what sends too much: ${formatFieldForEvent(after, 'detail') ?? 'some'}`
  return buildEvent(
    'WARNING',
    `${text}; these addresses are rate-limited, and other clients are not affected`,
  )
}

const LOW_SPACE_ADVICE = {
  memory: 'the change log will be trimmed first, and writes will stop if memory runs out',
  disk: 'writes will stop if the disk fills up; free up or add disk space',
}

function toFreeSpaceEvent(
  buildEvent: EventBuilder,
  kind: 'memory' | 'disk',
  ip: string,
  change: TableChange,
) {
  if (!change.after && change.before?.state === 'low')
    return buildEvent('INFO', `server ${ip}: ${kind} is not watched any more; it was low`, true)
  const state = getFieldChange(change, 'state')
  // `check cluster` raises no alert for low space, so a server that starts out low needs the event too.
  const startsLow = !change.before && change.after?.state === 'low'
  if (!state && !startsLow) return undefined
  const detail = formatFieldForEvent(change.after, 'detail')
  const news = state ? `changed from ${state.from} to ${state.to}` : 'is low'
  const text = `server ${ip}: ${kind} ${news}${detail ? ` (${detail})` : ''}`
  if (state?.to === 'ok') return buildEvent('INFO', text, true)
  return buildEvent(kind === 'disk' ? 'ERROR' : 'WARNING', `${text}; ${LOW_SPACE_ADVICE[kind]}`)
}

/** Returns `: <value>`, or '' if the field is missing or empty. */
function formatDetail(row: Row | undefined, field: string): string {
  const value = formatFieldForEvent(row, field)
  return value ? `: ${value}` : ''
}
