import { setTimeout as delay } from 'node:timers/promises'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { batchLineEncoders, parseStoredRowText } from '../src/model/protocol/batch.ts'
import { CheckSource } from '../src/notifier/checks/check-source.ts'
import { createLog } from '../src/platform/log.ts'
import { callDaemon } from '../src/platform/net/rpc-client.ts'
import { formatRowKey, type Row } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'
import { Clos } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import { formatCpuUsage, readPid, readUsage, startCpuMeter, startThreadMeter } from './process-usage.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'

/** The alert engine takes up to 10 s of the 30 s to group the conditions. */
const TARGET_SECONDS = 20
const TIMEOUT_MS = 120_000
const IDLE_MS = 3000
const MAX_IDLE_SHARE = 0.05
const BASELINE_MS = 20_000
/** The checks first spend the CPU time that they have saved, which a short measurement would overrate. */
const WARM_UP_MS = 30_000
/** In each tick, a workload's MAC address and route come or go. Now and then, a port's MTU changes. */
const CHURN_TICK_MS = 100
const TICKS_PER_PORT_CHANGE = 50

interface Fault {
  readonly label: string
  readonly check: string
  readonly table: string
  /** Selects the row to break. */
  readonly key: Row
  /** Undefined deletes the row. */
  readonly change: Row | undefined
}

const FAULTS: readonly Fault[] = [
  {
    label: 'BGP session down',
    check: 'bgp',
    table: 'bgp',
    key: { vrf: 'default', peerName: 'swp51' },
    change: { state: 'not established' },
  },
  { label: 'MTU mismatch', check: 'mtu', table: 'link', key: { interface: 'swp52' }, change: { mtu: 1500 } },
  {
    label: 'missing route',
    check: 'reachability',
    table: 'route',
    key: { vrf: 'default', prefix: '10.0.3.232/32' },
    change: undefined,
  },
]

export const alerts: Bench = {
  usage:
    '  alerts [minutes]      the checks behind alerts at 1,000 nodes: CPU, and time from fault to condition',
  async run({ minutes = 3 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      server.extras = ['netq-history']
      await server.start()
      const clos = new Clos()
      report.note(`${await seedStore(server, clos.generateTables())} rows of 1,000 nodes`)
      const store = await connectToStore(server)
      const writer = new RowWriter(store)
      const source = new CheckSource(server.paths, createLog('notifier', 'warning'), async () => store)
      try {
        await finishStartup(server, report)
        const leaves = clos.leaves.map(({ name }) => name)
        await measure({ server, source, writer, leaves, report }, minutes)
      } finally {
        await source.stop()
        writer.close()
      }
    })
  },
}

interface Rig {
  readonly server: LabServer
  readonly source: CheckSource
  readonly writer: RowWriter
  readonly leaves: readonly string[]
  readonly report: BenchReport
}

/** Has netqd build its key index now, not for minutes in the background, and waits until it is idle. */
async function finishStartup(server: LabServer, report: BenchReport): Promise<void> {
  const pids = new Map((['netqd', 'redis'] as const).map((name) => [name, readPid(server, name)]))
  const readTotalSeconds = () => sum([...pids.values()].map((pid) => readUsage(pid).cpuSeconds))
  const secondsBefore = readTotalSeconds()
  for (const question of ['ip-routes', 'ip-neighbors', 'macs']) {
    const request = { question, args: { count: true, json: true } }
    await callDaemon(server.paths.netqdSocket, '/v1/show', request, 3 * TIMEOUT_MS)
  }
  const isIdle = async () => {
    const readCpu = startCpuMeter(pids)
    await delay(IDLE_MS)
    return sum(readCpu().values()) < MAX_IDLE_SHARE
  }
  await until('netqd and Redis are idle', isIdle, TIMEOUT_MS)
  report.note(
    `building the key index: ${Math.round(readTotalSeconds() - secondsBefore)} s of CPU, not counted`,
  )
}

async function measure(rig: Rig, minutes: number): Promise<void> {
  const { server, source, report } = rig
  const netqd = readPid(server, 'netqd')
  // This process generates the load, and polls in place of the notifier, which is not running.
  const pids = new Map([
    ['netqd', netqd],
    ['Redis', readPid(server, 'redis')],
    ['benchmark', process.pid],
  ])
  const measureCpu = async (label: string, durationMs: number) => {
    const [readCpu, readThreads] = [startCpuMeter(pids), startThreadMeter(netqd)]
    await delay(durationMs)
    const used = readCpu()
    report.note(`CPU ${label}: ${formatCpuUsage(used)}; threads of netqd: ${formatCpuUsage(readThreads())}`)
    return 100 * sum(used.values())
  }
  let isChurning = true
  const churn = generateChurn(rig, () => isChurning)
  try {
    const without = await measureCpu('without the checks', BASELINE_MS)
    const startedAt = performance.now()
    source.start([])
    const isReady = () => source.listResults().some(({ check }) => check === 'reachability')
    await until('every check has run', isReady, 3 * TIMEOUT_MS)
    report.add('first run of all checks', 's', (performance.now() - startedAt) / 1000)
    for (const { message } of source.listActive().slice(0, 3)) report.fail(`healthy, but: ${message}`)
    const end = performance.now() + WARM_UP_MS + minutes * 60_000
    const [total] = await Promise.all([
      measureCpu('while warming up', WARM_UP_MS).then(() => measureCpu('with the checks', minutes * 60_000)),
      ...FAULTS.map((fault, i) => repeatFault(rig, fault, i, end)),
    ])
    report.target('CPU of the checks', total - without, 25, '% of a core')
  } finally {
    isChurning = false
    await churn
  }
  report.note(`peak memory of netqd: ${Math.round(readUsage(netqd).peakResidentBytes / 2 ** 20)} MiB`)
  for (const { label } of FAULTS)
    report.target(`${label}, worst`, report.quantile(label, 1), TARGET_SECONDS, 's')
}

