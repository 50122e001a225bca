/**
 * Makes bursts of random changes in the current network namespace. After each burst, compares the emitted
 * rows of the incremental tables with a fresh dump and prints a JSON line {missing, wrong, read}, where
 * `read` counts the complete snapshots so far.
 *
 * Arguments: number of bursts, changes per burst, netlink buffer size in bytes.
 */

import { execFile, spawn } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { TableCollector } from '../../../src/agent/collect/collector.ts'
import { RowDiffer } from '../../../src/agent/diff/differ.ts'
import { commandEnvironment } from '../../../src/agent/sources/exec.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import { parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import { type ExecCommand, formatTableSource } from '../../../src/tables/core/source-definitions.ts'
import { createRandom, generateChanges, SETUP_COMMANDS } from './random-changes.ts'

const [bursts = 1, size = 1, bufferBytes] = process.argv.slice(2).map(Number)
const incrementalTables = linuxTables.filter((table) => table.incremental)
const differ = new RowDiffer()
/** The state of a store that has applied every payload. */
const stored = new Map<string, string>()
let read = 0

function applyPayloads(payloads: readonly string[]): void {
  for (const change of payloads.flatMap(parseBatchPayload)) {
    if (change.op === 'B')
      for (const key of stored.keys()) if (key.startsWith(`${change.table} `)) stored.delete(key)
    if (change.op === 'P' || change.op === 'S') stored.set(`${change.table} ${change.key}`, change.row)
    if (change.op === 'D') stored.delete(`${change.table} ${change.key}`)
  }
}

async function dumpRows(): Promise<Set<string>> {
  const argvs = new Map(
    incrementalTables.flatMap(({ sources }) =>
      sources.map((source) => [formatTableSource(source), (source as ExecCommand).argv] as const),
    ),
  )
  const outputs = new Map<string, string>()
  const choices = [...argvs].map(async ([name, [program = '', ...args]]) => {
    outputs.set(name, (await promisify(execFile)(program, args, { env: commandEnvironment() })).stdout)
  })
  await Promise.all(choices)
  return new Set(
    incrementalTables.flatMap((table) =>
      table
        .parse(table.sources.map((source) => outputs.get(formatTableSource(source))))
        .map((row) => `${table.name} ${JSON.stringify(row)}`),
    ),
  )
}

async function difference() {
  const dumped = await dumpRows()
  const emitted = new Set([...stored].map(([key, row]) => `${key.split(' ')[0]} ${row}`))
  return {
    missing: [...dumped].filter((row) => !emitted.has(row)),
    wrong: [...emitted].filter((row) => !dumped.has(row)),
  }
}

/** Waits up to a minute for the difference to disappear. */
async function waitForConvergence() {
  const deadline = performance.now() + 60_000
  for (;;) {
    const { missing, wrong } = await difference()
    if ((missing.length === 0 && wrong.length === 0) || performance.now() > deadline)
      return { missing, wrong, read }
    await delay(100)
  }
}

/** Commands that the kernel rejects are ignored. */
function batch(program: 'ip' | 'bridge', lines: readonly string[]): Promise<void> {
  return new Promise((resolve) => {
    const child = spawn(program, ['-force', '-batch', '-'], { stdio: ['pipe', 'ignore', 'ignore'] })
    child.once('close', () => resolve())
    child.stdin.end(`${lines.join('\n')}\n`)
  })
}

await batch('ip', SETUP_COMMANDS)
const collector = new TableCollector({
  tables: incrementalTables,
  sink: {
    onRows: () => {},
    onHealthChange: () => {},
    beginSnapshot: (table) => {
      const snapshot = differ.beginSnapshot(table)
      return {
        add: snapshot.add,
        end: () => {
          read++
          applyPayloads(snapshot.changes())
        },
      }
    },
    update: (table, before, after) => applyPayloads(differ.diffRows(table, before, after)),
  },
  // Long enough that only netlink events cause updates during the test.
  periodMs: 3_600_000,
  // Generous, for busy machines.
  timeoutMs: 60_000,
  log: { debug: () => {}, info: () => {}, warning: console.error, error: console.error },
  ...(bufferBytes ? { netlinkBufferBytes: bufferBytes } : {}),
})
collector.start()
await waitForConvergence()
const below = createRandom(7)
for (let burst = 0; burst < bursts; burst++) {
  const { ip, bridge } = generateChanges(below, size)
  await Promise.all([batch('ip', ip), batch('bridge', bridge)])
  console.log(JSON.stringify(await waitForConvergence()))
}
// A route that disappears with its next hop, with no other change that would trigger a dump.
await batch('ip', ['nexthop add id 5 blackhole', 'route add 10.77.0.0/16 nhid 5'])
await waitForConvergence()
if (![...stored.values()].join().includes('10.77.0.0/16')) throw new Error('the route was never emitted')
await batch('ip', ['nexthop del id 5'])
const { wrong } = await waitForConvergence()
await collector.stop()
if (wrong.length > 0) throw new Error(`stale rows: ${wrong}`)
