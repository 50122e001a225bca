import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import type { EventDraft, Table, TableChange } from '../core/table.ts'

/**
 * Clock synchronization state: one row per host, or none if no time daemon is installed. `ntpSync` is `yes`,
 * `no`, or `unknown` if the daemon runs but does not respond.
 */
export const ntpTable: Table = {
  name: 'ntp',
  fields: ['ntpApp', 'ntpSync', 'currentServer', 'stratum'],
  types: { integer: ['stratum'] },
  keys: ['ntpApp'],
  shows: [
    {
      name: 'ntp',
      usage: `show ntp [out-of-sync|in-sync] ${COMMON_QUERY_USAGE}`,
      summary: 'NTP sync state and current time server',
      columns: toColumns('Hostname', 'NTP Sync', 'Current Server?', 'Stratum?', 'NTP App'),
      filter: (args) => {
        const wanted = args['in-sync'] ? 'yes' : args['out-of-sync'] ? 'no' : undefined
        return ({ row }) => wanted === undefined || row.ntpSync === wanted
      },
    },
  ],
  toEvent,
}

function toEvent(change: TableChange): EventDraft | undefined {
  const sync = getFieldChange(change, 'ntpSync')
  if (!sync) return undefined
  const app = formatFieldForEvent(change.after, 'ntpApp') ?? 'unknown time daemon'
  const previousServer = formatFieldForEvent(change.before, 'currentServer')
  const server = formatFieldForEvent(change.after, 'currentServer')
  const event = createEventBuilder('NTP', `NTP: ${truncatePrintable(change.hostname)}`, 'clock')
  if (sync.to === 'unknown') return event('WARNING', `sync state is unknown: ${app} does not respond`)
  const wasUnknown = sync.from === 'unknown'
  if (sync.to === 'yes') {
    const from = wasUnknown ? 'unknown' : 'out of sync'
    const serverSuffix = server ? ` with ${server}` : ''
    return event('INFO', `sync state changed from ${from} to in sync${serverSuffix} (${app})`, true)
  }
  const previous = wasUnknown ? 'unknown' : `in sync${previousServer ? ` with ${previousServer}` : ''}`
  const effect = 'the clock will drift, which skews the timestamps this host reports'
  return event('ERROR', `sync state changed from ${previous} to out of sync (${app}): ${effect}`)
}
