import {
  createEventBuilder,
  fieldChange,
  fieldText,
  truncatePrintable,
} from '../../tables/core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../../tables/core/table.ts'
import { formatAge } from '../../text/format/duration.ts'
import { formatWriteGap } from '../../text/format/write-gap.ts'
import { parseMasterChangeCause } from '../messages/failover-causes.ts'
import { decodeStatusCode, toStatusLevel } from '../messages/server-status.ts'
import type { ValidationResult, ValidationStatus } from '../settings/validation.ts'

/** What the key of a row of the cluster begins with that is about a scheduled check; its name follows. */
export const VALIDATION_KEY_PREFIX = 'validation '

/** What such a row says: what came of the check that time. */
export function parseValidationRow(
  key: string,
  row: string,
): ValidationStatus & { readonly result: ValidationResult } {
  const result = JSON.parse(row) as ValidationResult
  return { name: key.slice(VALIDATION_KEY_PREFIX.length), check: result.check, every: result.every, result }
}

/**
 * A change of what came of a scheduled check: that it fails, once, and that it does not any more. What cannot
 * be judged neither begins a failure nor ends one.
 */
export function toValidationEvent(key: string, { before, after }: TableChange): EventDraft | undefined {
  const name = truncatePrintable(key.slice(VALIDATION_KEY_PREFIX.length))
  const [was, is] = [isAlerting(before), isAlerting(after)]
  if (was === is) return undefined
  const tell = createEventBuilder('Validation', `VALIDATION: ${name}`, name)
  const check = fieldText(after, 'check') ?? name
  const [judged, failed] = ['judged', 'failed'].map((field) => fieldText(after, field) ?? '?')
  if (is) {
    const what = fieldText(after, 'what')
    return tell(
      'ERROR',
      `failed for ${failed} of ${judged}${what ? `, first ${what}` : ''}; for details: netq check ${check}`,
    )
  }
  const passed = fieldText(after, 'verdict') === 'passed'
  return tell(
    'INFO',
    passed ? `passed again: ${judged} checked` : 'is not scheduled any more; its last result was a failure',
    true,
  )
}

const isAlerting = (row: Row | undefined) => typeof row?.since === 'number' && row.quiet !== true

/*
 * What it means when the servers write of the agents and of themselves, in two tables that no agent collects.
 * Only a change from something known is told, but for the master. Pure; rows may have fields missing or of
 * wrong types.
 */

export interface KeyedChange extends TableChange {
  /** The row's key in the store; the row need not repeat it. */
  readonly key: string
}

/** The two tables. */
export const SERVER_WRITTEN_TABLES: readonly string[] = ['agent', 'cluster']

/**
 * Whether an entry of the log may say something of a table: only the servers write of agents and of
 * themselves. What somebody on the network sends under these names is nothing.
 * @param seq the number of its batch; 0: the servers wrote it
 */
export const isAuthorizedWriter = (table: string, seq: number) =>
  SERVER_WRITTEN_TABLES.includes(table) === (seq === 0)

/**
 * What the key of a row begins with that is about a table which an agent cannot read; the name of the table
 * follows.
 */
export const UNREADABLE_KEY_PREFIX = 'unreadable '

/** The key of the row that says whether a host has reached one of its limits. No host has such a name. */
export const LIMIT_REACHED_KEY = 'limit reached'

/**
 * A change of an agent's row.
 *
 * | key | row |
 * |---|---|
 * | the host name | {status: 'Fresh', 'Rotten' or 'Waiting', reason} |
 * | `unreadable <table>` | {state: 'unreadable' or 'readable', why} |
 * | `limit reached` | {state: 'limited' or 'free', why} |
 */
export function toAgentEvent(change: KeyedChange): EventDraft | undefined {
  if (change.key.startsWith(UNREADABLE_KEY_PREFIX)) return toCollectionEvent(change)
  if (change.key === LIMIT_REACHED_KEY) return toLimitEvent(change)
  const name = truncatePrintable(change.key)
  const tell = createEventBuilder('Agent', `AGENT: ${name}`, name)
  const was = fieldText(change.before, 'status')
  if (was !== undefined && !change.after)
    return tell('INFO', `is not watched any more; it was ${was}`, was === 'Rotten')
  const status = fieldChange(change, 'status')
  if (!status) return undefined
  const reason = fieldText(change.after, 'reason')
  const what = `status changed from ${status.from} to ${status.to}${reason ? `: ${reason}` : ''}`
  if (status.to === 'Fresh') return tell('INFO', what, true)
  if (status.to === 'Rotten') return tell('ERROR', `${what}; the data shown for this host is stale`)
  return tell('INFO', `${what}; no problem with the agent has been detected`)
}

function toLimitEvent({ hostname, before, after }: KeyedChange): EventDraft | undefined {
  const tell = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, 'limit')
  const was = fieldText(before, 'state') === 'limited'
  const is = fieldText(after, 'state') === 'limited'
  if (was === is) return undefined
  if (!is) return tell('INFO', 'is below its limits again; the agent is sending its spooled changes', true)
  const why = fieldText(after, 'why')
  return tell(
    'ERROR',
    `nothing more is taken of it${why ? `: ${why}` : ''}; updates are rejected and spooled on the agent`,
  )
}

