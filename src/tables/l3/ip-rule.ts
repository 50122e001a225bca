import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import type { Table, TableQuerySpec } from '../core/table.ts'

/** Policy routing rules. */
export const ipRuleTable: Table = {
  name: 'rule',
  fields: ['version', 'priority', 'packets', 'action', 'protocol'],
  types: { integer: ['version', 'priority'] },
  keys: ['version', 'priority', 'packets', 'action'],
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-rules`,
    usage: `show ${family} rules ${COMMON_QUERY_USAGE}`,
    summary: `IPv${version} policy routing rules`,
    columns: toColumns(
      fieldColumn('Priority', 'priority', '0'),
      'Hostname',
      'Packets',
      'Action',
      'Last Changed',
    ),
    filter: () => (stored) => stored.row.version === version,
  }
}