const sum = (values: Iterable<number>) => [...values].reduce((a, b) => a + b, 0)

/** Breaks and repairs one leaf after another. */
async function repeatFault(
  { source, writer, leaves, report }: Rig,
  fault: Fault,
  first: number,
  end: number,
) {
  const { label, check, table, key, change } = fault
  for (let i = first; performance.now() < end; i += FAULTS.length) {
    const host = leaves[i]!
    const healthy = await writer.find(host, table, key)
    const findCondition = () => source.listActive().find((one) => one.name === check && one.hostname === host)
    const time = async (name: string, row: Row | undefined, isDone: () => boolean) => {
      // A random pause keeps the faults from falling in step with the runs.
      await delay(Math.random() * 10_000)
      await writer.write(host, table, healthy, row)
      const startedAt = performance.now()
      await until(name, isDone, TIMEOUT_MS)
      report.add(name, 's', (performance.now() - startedAt) / 1000)
    }
    await time(label, change && { ...healthy, ...change }, () => findCondition() !== undefined)
    const condition = findCondition()!
    if (performance.now() > end) return
    // As the alert engine does.
    await source.findCause([condition], AbortSignal.timeout(TIMEOUT_MS))
    await time(`${label}, repaired`, healthy, () => source.isCleared(condition))
  }
}

async function generateChurn({ writer, leaves }: Rig, isRunning: () => boolean): Promise<void> {
  for (let tick = 0; isRunning(); tick++) {
    const n = tick >> 1
    const host = leaves[100 + (n % (leaves.length - 100))]!
    const [macAddress, ip] = ['02:0f:00:00:00:01', `10.200.${(n >> 8) & 255}.${n & 255}`]
    const workload: [string, Row][] = [
      ['mac', { macAddress, vlan: 100, bridge: 'bridge', egressPort: 'swp1' }],
      ['route', { vrf: 'red', prefix: `${ip}/32`, type: 'unicast', nexthops: ['vlan100'], metric: 20 }],
    ]
    for (const [table, row] of workload) await writer.write(host, table, row, tick % 2 ? undefined : row)
    if (tick % TICKS_PER_PORT_CHANGE === 0) {
      const port = await writer.find(host, 'link', { interface: 'swp16' })
      await writer.write(host, 'link', port, { ...port, mtu: Number(port.mtu) + 1 })
    }
    await delay(CHURN_TICK_MS)
  }
}

/** Changes rows and logs the changes as the store does for an agent. The seeded hosts have no agents. */
class RowWriter {
  private readonly store: Awaited<ReturnType<typeof connectToStore>>
  private readonly sequences = new Map<string, number>()

  constructor(store: RowWriter['store']) {
    this.store = store
  }

  async find(host: string, table: string, fields: Row): Promise<Row> {
    const texts = await this.store.redis.hvals(this.store.keys.state(table, host))
    const rows = texts.map((text) => JSON.parse(parseStoredRowText(text).row) as Row)
    return rows.find((row) => Object.entries(fields).every(([field, value]) => row[field] === value))!
  }

  /** Replaces the row that has the key of `old`, or deletes it. */
  async write(host: string, table: string, old: Row, row: Row | undefined): Promise<void> {
    const { redis, keys } = this.store
    const [key, json, now] = [formatRowKey(findTable(table)!, old), JSON.stringify(row), Date.now()]
    const seq = (this.sequences.get(host) ?? 1) + 1
    this.sequences.set(host, seq)
    const line = row ? batchLineEncoders.put(table, key, json) : batchLineEncoders.delete(table, key)
    const transaction = redis.multi()
    if (row) transaction.hset(keys.state(table, host), key, `${now} ${now} ${json}`)
    else transaction.hdel(keys.state(table, host), key)
    await transaction.xadd(keys.log, '*', 'h', host, 'p', seq - 1, 'q', seq, 't', now, 'd', line).exec()
  }

  close(): void {
    this.store.redis.disconnect()
  }
}