function toCollectionEvent({ hostname, key, before, after }: KeyedChange): EventDraft | undefined {
  const table = truncatePrintable(key.slice(UNREADABLE_KEY_PREFIX.length))
  const tell = createEventBuilder('Agent', `AGENT: ${truncatePrintable(hostname)}`, table)
  const was = fieldText(before, 'state') === 'unreadable'
  const is = fieldText(after, 'state') === 'unreadable'
  if (was === is) return undefined
  if (is) {
    const why = fieldText(after, 'why')
    return tell(
      'ERROR',
      `${table} cannot be read${why ? `: ${why}` : ''}; the data shown for this table is stale`,
    )
  }
  if (!after) return tell('INFO', `whether ${table} can be read is not watched any more`, true)
  return tell('INFO', `${table} can be read again`, true)
}

/**
 * A change of one of the cluster's rows.
 *
 * | key | row |
 * |---|---|
 * | `master` | {master, why, gapMs: milliseconds without a write, or null, exact, stopped: as in
 * text/format/write-gap.ts} |
 * | `server <ip>` | {status: as `show server` has it, code: of that status (model/messages/server-status.ts), role} |
 * | `writes` | {taken: boolean, reason, since: ms since the epoch} |
 * | `names`, `enrolment` | {state: 'asked' or 'quiet', detail: hosts}: agents ask for the names of known, of
 * new hosts |
 * | `memory <ip>`, `disk <ip>` | {state: 'ok' or 'low', detail} |
 * | `held <ip>` | {state: 'held' or 'quiet', detail: the addresses that this server slows down} |
 * | `validation <name>` | ValidationResult (validation.ts) |
 */
export function toClusterEvent(change: KeyedChange): EventDraft | undefined {
  if (change.key.startsWith(VALIDATION_KEY_PREFIX)) return toValidationEvent(change.key, change)
  const key = truncatePrintable(change.key)
  const [kind = '', ip = ''] = key.split(' ')
  const tell = () => {
    switch (kind) {
      case 'master':
        return describeMasterChange(change)
      case 'server':
        return describeServerChange(ip, change)
      case 'writes':
        return describeWriteChange(change)
      case 'memory':
      case 'disk':
        return describeFreeSpace(kind, ip, change)
      case 'held':
        return describeThrottling(ip, change)
      case 'names':
      case 'enrolment':
        return describePendingAgents(kind, change)
      default:
        return undefined
    }
  }
  const what = tell()
  if (!what) return undefined
  return createEventBuilder('Cluster', 'CLUSTER', key)(what.severity, what.text, what.recovers)
}

interface Description {
  readonly severity: EventDraft['severity']
  readonly text: string
  readonly recovers?: boolean
}

function describeMasterChange(change: TableChange): Description | undefined {
  const { before, after } = change
  const to = fieldText(after, 'master')
  if (to === undefined) return undefined
  const from = fieldText(before, 'master')
  const why = fieldText(after, 'why')
  // The gap is known a little after the change: that alone is no news.
  if (from === to && (why === undefined || why === fieldText(before, 'why'))) return undefined
  const lost = formatGapSuffix(after)
  const because = why ? ` (${why})` : ''
  if (from === undefined) return { severity: 'INFO', text: `${to} is the master${because}` }
  if (parseMasterChangeCause(why) === 'switchover')
    return { severity: 'INFO', text: `switchover: the master changed from ${from} to ${to}${lost}` }
  const kept = 'agents resend unacknowledged changes'
  const ask = parseMasterChangeCause(why) === 'failover' ? `; investigate why ${from} failed` : ''
  if (from === to) return { severity: 'WARNING', text: `${to} is the master again${because}${lost}; ${kept}` }
  return {
    severity: 'WARNING',
    text: `the master changed from ${from} to ${to}${because}${lost}; ${kept}${ask}`,
  }
}

function formatGapSuffix(after: Row | undefined): string {
  const gap = after?.gapMs
  if (typeof gap !== 'number' || gap < 0) return ''
  // A row of before it was told apart is an upper bound.
  const text = formatWriteGap({ gap, exact: after?.exact === true, stopped: false })
  return after?.stopped === true
    ? `; writes had already stopped, for ${text}`
    : `; writes were unavailable for ${text}`
}

/** How bad a row says that it is (model/messages/server-status.ts); undefined: nothing is known. */
function rowStatusLevel(row: Row | undefined): ReturnType<typeof toStatusLevel> {
  const status = fieldText(row, 'status')
  return status === undefined ? undefined : toStatusLevel(decodeStatusCode({ status, code: row?.code }))
}

