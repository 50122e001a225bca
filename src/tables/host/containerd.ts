import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/source.ts'
import type { Row, Table } from '../core/table.ts'

/**
 * Uses `ctr`, which ships with containerd, because the socket speaks gRPC. Skips the `moby` namespace, which
 * the Docker tables cover in more detail. Containers outlive a stopped containerd, so that case is a failure
 * and not an empty table.
 */
const source = scriptSource(
  'containerd',
  `command -v ctr >/dev/null || exit 127
if [ ! -S /run/containerd/containerd.sock ]; then
  for task in /run/containerd/io.containerd.runtime.v2.task/*/*; do
    [ -e "$task" ] && echo 'containerd is stopped, but its containers may still be running' >&2 && exit 1
  done
  exit 0
fi
namespaces=$(ctr namespaces list --quiet) || exit
for namespace in $namespaces; do
  [ "$namespace" = moby ] && continue
  echo "# $namespace"
  ctr --namespace "$namespace" containers list && ctr --namespace "$namespace" tasks list || exit
done`,
  EVERY_SECOND_POLL,
)
const keys = ['namespace', 'name']

/**
 * containerd containers. Kubernetes uses the `k8s.io` namespace. `state` is the task's state, or `stopped` if
 * there is no task. containerd has no network information.
 */
export const containerdTable: Table = {
  name: 'containerd',
  sources: [source],
  fields: [...keys, 'state', 'image', 'runtime'],
  keys,
  parse: ([output = '']) =>
    uniqueRows(
      keys,
      output
        .split(/^(?=# )/m)
        .filter(Boolean)
        .flatMap(parseNamespace),
    ),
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

/** Parses one namespace section: its name, its container list and its task list. */
function parseNamespace(text: string): Row[] {
  const [, namespace, containers = '', tasks = ''] =
    /^# (\S+)\n(CONTAINER .*?\n)(TASK +PID .*)$/s.exec(text) ?? []
  if (namespace === undefined)
    throw unexpectedOutputError(source, `expected a container list, got "${text.slice(0, 60)}"`)
  const states = new Map(parseCtrList(tasks).map(({ TASK, STATUS }) => [TASK, STATUS?.toLowerCase() ?? null]))
  return parseCtrList(containers).map(({ CONTAINER: name = '', IMAGE = '-', RUNTIME = null }) => ({
    namespace,
    name,
    state: states.has(name) ? states.get(name)! : 'stopped',
    image: IMAGE === '-' ? null : IMAGE,
    runtime: RUNTIME,
  }))
}

/** Keys each cell by its column header, so that a newer `ctr` can add columns. */
function parseCtrList(text: string): Record<string, string | undefined>[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const [headers = [], ...rows] = lines.map((line) => line.trim().split(/\s+/))
  return rows.map((cells) => Object.fromEntries(headers.map((header, i) => [header, cells[i]])))
}
