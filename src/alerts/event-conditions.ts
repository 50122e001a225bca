import { truncatePrintable } from '../base/text/format/table.ts'
import type { AlertCondition, ConditionScope } from '../protocol/alerts/condition.ts'
import {
  type Diagnosis,
  diagnoseBgpSession,
  diagnoseDaemon,
  diagnoseDeviceFailure,
  LOGIN_OBJECT,
} from '../protocol/alerts/diagnosis.ts'
import { isReplacedByAlerts } from '../protocol/events/alert-event.ts'
import { AUDIT_SYSLOG_KEY } from '../protocol/events/audit-events.ts'
import { LOGIN_KEY } from '../protocol/events/device-events.ts'
import {
  changeToEvent,
  type EventWithoutId,
  type LoggedChange,
  parseLoggedRow,
} from '../protocol/events/events.ts'
import {
  LOST_CHANGES_KEY,
  SERVER_WRITTEN_TABLES,
  UNREADABLE_TABLE_KEY_PREFIX,
} from '../protocol/events/system-events.ts'
import { formatFieldForEvent } from '../tables/core/event-builder.ts'
import { type Row, toListItems } from '../tables/core/table.ts'
import { getTableTitle } from '../tables/index.ts'

/** Rows are stored with their condition. A larger one is left out, and only a recovery event clears it. */
const MAX_EVIDENCE_CHARS = 2000

const SCOPE_BY_EVENT_TYPE: Readonly<Record<string, ConditionScope>> = {
  Link: 'link',
  Port: 'link',
  BgpSession: 'session',
  OSPF: 'session',
  BFD: 'session',
  EVPN: 'session',
  ClagSession: 'session',
  Tunnel: 'session',
  VRRP: 'session',
}
/** The services whose failure shows as failed links or sessions. */
const NETWORK_SERVICES: ReadonlySet<string> = new Set([
  ...['frr', 'watchfrr', 'zebra', 'mgmtd', 'bgpd', 'ospfd', 'ospf6d', 'bfdd', 'staticd'],
  ...['isisd', 'fabricd', 'ripd', 'ripngd', 'bird', 'bird6'],
  ...['lldpd', 'clagd', 'switchd', 'mstpd', 'teamd', 'vrrpd'],
])

export const isProblem = ({ severity, recovers }: EventWithoutId): boolean => severity !== 'INFO' && !recovers

/**
 * A loss of batches, or a change of the master, the audit log's syslog server or the spanning tree's root, is
 * an event without a recovery.
 * A lost IS-IS adjacency is left to its check, which knows when it was accepted or the peer decommissioned.
 */
export function isLasting({ type }: EventWithoutId, { key }: LoggedChange): boolean {
  if (type === 'Agent' && key === LOST_CHANGES_KEY) return false
  if (type === 'Cluster') return key !== 'master' && key !== AUDIT_SYSLOG_KEY
  return type !== 'STP' && type !== 'ISIS' && type !== 'Alert'
}

/** Builds the condition that a problem event begins. Its peer is the name that the row gives, if any. */
export function toEventCondition(event: EventWithoutId, change: LoggedChange): AlertCondition {
  const { type, subject, severity, hostname, message, time } = event
  const before = parseLoggedRow(change.before)
  const after = parseLoggedRow(change.after)
  const getField = (field: string) => formatFieldForEvent(after, field) ?? formatFieldForEvent(before, field)
  const peerName = getField('peerName')
  // An unnumbered BGP neighbor is named after its interface.
  const name = getField('interface') ?? (peerName && !/^[\d.]+$|:/.test(peerName) ? peerName : undefined)
  const peer = type === 'ClagSession' ? getField('peer') : getField('peerHostname')
  const text = SERVER_WRITTEN_TABLES.includes(change.table) ? change.after : change.before
  const row = (text?.length ?? 0) <= MAX_EVIDENCE_CHARS ? text : undefined
  // A module or an OSPF neighbor disappears from a row that stays.
  const isRemoval = change.after === undefined || type === 'Port' || type === 'OSPF'
  const scope = getScope(event, change, getField('service'))
  return {
    key: subject,
    source: 'event',
    name: type,
    severity,
    hostname,
    message,
    since: time,
    scope,
    diagnosis: diagnoseEvent(type, scope, change, after ?? before ?? {}),
    ...(name !== undefined && { interface: name }),
    ...(peer !== undefined && { peer }),
    ...(!isReplacedByAlerts(event) && { isSentAsEvent: true }),
    evidence: { table: change.table, key: change.key, ...(row && { row }), isRemoval },
  }
}