function describeServerChange(ip: string, { before, after }: TableChange): Description | undefined {
  const from = fieldText(before, 'status')
  const to = fieldText(after, 'status')
  const [was, is] = [rowStatusLevel(before), rowStatusLevel(after)]
  if (was === undefined) return undefined
  // What happens to a server happens to it in the role that it had; what it is after that is of interest once
  // it is well.
  const role = fieldText(is === 0 ? after : before, 'role') ?? 'unknown'
  const server = `${role === 'unknown' ? 'server' : role} ${ip}`
  if (!after)
    return { severity: 'INFO', text: `${server} left the cluster; it was ${from}`, recovers: was > 0 }
  if (is === 0) {
    return was === 0
      ? undefined
      : { severity: 'INFO', text: `${server}: status changed from ${from} to ok`, recovers: true }
  }
  // How it is in trouble may change many times, as a percentage does: told is what makes it worse.
  if (is === undefined || is <= was) return undefined
  const text = `${server}: status changed from ${from} to ${to}`
  if (is === 1) return { severity: 'WARNING', text }
  if (to !== undefined && decodeStatusCode({ status: to, code: after.code }) === 'no-quorum')
    return {
      severity: 'CRITICAL',
      text: `${text}: its Sentinel cannot reach a majority, so automatic failover may not work`,
    }
  if (to !== undefined && decodeStatusCode({ status: to, code: after.code }) === 'no-writes-memory')
    return {
      severity: 'CRITICAL',
      text: `${text}: agents are spooling their changes. To see the memory usage: netq config ts show server`,
    }
  return { severity: 'ERROR', text: `${text}; ${describeImpact(role, fieldText(after, 'role'))}` }
}

/**
 * What the loss of a server means, by the role that it had and the one that it has now: no more than follows
 * from it.
 */
function describeImpact(role: string, now: string | undefined): string {
  if (role === 'master' && now === 'replica') return 'another server is the master now'
  if (role === 'master')
    return 'a replica is promoted if two servers remain, and agents spool their changes until then'
  return 'redundancy is degraded, and writes continue only while at least one replica is connected'
}

function describeWriteChange({ before, after }: TableChange): Description | undefined {
  if (typeof before?.taken !== 'boolean' || typeof after?.taken !== 'boolean' || before.taken === after.taken)
    return undefined
  const reason = fieldText(after, 'reason')
  if (!after.taken) {
    const because = reason ? `: ${reason}` : ''
    return {
      severity: 'CRITICAL',
      text: `writes have stopped${because}; agents spool their changes until writes resume`,
    }
  }
  const stopped = formatOutageLength(before, after)
  return {
    severity: 'INFO',
    text: `writes are taken again${stopped ? ` after an outage of ${stopped}` : ''}; agents are sending their spooled changes`,
    recovers: true,
  }
}

/** From the beginning of one state to that of the next, as `1m:5s`. */
function formatOutageLength(before: Row, after: Row): string | undefined {
  const [begin, end] = [before.since, after.since]
  if (typeof begin !== 'number' || typeof end !== 'number' || begin <= 0 || end < begin) return undefined
  return end - begin < 1000 ? `${Math.round(end - begin)} ms` : formatAge(end - begin)
}

function describePendingAgents(kind: 'names' | 'enrolment', change: TableChange): Description | undefined {
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const known = kind === 'names'
  if (state.to !== 'asked')
    return {
      severity: 'INFO',
      text: known ? 'no agent asks for the name of another any more' : 'no new host waits any more',
      recovers: true,
    }
  const detail = fieldText(change.after, 'detail') ?? 'some'
  const see = 'for details: netq config ts show enrollment'
  if (known)
    return {
      severity: 'WARNING',
      text: `other agents ask for the names of hosts that are known: ${detail}; their data is rejected; ${see}`,
    }
  return { severity: 'INFO', text: `new hosts wait to be let in: ${detail}; ${see}` }
}

function describeThrottling(ip: string, { before, after }: TableChange): Description | undefined {
  const [was, is] = [before, after].map((row) => fieldText(row, 'state') === 'held')
  if (was === is) return undefined
  if (!is) return { severity: 'INFO', text: `server ${ip} holds no address back any more`, recovers: true }
  const who = fieldText(after, 'detail') ?? 'some'
  return {
    severity: 'WARNING',
    text: `server ${ip} holds back what sends too much: ${who}; these addresses are rate-limited, and other clients are not affected`,
  }
}

const LOW_SPACE_ADVICE = {
  memory: 'the change log is trimmed first, and writes stop once memory is full',
  disk: 'writes stop once the disk is full, so free up or add space',
}

function describeFreeSpace(
  kind: 'memory' | 'disk',
  ip: string,
  change: TableChange,
): Description | undefined {
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const detail = fieldText(change.after, 'detail')
  const text = `server ${ip}: ${kind} changed from ${state.from} to ${state.to}${detail ? ` (${detail})` : ''}`
  if (state.to === 'ok') return { severity: 'INFO', text, recovers: true }
  return { severity: kind === 'disk' ? 'ERROR' : 'WARNING', text: `${text}; ${LOW_SPACE_ADVICE[kind]}` }
}
