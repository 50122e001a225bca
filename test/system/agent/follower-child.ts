/**
 * Makes random changes in the network namespace in which it is started, and compares after each burst what
 * was told of the tables that follow the kernel with what their programs list. A JSON line {missing, wrong,
 * read} a burst, `read` being how often tables were read whole until then.
 *
 * Arguments: bursts, changes in each, and how many bytes the kernel keeps of what it says.
 */
import { execFile, spawn } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Collector } from '../../../src/agent/collect/collector.ts'
import { RowDiffer } from '../../../src/agent/collect/differ.ts'
import { commandEnvironment } from '../../../src/agent/sources/exec.ts'
import { parsePayload } from '../../../src/model/protocol/batch.ts'
import { tables } from '../../../src/tables/index.ts'
import { chance, changesOf, ready } from './follower-changes.ts'

const [bursts = 1, size = 1, keptBytes] = process.argv.slice(2).map(Number)
const followed = tables.filter((table) => table.incremental)
const differ = new RowDiffer()
/** As a store has it that took every payload. */
const told = new Map<string, string>()
let read = 0

function take(payloads: readonly string[]): void {
  for (const change of payloads.flatMap(parsePayload)) {
    if (change.op === 'B')
      for (const key of told.keys()) if (key.startsWith(`${change.table} `)) told.delete(key)
    if (change.op === 'P' || change.op === 'S') told.set(`${change.table} ${change.key}`, change.row)
    if (change.op === 'D') told.delete(`${change.table} ${change.key}`)
  }
}

async function listed(): Promise<Set<string>> {
  const argvs = new Map(followed.flatMap(({ sources }) => sources.map(({ argv }) => [argv.join(' '), argv])))
  const outputs = new Map<string, string>()
  const all = [...argvs].map(async ([name, [program = '', ...args]]) => {
    outputs.set(name, (await promisify(execFile)(program, args, { env: commandEnvironment() })).stdout)
  })
  await Promise.all(all)
  return new Set(
    followed.flatMap((table) =>
      table
        .parse(table.sources.map(({ argv }) => outputs.get(argv.join(' '))))
        .map((row) => `${table.name} ${JSON.stringify(row)}`),
    ),
  )
}

async function difference() {
  const now = await listed()
  const known = new Set([...told].map(([key, row]) => `${key.split(' ')[0]} ${row}`))
  return {
    missing: [...now].filter((row) => !known.has(row)),
    wrong: [...known].filter((row) => !now.has(row)),
  }
}

/** Until there is no difference, or for a minute. */
async function settled() {
  const deadline = performance.now() + 60_000
  for (;;) {
    const { missing, wrong } = await difference()
    if ((missing.length === 0 && wrong.length === 0) || performance.now() > deadline)
      return { missing, wrong, read }
    await delay(100)
  }
}

/** What the kernel refuses is passed over. */
function batch(program: 'ip' | 'bridge', lines: readonly string[]): Promise<void> {
  return new Promise((resolve) => {
    const child = spawn(program, ['-force', '-batch', '-'], { stdio: ['pipe', 'ignore', 'ignore'] })
    child.once('close', () => resolve())
    child.stdin.end(`${lines.join('\n')}\n`)
  })
}

await batch('ip', ready)
const collector = new Collector({
  tables: followed,
  onRows: () => {},
  sink: {
    beginSnapshot: (table) => {
      const reading = differ.beginSnapshot(table)
      return {
        add: reading.add,
        end: () => {
          read++
          take(reading.changes())
        },
      }
    },
    update: (table, before, after) => take(differ.diffRows(table, before, after)),
  },
  // So long that only what the kernel says can bring news within the test.
  periodMs: 3_600_000,
  // On a busy machine too.
  timeoutMs: 60_000,
  log: { debug: () => {}, info: () => {}, warning: console.error, error: console.error },
  ...(keptBytes ? { netlinkBufferBytes: keptBytes } : {}),
})
collector.start()
await settled()
const below = chance(7)
for (let burst = 0; burst < bursts; burst++) {
  const { ip, bridge } = changesOf(below, size)
  await Promise.all([batch('ip', ip), batch('bridge', bridge)])
  console.log(JSON.stringify(await settled()))
}
// A route that goes with its next hop, and nothing else that would have the routes read.
await batch('ip', ['nexthop add id 5 blackhole', 'route add 10.77.0.0/16 nhid 5'])
await settled()
if (![...told.values()].join().includes('10.77.0.0/16')) throw new Error('the route was never told')
await batch('ip', ['nexthop del id 5'])
const { wrong } = await settled()
await collector.stop()
if (wrong.length > 0) throw new Error(`still told: ${wrong}`)
