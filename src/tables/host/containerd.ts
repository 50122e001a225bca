import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

const keys = ['namespace', 'name']

/**
 * containerd containers. Kubernetes uses the `k8s.io` namespace. `state` is the task's state, or `stopped` if
 * there is no task. containerd has no network information.
 */
export const containerdTable: Table = {
  name: 'containerd',
  fields: [...keys, 'state', 'image', 'runtime'],
  keys,
  shows: [
    {
      name: 'containerd',
      usage: `show containerd [name <name>|image <image>|namespace <namespace>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'containerd containers, including Kubernetes containers',
      columns: [
        hostnameColumn,
        fieldColumn('Namespace', 'namespace'),
        fieldColumn('Name', 'name'),
        fieldColumn('State', 'state', '-'),
        fieldColumn('Image', 'image', '-'),
        lastChangedColumn,
      ],
      filter(args) {
        const filters = ['name', 'image', 'namespace'].map(
          (field) => [field, createNameFilter(args, field)] as const,
        )
        return ({ row }) => filters.every(([field, matches]) => matches(row[field]))
      },
    },
  ],
}
