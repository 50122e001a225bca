import { fieldColumns, hostnameColumn, lastChangedColumn, optionalColumns } from '../core/columns.ts'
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
        ...fieldColumns('Namespace', 'Name'),
        ...optionalColumns('State', 'Image'),
        lastChangedColumn,
      ],
      filter(args) {
        const filters = ['name', 'image', 'namespace'].map(
          (key) => [key, createNameFilter(args, key)] as const,
        )
        return ({ row }) => filters.every(([field, matches]) => matches(row[field]))
      },
    },
  ],
}
