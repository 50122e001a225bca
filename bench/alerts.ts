import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../lab/cluster/form.ts'
import { runNetqInProcess } from '../lab/cluster/run-cli.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { type CheckSource, createCheckSource } from '../src/alerting/checks/check-source.ts'
import type { Event } from '../src/contracts/events/notifications.ts'
import type { BaselineEditReply } from '../src/contracts/protocol/baseline.ts'
import { batchLineEncoders, parseStoredRowText } from '../src/contracts/protocol/batch.ts'
import { checkSpecs } from '../src/contracts/queries/check-specs.ts'
import { EDIT_BASELINE_QUERY } from '../src/contracts/queries/specs.ts'
import { createLog } from '../src/platform/log.ts'
import { callDaemon } from '../src/platform/net/rpc-client.ts'
import { readAlertingStatus } from '../src/store/read/alerts.ts'
import { applyBaselineEdit } from '../src/store/settings/baseline.ts'
import { formatRowKey, type Row } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'
import { expectHealthy, sendQuery } from './checks.ts'
import { Clos } from './clos.ts'
import { connectToStore, withCluster } from './clusters.ts'
import { formatCpuUsage, readPid, readUsage, startCpuMeter, startThreadMeter } from './process-usage.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'

const TARGETS = {
  conditionSeconds: 2,
  notificationSeconds: 5,
  firstVerdictSeconds: 15,
  checkAllMs: 1000,
  cpuPercent: 10,
  memoryMib: 540,
}
const TIMEOUT_MS = 120_000
const [CHECK_ALL_TRIALS, FAULT_ROUNDS] = [10, 2]
/** A random pause keeps the measurements from falling in step with the polls and the churn. */
const MAX_PAUSE_MS = 5000
const IDLE_MS = 3000
const MAX_IDLE_SHARE = 0.05
const BASELINE_MS = 20_000
/** The checks first spend the CPU time that they have saved, which a short measurement would overrate. */
const WARM_UP_MS = 30_000
/** In each tick, a workload's MAC address and route come or go. Now and then, a port's MTU changes. */
const CHURN_TICK_MS = 100
const TICKS_PER_PORT_CHANGE = 50

/** Changes one row, or deletes it. */
type RowEdit = readonly [hostname: string, table: string, row: Row, change: Row | undefined]

interface Fault {
  readonly label: string
  /** Recognizes its condition. */
  readonly message: RegExp
  /** Other conditions come before it. */
  readonly hasEarlySymptoms?: true
  listEdits(clos: Clos, leaf: number): readonly RowEdit[]
}

const toRouteKey = (vrf: string, prefix: string): Row => ({ vrf, prefix, type: 'unicast', metric: 20 })

const FAULTS: readonly Fault[] = [
  {
    label: 'BGP session down',
    message: /BGP session/,
    listEdits: ({ leaves }, leaf) => [
      [leaves[leaf]!.name, 'bgp', { vrf: 'default', peerName: 'swp51' }, { state: 'failed' }],
    ],
  },
  {
    label: 'MTU mismatch',
    message: /MTU/,
    listEdits: ({ leaves }, leaf) => [[leaves[leaf]!.name, 'link', { interface: 'swp52' }, { mtu: 1500 }]],
  },
  {
    label: 'missing route',
    message: /no route to 10.0.3.232/,
    listEdits: ({ leaves }, leaf) => [
      [leaves[leaf]!.name, 'route', toRouteKey('default', '10.0.3.232/32'), undefined],
    ],
  },
  {
    label: 'default route lost everywhere',
    message: /default route/,
    listEdits: ({ leaves }) =>
      leaves.map(({ name }) => [name, 'route', toRouteKey('red', '0.0.0.0/0'), undefined]),
  },
  {
    // Its agent is still Fresh. The condition that counts is the one for its traffic, which comes last.
    label: 'dead switch',
    hasEarlySymptoms: true,
    message: /not advertised, or filtered/,
    listEdits(clos, leaf) {
      const { loopback, spines } = clos.describeLeaf(leaf)
      const subnet = clos.getHostAddress(leaf).replace(/1$/, '0/24')
      const others = (hostnames: readonly string[]) =>
        hostnames.filter((name) => name !== clos.leaves[leaf]!.name)
      return [
        ...spines.flatMap(([spine, port]): RowEdit[] => [
          [spine, 'link', { interface: port }, { state: 'down' }],
          [spine, 'bgp', { vrf: 'default', peerName: port }, { state: 'failed' }],
        ]),
        ...others(clos.hostnames).map(
          (name): RowEdit => [name, 'route', toRouteKey('default', `${loopback}/32`), undefined],
        ),
        ...others(clos.leaves.map(({ name }) => name)).map(
          (name): RowEdit => [name, 'route', toRouteKey('red', subnet), undefined],
        ),
      ]
    },
  },
]

