import {
  defineScriptSource,
  type ExecSource,
  POLL_EVERY_OTHER_CYCLE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { containerdTable } from '../../../tables/host/containerd.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable, whenAllSilent } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'

/**
 * Uses `ctr`, which ships with containerd, because the socket speaks gRPC. Skips the `moby` namespace, which
 * the Docker tables cover in more detail. Containers outlive a stopped containerd, so that case is a failure
 * and not an empty table.
 */
const source: ExecSource = {
  ...defineScriptSource(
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
    POLL_EVERY_OTHER_CYCLE,
  ),
  subject: 'containerd',
}

export const linuxContainerdTable = defineLinuxTable(containerdTable, {
  sources: [source],
  findUnanswered: whenAllSilent('host'),
  parse: ([output = '']) => parseEachEntry(output.split(/^(?=# )/m).filter(Boolean), parseNamespace).flat(),
})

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
