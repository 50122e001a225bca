import { formatAge } from '../../base/text/format/duration.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  formatFieldForEvent,
  formatVrfSuffix,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, matchesFilter } from '../core/filters.ts'
import type { Column, EventDraft, QueryArguments, StoredRow, Table, TableChange } from '../core/table.ts'

const keys = ['service', 'vrf']

const uptime: Column = {
  header: 'Uptime',
  field: 'since',
  cell: ({ row }, now) => (typeof row.since === 'number' ? formatAge(now - row.since * 1000) : '-'),
}

/**
 * systemd services, FRR daemons and user-defined commands (named `service:key`).
 * - `monitored`: a supervisor restarts the service if it dies.
 * - `status`: ok (as configured), warning (starting or stopping), error (should be running, or the command
 *   fails) or fail (crashed).
 * - `vrf`: for an FRR daemon in a pathspace, the pathspace.
 * - `since`: the start time by the host's clock, in seconds since the epoch.
 */
export const servicesTable: Table = {
  name: 'services',
  fields: [...keys, 'pid', 'enabled', 'active', 'monitored', 'status', 'since'],
  types: { integer: ['pid', 'since'], boolean: ['enabled', 'active', 'monitored'] },
  formats: { since: 'uptime' },
  keys,
  shows: [
    {
      name: 'services',
      usage: `show services [<name>] [vrf <vrf>] [active|monitored|status (ok|warning|error|fail)] ${COMMON_QUERY_USAGE}`,
      summary: 'services with their status and uptime',
      columns: toColumns(
        'Hostname',
        'Service',
        'PID?',
        'VRF',
        'Enabled',
        'Active',
        'Monitored',
        'Status',
        uptime,
        'Last Changed',
      ),
      filter: buildFilter,
    },
  ],
  toEvent: toServiceEvent,
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'name')
  const vrf = createNameFilter(args, 'vrf')
  const status = args.status ? ['ok', 'warning', 'error', 'fail'].find((keyword) => args[keyword]) : undefined
  return ({ row }) =>
    (name(row.service) || name(String(row.service).split(':')[0])) &&
    vrf(row.vrf) &&
    matchesFilter(status, row.status) &&
    (!args.active || row.active === true) &&
    (!args.monitored || row.monitored === true)
}

const STATUS_EXPLANATIONS: Readonly<Record<string, string>> = {
  warning: 'the service is starting or stopping',
  error: 'the service should be running but is not',
  fail: 'the service crashed and was not restarted',
}

/** Reports status changes, removals and restarts. */
function toServiceEvent(change: TableChange): EventDraft | undefined {
  const name = formatFieldForEvent(change.after ?? change.before, 'service')
  const previous = formatFieldForEvent(change.before, 'status')
  if (name === undefined || previous === undefined) return undefined
  const vrf = formatFieldForEvent(change.after ?? change.before, 'vrf') ?? 'default'
  const prefix = `SERVICES: ${truncatePrintable(change.hostname)} ${name}${formatVrfSuffix(vrf)}`
  const event = createEventBuilder('Services', prefix, `${vrf} ${name}`)
  if (!change.after)
    return event('INFO', `is not there any more; its status was ${previous}`, previous !== 'ok')
  const status = getFieldChange(change, 'status')
  if (status) {
    const explanation = STATUS_EXPLANATIONS[status.to]
    const text = `status changed from ${status.from} to ${status.to}${explanation ? `: ${explanation}` : ''}`
    if (status.to === 'ok') return event('INFO', text, true)
    return event(status.to === 'warning' ? 'WARNING' : 'ERROR', text)
  }
  // A crash and restart between two polls shows up only as a new PID.
  const pid = getFieldChange(change, 'pid')
  return pid && previous === 'ok'
    ? event('INFO', `was restarted (PID ${pid.from}, now ${pid.to})`)
    : undefined
}