export const alerts: Bench = {
  usage: '  alerts [minutes]      the model at 1,000 nodes: CPU, check all, and time from fault to page',
  async run({ minutes = 2 }, report) {
    await withCluster(async (cluster) => {
      const server = cluster.servers[0]!
      server.extras = ['netq-history']
      await server.start()
      const clos = new Clos()
      report.note(`${await seedStore(server, clos.generateTables())} rows of 1,000 nodes`)
      const store = await connectToStore(server)
      const writer = new RowWriter(store)
      const source = createCheckSource(server.paths, createLog('notifier', 'warning'), async () => store)
      try {
        await finishStartup(server, report)
        await measure({ server, source, writer, store, clos, report }, minutes)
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
  readonly clos: Clos
  readonly store: RowWriter['store']
  readonly report: BenchReport
}

/** Has netqd build its key index now, not for minutes in the background, and waits until it is idle. */
export async function finishStartup(server: LabServer, report: BenchReport): Promise<void> {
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
    await measureFirstVerdict(rig)
    await learnBaseline(rig)
    await measureCpu('while warming up', WARM_UP_MS)
    const total = await measureCpu('with the checks', minutes * 60_000)
    report.target('CPU of the checks', total - without, TARGETS.cpuPercent, '% of a core')
    for (const { message } of source.listActive().slice(0, 3)) report.fail(`healthy, but: ${message}`)
    await measureCheckAll(rig)
    for (let round = 0; round < FAULT_ROUNDS; round++)
      for (const [i, fault] of FAULTS.entries()) await measureFault(rig, fault, 1 + round * FAULTS.length + i)
    await source.stop()
    await measureNotifications(rig)
  } finally {
    isChurning = false
    await churn
  }
  report.target(
    'peak memory of netqd',
    readUsage(netqd).peakResidentBytes / 2 ** 20,
    TARGETS.memoryMib,
    'MiB',
  )
  for (const { label } of FAULTS)
    report.target(`${label}, worst`, report.quantile(label, 1), TARGETS.conditionSeconds, 's')
}

async function measureFirstVerdict({ source, report }: Rig): Promise<void> {
  const startedAt = performance.now()
  source.start([])
  const isComplete = () => source.listResults().length > 0 && source.listPendingChecks().length === 0
  await until('every check has run', isComplete, 3 * TIMEOUT_MS)
  report.target(
    'first complete verdict',
    (performance.now() - startedAt) / 1000,
    TARGETS.firstVerdictSeconds,
    's',
  )
}

/** As `netq config ts learn baseline`, instead of a wait of two minutes. */
async function learnBaseline({ server, store, report }: Rig): Promise<void> {
  const reply = await sendQuery(server, { question: EDIT_BASELINE_QUERY, args: { learn: true } })
  const { edit, destinations } = reply as unknown as BaselineEditReply
  await applyBaselineEdit(store.redis, edit!)
  const kilobytes = Math.round(sum(edit!.rows.map(([, text]) => text.length)) / 1000)
  report.note(`baseline: ${destinations} destinations in ${edit!.rows.length} rows, ${kilobytes} kB`)
}

async function measureCheckAll({ server, report }: Rig): Promise<void> {
  for (let n = 0; n < CHECK_ALL_TRIALS; n++) {
    await delay(Math.random() * MAX_PAUSE_MS)
    const startedAt = performance.now()
    const { checks } = await sendQuery(server, { question: checkSpecs.all.name, args: { json: true } })
    report.add('check all', 'ms', performance.now() - startedAt)
    if (n === 0) expectHealthy(checks as Parameters<typeof expectHealthy>[0], report)
  }
  report.target('check all, median', report.quantile('check all', 0.5), TARGETS.checkAllMs, 'ms')
}

const sum = (values: Iterable<number>) => [...values].reduce((a, b) => a + b, 0)

/** Returns a function that breaks or repairs a leaf, and then returns the time of its last write. */
async function prepareFault({ writer, clos }: Rig, fault: Fault, leaf: number) {
  const edits = await Promise.all(
    fault.listEdits(clos, leaf).map(async ([host, table, key, change]) => {
      const healthy = await writer.find(host, table, key)
      return { host, table, healthy, broken: change && { ...healthy, ...change } }
    }),
  )
  return async (state: 'broken' | 'healthy') => {
    await delay(Math.random() * MAX_PAUSE_MS)
    const before = state === 'broken' ? 'healthy' : 'broken'
    await Promise.all(edits.map((edit) => writer.write(edit.host, edit.table, edit[before], edit[state])))
    return performance.now()
  }
}

/** Runs the notifier, and times each fault until a webhook has its alert. */
async function measureNotifications(rig: Rig): Promise<void> {
  const { server, store, report } = rig
  const received: Event[] = []
  const webhook = createServer(async (request, response) => {
    const { events } = (await json(request)) as { events: Event[] }
    received.push(...events.filter(({ type }) => type === 'Alert'))
    response.end()
  })
  await once(webhook.listen(0, '127.0.0.1').unref(), 'listening')
  const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`
  await server.services.start('netq-notifier')
  const command = `config ts add notifier webhook hook url ${url} secret the-secret-of-this-benchmark`
  await expectSuccess(runNetqInProcess(command.split(' '), { ...process.env, NETQ_ROOT: server.paths.root }))
  const isEvaluating = async () => {
    const status = await readAlertingStatus(store)
    return status !== undefined && status.checks.length > 0 && !status.pendingChecks
  }
  await until('the notifier evaluates alerts', isEvaluating, TIMEOUT_MS)
  for (const [i, fault] of Array.from({ length: FAULT_ROUNDS }, () => FAULTS)
    .flat()
    .entries()) {
    const setState = await prepareFault(rig, fault, 1 + i)
    const startedAt = await setState('broken')
    await until(`${fault.label} is notified`, () => received.length > 0, TIMEOUT_MS)
    const seconds = (performance.now() - startedAt) / 1000
    report.add('notification', 's', seconds)
    await setState('healthy')
    await until(`${fault.label} is resolved`, () => received.some(({ recovers }) => recovers), TIMEOUT_MS)
    const pages = received.splice(0).filter(({ recovers }) => !recovers)
    for (const { severity, alert } of pages)
      report.note(`${seconds.toFixed(1)} s: ${severity} ${alert!.summary}`)
    if (pages.length !== 1) report.fail(`${fault.label} has paged ${pages.length} times`)
  }
  webhook.close()
  report.target(
    'notification, median',
    report.quantile('notification', 0.5),
    TARGETS.notificationSeconds,
    's',
  )
}

/** Times a fault, and its repair, until the conditions show it. */
async function measureFault(rig: Rig, fault: Fault, leaf: number): Promise<void> {
  const { source, report } = rig
  const setState = await prepareFault(rig, fault, leaf)
  const findCondition = () => source.listActive().find(({ message }) => fault.message.test(message))
  const time = async (name: string, state: 'broken' | 'healthy', isDone: () => boolean) => {
    const startedAt = await setState(state)
    if (state === 'broken' && fault.hasEarlySymptoms) {
      await until(name, () => source.listActive().length > 0, TIMEOUT_MS)
      report.add(`${name}, first condition`, 's', (performance.now() - startedAt) / 1000)
    }
    await until(name, isDone, TIMEOUT_MS)
    report.add(name, 's', (performance.now() - startedAt) / 1000)
  }
  await time(fault.label, 'broken', () => findCondition() !== undefined)
  // As the alert engine does.
  await source.findCause([findCondition()!], AbortSignal.timeout(TIMEOUT_MS))
  await time(`${fault.label}, repaired`, 'healthy', () => source.listActive().length === 0)
}

async function generateChurn({ writer, clos }: Rig, isRunning: () => boolean): Promise<void> {
  const leaves = clos.leaves.map(({ name }) => name)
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
export class RowWriter {
  readonly store: Awaited<ReturnType<typeof connectToStore>>
  private readonly sequences = new Map<string, number>()

  constructor(store: RowWriter['store']) {
    this.store = store
  }

  /** @param fields the key fields */
  async find(host: string, table: string, fields: Row): Promise<Row> {
    const { redis, keys } = this.store
    const text = await redis.hget(keys.state(table, host), formatRowKey(findTable(table)!, fields))
    return JSON.parse(parseStoredRowText(text!).row) as Row
  }

  /** Adds, replaces or deletes a row. */
  async write(host: string, table: string, old: Row | undefined, row: Row | undefined): Promise<void> {
    const { redis, keys } = this.store
    const [key, json, now] = [formatRowKey(findTable(table)!, (old ?? row)!), JSON.stringify(row), Date.now()]
    const seq = (this.sequences.get(host) ?? 1) + 1
    this.sequences.set(host, seq)
    const line = row ? batchLineEncoders.put(table, key, json) : batchLineEncoders.delete(table, key)
    const transaction = redis.multi()
    if (row) transaction.hset(keys.state(table, host), key, `${now} ${now} ${json}`)
    else transaction.hdel(keys.state(table, host), key)
    await transaction
      .xadd(
        keys.log,
        '*',
        'h',
        host,
        'p',
        seq - 1,
        'q',
        seq,
        't',
        now,
        'd',
        line,
        'o',
        JSON.stringify(old) ?? '',
      )
      .exec()
  }

  close(): void {
    this.store.redis.disconnect()
  }
}
