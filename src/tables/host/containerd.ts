import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/script.ts'
import type { Row, Table } from '../core/table.ts'

/**
 * containerd speaks gRPC on its socket, and `ctr` comes with it. The namespace `moby` is Docker's, which says
 * more of its containers. Containers outlive a containerd that is stopped: nothing is known of them then.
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
 * The containers of containerd; those of Kubernetes are in the namespace `k8s.io`. `state` is that of its
 * task, and `stopped` without one. containerd knows of no networks.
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

/** Of one namespace: its name, the list of its containers, and that of their tasks. */
function parseNamespace(text: string): Row[] {
  const [, namespace, containers = '', tasks = ''] =
    /^# (\S+)\n(CONTAINER .*?\n)(TASK +PID .*)$/s.exec(text) ?? []
  if (namespace === undefined)
    throw unexpectedOutputError(source.argv, `expected a container list, got "${text.slice(0, 60)}"`)
  const states = new Map(parseCtrList(tasks).map(({ TASK, STATUS }) => [TASK, STATUS?.toLowerCase() ?? null]))
  return parseCtrList(containers).map(({ CONTAINER: name = '', IMAGE = '-', RUNTIME = null }) => ({
    namespace,
    name,
    state: states.has(name) ? states.get(name)! : 'stopped',
    image: IMAGE === '-' ? null : IMAGE,
    runtime: RUNTIME,
  }))
}

/** The lines of a list by the heads of its columns, so that a newer `ctr` may have more of them. */
function parseCtrList(text: string): Record<string, string | undefined>[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const [headers = [], ...rows] = lines.map((line) => line.trim().split(/\s+/))
  return rows.map((cells) => Object.fromEntries(headers.map((header, i) => [header, cells[i]])))
}
