/**
 * Runs a Prober on the real address and route tables. Reads assignments from stdin, and prints the probe rows
 * and the collection problem as JSON lines. The argument is the state file.
 */
import { createInterface } from 'node:readline'
import { TableCollector } from '../../../src/agent/collect/collector.ts'
import { Prober } from '../../../src/agent/probe/prober.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'

const print = (value: object) => process.stdout.write(`${JSON.stringify(value)}\n`)
const log = createLog('prober', 'error')
const tables = linuxTables.filter(({ name }) => ['link', 'address', 'route'].includes(name))
const prober: Prober = new Prober({
  stateFile: process.argv[2]!,
  log,
  createCollector: (sink) => new TableCollector({ tables, sink, log }),
  sink: {
    onRows: ({ name }, rows) => void (name === 'probe' && print({ rows })),
    beginSnapshot: () => ({ add() {}, end() {} }),
    update() {},
    onHealthChange: () => void print({ problem: prober.unreadable.probe?.why ?? null }),
  },
})
prober.start()
for await (const line of createInterface(process.stdin)) prober.onAssignment(line)
await prober.stop()
