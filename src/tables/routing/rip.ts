import { truncatePrintable } from '../../base/text/format/table.ts'
import { subtractList } from '../../base/text/parse/subtract-list.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, formatListForEvent } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import { type EventDraft, type Table, type TableChange, toListItems } from '../core/table.ts'

/**
 * RIP and RIPng instances. `interfaces` are those that are up and send updates. `neighbors` are the addresses
 * from which an update has arrived; FRR does not report the interface. Times are in seconds.
 */
export const ripTable: Table = {
  name: 'rip',
  fields: ['daemon', 'protocol', 'interfaces', 'passiveInterfaces', 'neighbors', 'updateInterval', 'timeout'],
  types: { integer: ['updateInterval', 'timeout'], list: ['interfaces', 'passiveInterfaces', 'neighbors'] },
  formats: { updateInterval: 'seconds', timeout: 'seconds' },
  keys: ['daemon'],
  shows: [
    {
      name: 'rip',
      usage: `show rip ${COMMON_QUERY_USAGE}`,
      summary: 'RIP and RIPng: interfaces and neighbors',
      columns: toColumns(
        ...['Hostname', 'Protocol', 'Interfaces?', 'Passive Interfaces?', 'Neighbors?', 'Last Changed'],
      ),
    },
  ],
  toEvent,
}

/**
 * A neighbor also times out after its interface has left RIP on purpose, and the row cannot tell the two
 * apart. So the events only inform, and `check rip` raises the alert.
 */
function toEvent({ hostname, before, after }: TableChange): EventDraft | undefined {
  const protocol = formatFieldForEvent(after ?? before, 'protocol')
  const daemon = formatFieldForEvent(after ?? before, 'daemon')
  if (protocol === undefined || daemon === undefined || !before) return undefined
  const event = createEventBuilder('RIP', `${protocol}: ${truncatePrintable(hostname)}`, daemon)
  if (!after) return event('INFO', `is gone: ${daemon} stopped, or was removed from the configuration`)
  const previous = toListItems(before.neighbors)
  const current = toListItems(after.neighbors)
  const changes = Object.entries({
    'neighbor lost': subtractList(previous, current),
    'new neighbor': subtractList(current, previous),
  }).flatMap(([label, list]) => (list.length > 0 ? `${label}: ${formatListForEvent(list)}` : []))
  return changes.length > 0 ? event('INFO', changes.join('; ')) : undefined
}
