import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import type { EventDraft, Row, Table, TableChange } from '../core/table.ts'

/** The link kinds that carry packets in GRE or directly in IP. */
export const IP_TUNNEL_KINDS: readonly unknown[] = [
  ...['gre', 'gretap', 'ip6gre', 'ip6gretap'],
  ...['ipip', 'sit', 'ip6tnl'],
]

/**
 * GRE and IP-in-IP interfaces. A null `local` or `remote` means any address, and a null `ttl` that of the
 * inner packet. `inKey` and `outKey` are GRE keys, which are labels and not secrets. `underlay` is the
 * interface that the tunnel is bound to.
 */
export const tunnelTable: Table = {
  name: 'tunnel',
  fields: ['interface', 'type', 'state', 'local', 'remote', 'inKey', 'outKey', 'ttl', 'underlay'],
  types: { integer: ['inKey', 'outKey', 'ttl'] },
  keys: ['interface'],
  shows: [
    {
      name: 'tunnels',
      usage: `show tunnels [<remote-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'GRE and IP-in-IP tunnels with their endpoints and keys',
      columns: toColumns(
        ...['Hostname', 'Interface', 'Type', 'State', 'Local?', 'Remote?', 'In Key?', 'Out Key?', 'TTL?'],
        ...['Underlay?', 'Last Changed'],
      ),
      filter: filterByName('remote-interface', 'interface'),
    },
  ],
  toEvent,
}

const formatEndpoints = (row: Row) =>
  ['local', 'remote'].map((field) => formatFieldForEvent(row, field) ?? 'any').join(' to ')

/** The link table reports the state. */
function toEvent({ hostname, before, after }: TableChange): EventDraft | undefined {
  const name = formatFieldForEvent(after, 'interface')
  if (!before || !after || name === undefined) return undefined
  const from = formatEndpoints(before)
  const to = formatEndpoints(after)
  const event = createEventBuilder('Tunnel', `TUNNEL: ${truncatePrintable(hostname)} ${name}`, name)
  return from === to ? undefined : event('INFO', `endpoints are now ${to}; they were ${from}`)
}
