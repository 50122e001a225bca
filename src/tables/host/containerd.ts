import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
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
      usage: `show containerd [name <name>|image <image>|namespace <namespace>] ${COMMON_QUERY_USAGE}`,
      summary: 'containerd containers, including Kubernetes containers',
      columns: toColumns('Hostname', 'Namespace', 'Name', 'State?', 'Image?', 'Last Changed'),
      filter(args) {
        const filters = ['name', 'image', 'namespace'].map((field) => filterByName(field, field)(args))
        return (stored) => filters.every((matches) => matches(stored))
      },
    },
  ],
}
