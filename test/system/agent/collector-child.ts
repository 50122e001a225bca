/**
 * Runs a collector in the current network namespace until stdin ends. Prints a JSON line {table, rows, at}
 * per snapshot (`at` in ms) and {log} per log message.
 */

import { TableCollector } from '../../../src/agent/collect/collector.ts'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { createRowSink } from '../../support/agent/helpers.ts'

const print = (value: object) => process.stdout.write(`${JSON.stringify(value)}\n`)

/** A table of the values of one field in the JSON output of `ip`. */
function names(
  name: string,
  argv: readonly string[],
  field: string,
  triggers: readonly string[],
): LinuxTableDefinition {
  return {
    name,
    sources: [{ kind: 'exec', argv, triggers }],
    fields: ['name'],
    keys: ['name'],
    parse: ([text]) => {
      const items = JSON.parse(text || '[]') as Record<string, string>[]
      return items.filter((item) => item[field] !== undefined).map((item) => ({ name: item[field]! }))
    },
    shows: [],
  }
}

const collector = new TableCollector({
  tables: [
    names('link', ['ip', '-j', 'link', 'show'], 'ifname', ['link']),
    names('route', ['ip', '-j', 'route', 'show'], 'dst', ['route']),
    names('neigh', ['ip', '-j', 'neigh', 'show'], 'dst', ['neigh']),
    names('fdb', ['bridge', '-j', 'fdb', 'show'], 'mac', ['fdb']),
    {
      ...names('address', ['ip', '-j', 'address', 'show'], 'ifname', ['address']),
      parse: ([text]) =>
        (JSON.parse(text || '[]') as { addr_info: { local: string }[] }[]).flatMap((link) =>
          link.addr_info.map(({ local }) => ({ name: local })),
        ),
    },
  ],
  sink: createRowSink({
    onRows: (table, rows) => print({ table: table.name, rows: rows.map((row) => row.name), at: Date.now() }),
  }),
  // Long enough that only triggers cause polls during the test.
  periodMs: 3_600_000,
  log: {
    debug: () => {},
    info: (log) => print({ log }),
    warning: (log) => print({ log }),
    error: (log) => print({ log }),
  },
})
collector.start()
process.stdin.on('end', async () => {
  await collector.stop()
  print({ stopped: true, cpuMs: Math.round((process.cpuUsage().user + process.cpuUsage().system) / 1000) })
})
process.stdin.resume()