/**
 * Builds the condition of a port that has just regained its carrier.
 * @param ended the condition of its loss, unless that fell between two polls
 */
export function toBounce(
  hostname: string,
  port: string,
  time: number,
  ended?: AlertCondition,
): AlertCondition {
  const name = truncatePrintable(port)
  const linkState = 'went down briefly'
  return {
    key: `Link ${hostname} ${name}`,
    source: 'event',
    name: 'Link',
    scope: 'link',
    severity: 'ERROR',
    hostname,
    interface: name,
    message: `${hostname} ${name} ${linkState}`,
    since: time,
    ...ended,
    diagnosis: { ...ended?.diagnosis, kind: 'link-down', linkState, isBounce: true },
  }
}

function diagnoseEvent(
  type: string,
  scope: ConditionScope,
  { hostname, key, after }: LoggedChange,
  row: Row,
): Diagnosis {
  const getField = (field: string) => formatFieldForEvent(row, field)
  if (scope === 'node')
    return row.device ? diagnoseDeviceFailure(hostname, 'unreachable') : { kind: 'silent' }
  // A title would take the place of the message, which has the command that ends a withheld login.
  if (type === 'Agent' && key === LOGIN_KEY)
    return row.isWithheld
      ? { kind: 'other', object: LOGIN_OBJECT }
      : diagnoseDeviceFailure(hostname, 'login-refused')
  if (scope === 'local') return { kind: 'other' }
  switch (type) {
    case 'Link': {
      const carriers = [getField('parent') ?? [], toListItems(row.members)].flat()
      const linkState = after === undefined ? 'is gone' : row.state === 'up' ? 'has lost LACP' : undefined
      const vni = getField('vni')
      return {
        kind: 'link-down',
        ...(carriers.length > 0 && { carriers }),
        ...(linkState && { linkState }),
        ...(vni && { vnis: [vni] }),
      }
    }
    case 'Port':
      return { kind: 'link-down', linkState: 'has lost its module' }
    case 'BgpSession':
      return diagnoseBgpSession(getField('vrf') ?? 'default', getField('peerName')!, after === undefined)
    case 'EVPN':
      return { kind: 'overlay', vnis: [getField('vni') ?? ''] }
    case 'ClagSession':
      return { kind: 'redundancy' }
    case 'VRRP':
      return { kind: 'redundancy', signatures: [`VRID ${getField('vrid')}`] }
    case 'Services':
      return diagnoseDaemon(getField('service') ?? '', key)
    case 'Agent':
      return diagnoseDaemon(getTableTitle(key.slice(UNREADABLE_TABLE_KEY_PREFIX.length)))
    default:
      return { kind: 'session-down', protocol: type === 'Tunnel' ? 'WireGuard' : type }
  }
}

function getScope({ type, hostname }: EventWithoutId, { key }: LoggedChange, service = ''): ConditionScope {
  if (type === 'Services')
    return service.split(/\W/).some((word) => NETWORK_SERVICES.has(word)) ? 'session' : 'local'
  if (type !== 'Agent') return SCOPE_BY_EVENT_TYPE[type] ?? 'local'
  if (key === hostname) return 'node'
  // A table is usually unreadable because its daemon has stopped.
  return key.startsWith(UNREADABLE_TABLE_KEY_PREFIX) ? 'session' : 'local'
}

/**
 * Returns true if a row still shows a condition. An agent's row does if the change from the last good row to
 * it would raise the event again, as it would for a row that was removed and returns. A row of the servers
 * has states that prove nothing, such as Waiting, so it does until the change to it is a recovery.
 */
export function isStillFailing(
  { evidence, hostname, key }: AlertCondition,
  row: string | undefined,
): boolean {
  if (!evidence) return false
  if (row === undefined) return evidence.isRemoval
  if (evidence.row === undefined || !parseLoggedRow(row)) return true
  const { table } = evidence
  const event = changeToEvent({ hostname, table, key: evidence.key, before: evidence.row, after: row }, 0)
  if (SERVER_WRITTEN_TABLES.includes(table)) return !event?.recovers
  return event !== undefined && isProblem(event) && event.subject === key
}
