import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../lab/cluster/form.ts'
import {
  formatCpuUsage,
  readPid,
  readUsage,
  startCpuMeter,
  startThreadMeter,
} from '../lab/cluster/process-usage.ts'
import { runNetqInProcess } from '../lab/cluster/run-cli.ts'
import { until } from '../lab/util/until.ts'
import { checkSpecs } from '../src/protocol/query/check-specs.ts'
import { readAlertingStatus } from '../src/store/read/alerts.ts'
import type { Row } from '../src/tables/core/table.ts'
import { startAlertWebhook } from './alert-webhook.ts'
import { expectHealthy, sendQuery } from './checks.ts'
import { Clos } from './clos.ts'
import { FAULTS, type Fault, readFaultChanges } from './clos-faults.ts'
import type { Bench, BenchOptions } from './report.ts'
import {
  applyChanges,
  learnBaseline,
  pauseRandomly,
  type SeededServer,
  startChecks,
  sum,
  timeUntil,
  withSeededServer,
} from './seeded-server.ts'

const TARGETS = {
  conditionSeconds: 1,
  notificationSeconds: 5,
  firstVerdictSeconds: 10,
  checkAllMs: 1000,
  cpuPercent: 10,
  memoryMib: 500,
}
const TIMEOUT_MS = 120_000
const CHECK_ALL_TRIALS = 10
const BASELINE_MS = 20_000
/** The checks first spend the CPU time that they have saved, which a short measurement would overrate. */
const WARM_UP_MS = 30_000
/** In each tick, a workload's MAC address and route come or go. Now and then, a port's MTU changes. */
const CHURN_TICK_MS = 100
const TICKS_PER_PORT_CHANGE = 50

const PARTS = ['cpu', 'check-all', 'faults', 'notifications']

export const alerts: Bench = {
  usage: `  alerts [part...] [trials] [--minutes N]   the checks at 1,000 nodes under churn: first verdict, peak memory, and
      cpu, check-all                  the CPU of the checks; the latency of check all
      faults, dead-switch             the time until five faults, or only the last of them, are conditions
      notifications                   the time until they page`,
  comparison: 'repeated',
  async run(options, report) {
    const unknown = options.parts.find((part) => ![...PARTS, 'dead-switch'].includes(part))
    if (unknown) throw new Error(`unknown part ${unknown}: ${PARTS.join(', ')}, dead-switch`)
    const clos = new Clos()
    await withSeededServer(clos.generateTables(), options, report, (seeded) =>
      measure({ ...seeded, clos }, options),
    )
  },
}

interface Rig extends SeededServer {
  readonly clos: Clos
}

async function measure(rig: Rig, { parts, minutes = 2, trials = 2 }: BenchOptions): Promise<void> {
  const { server, source, report } = rig
  const isSelected = (part: string) => (parts.length > 0 ? parts : PARTS).includes(part)
  const netqd = readPid(server, 'netqd')
  // This process generates the load, and polls in place of the notifier, which is not running.
  const pids = new Map([
    ['netqd', netqd],
    ['Redis', readPid(server, 'redis')],
    ['benchmark', process.pid],
  ])
  const measureCpu = async (label: string, durationMs: number) => {
    if (!isSelected('cpu')) return 0
    const readCpu = startCpuMeter(pids)
    const readThreads = startThreadMeter(netqd)
    await delay(durationMs)
    const used = readCpu()
    report.note(`CPU ${label}: ${formatCpuUsage(used)}; threads of netqd: ${formatCpuUsage(readThreads())}`)
    return 100 * sum(used.values())
  }
  const faults = isSelected('faults') ? FAULTS : isSelected('dead-switch') ? FAULTS.slice(-1) : []
  let isChurning = true
  const churn = generateChurn(rig, () => isChurning)
  try {
    const without = await measureCpu('without the checks', BASELINE_MS)
    report.target('first complete verdict', await startChecks(rig), TARGETS.firstVerdictSeconds, 's')
    await learnBaseline(rig)
    await measureCpu('while warming up', WARM_UP_MS)
    const total = await measureCpu('with the checks', minutes * 60_000)
    if (isSelected('cpu'))
      report.target('CPU of the checks', total - without, TARGETS.cpuPercent, '% of a core')
    for (const { message } of source.listActive().slice(0, 3)) report.fail(`healthy, but: ${message}`)
    if (isSelected('check-all')) await measureCheckAll(rig)
    for (let round = 0; round < trials; round++)
      for (const [i, fault] of faults.entries()) await measureFault(rig, fault, 1 + round * faults.length + i)
    await source.stop()
    if (isSelected('notifications')) await measureNotifications(rig, trials)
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
  for (const { label } of faults)
    report.target(`${label}, worst`, report.quantile(label, 1), TARGETS.conditionSeconds, 's')
}

async function measureCheckAll({ server, report }: Rig): Promise<void> {
  for (let n = 0; n < CHECK_ALL_TRIALS; n++) {
    await pauseRandomly()
    const startedAt = performance.now()
    const { checks } = await sendQuery(server, { question: checkSpecs.all.name, args: { json: true } })
    report.add('check all', 'ms', performance.now() - startedAt)
    if (n === 0) expectHealthy(checks as Parameters<typeof expectHealthy>[0], report)
  }
  report.target('check all, median', report.quantile('check all', 0.5), TARGETS.checkAllMs, 'ms')
}

/** Returns a function that breaks or repairs a leaf, and then returns the time of its last write. */
async function prepareFault({ writer, clos }: Rig, fault: Fault, leaf: number) {
  const changes = await readFaultChanges(writer, fault.listEdits(clos, leaf))
  return (state: 'broken' | 'healthy') => applyChanges(writer, changes, state)
}

/** Runs the notifier, and times each fault until a webhook has its alert. */
async function measureNotifications(rig: Rig, rounds: number): Promise<void> {
  const { server, writer, report } = rig
  const { received, command, close } = await startAlertWebhook()
  await server.services.start('netq-notifier')
  await expectSuccess(runNetqInProcess(command, { ...process.env, NETQ_ROOT: server.paths.root }))
  const isEvaluating = async () => {
    const status = await readAlertingStatus(writer.store)
    return status !== undefined && status.checks.length > 0 && !status.pendingChecks
  }
  await until('the notifier evaluates alerts', isEvaluating, TIMEOUT_MS)
  for (const [i, fault] of Array.from({ length: rounds }, () => FAULTS)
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
  close()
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
      const hasAny = () => source.listActive().length > 0
      report.add(`${name}, first condition`, 's', await timeUntil(name, hasAny, startedAt, TIMEOUT_MS))
    }
    report.add(name, 's', await timeUntil(name, isDone, startedAt, TIMEOUT_MS))
  }
  await time(fault.label, 'broken', () => findCondition() !== undefined)
  // As the alert engine does.
  await source.findCause([findCondition()!])
  await time(`${fault.label}, repaired`, 'healthy', () => source.listActive().length === 0)
}

async function generateChurn({ writer, clos }: Rig, isRunning: () => boolean): Promise<void> {
  const leaves = clos.leaves.map(({ name }) => name)
  for (let tick = 0; isRunning(); tick++) {
    const n = tick >> 1
    const host = leaves[100 + (n % (leaves.length - 100))]!
    const macAddress = '02:0f:00:00:00:01'
    const ip = `10.200.${(n >> 8) & 255}.${n & 255}`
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
