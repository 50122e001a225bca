import { describeError, errorMessage, type Logger } from '../../base/platform/log.ts'
import type { UnseenSubjects } from '../../protocol/agent/missing-tools.ts'
import {
  type AssignedPair,
  assignmentSchema,
  PROBES_OFF,
  splitAssignment,
  toPairKey,
} from '../../protocol/agent/probe-assignment.ts'
import type { CollectionFailure } from '../../protocol/read-model.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'
import type { Row } from '../../tables/core/table.ts'
import { flowProbeTable, probeTable } from '../../tables/l3/probe.ts'
import type { ProbeAssignmentListener, RowSink, RowSource } from '../pipeline-interfaces.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { FlowProber } from './flow-prober.ts'
import { describeJob, type FpingJob, FpingProcess, findFpingProblem, PROBE_PERIOD_MS } from './fping.ts'
import { type Gateway, LocalNetwork, MAX_GATEWAYS } from './local-network.ts'
import { PairMonitor } from './pair-monitor.ts'
import { type MonitoredPair, planLossRound, planSizeRound } from './round-planner.ts'
import { RoundRunner } from './round-runner.ts'
import { readProberState, writeProberState } from './state-file.ts'

/** Times are counted in ticks of one probe period, which do not pass while the agent is paused. */
const MIN_PROCESS_TICKS = 2
const MAX_SILENT_TICKS = 6
const FORMER_GATEWAY_TICKS = 8

interface ProberOptions {
  readonly sink: RowSink
  readonly stateFile: string
  readonly log: Logger
  /** Creates the source of all other tables. */
  createCollector(sink: RowSink): RowSource
}

type Pair = Pick<Gateway, 'vrf' | 'source' | 'target'> & Partial<AssignedPair>

interface RunningJob {
  readonly description: string
  readonly process: FpingProcess
  readonly startedTick: number
  /** How the last two processes ended, if they failed. Only a second failure is a problem. */
  readonly failures: readonly string[]
}

/**
 * Adds the `probe` table to a collector's. While probes are on, it runs one fping per source address, whether
 * or not a server can be reached. While they are off, it runs nothing and the table is empty.
 */
export class Prober implements RowSource, ProbeAssignmentListener {
  assignmentVersion = PROBES_OFF
  private readonly options: ProberOptions
  private readonly log: ThrottledLog
  private readonly collector: RowSource
  private readonly network = new LocalNetwork()
  private readonly abortController = new AbortController()
  private readonly flows = new FlowProber(this.abortController.signal, () => this.publish())
  private assigned: readonly AssignedPair[] = []
  /** `tick` is when a route last used the gateway. */
  private gateways: readonly { readonly gateway: Gateway; readonly tick: number }[] = []
  /** The pairs whose source address the node has now. */
  private active: readonly Pair[] = []
  private monitors = new Map<string, PairMonitor>()
  /** They send the extra and the large requests. */
  private readonly runners: readonly RoundRunner[]
  /** By VRF and source address. */
  private readonly jobs = new Map<string, RunningJob>()
  private isFpingUsable = false
  private failure: CollectionFailure | undefined
  private published: string | undefined
  private saved: string | undefined
  private tick = 0
  private timer: NodeJS.Timeout | undefined
  private running: Promise<void> = Promise.resolve()

  constructor(options: ProberOptions) {
    this.options = options
    this.log = new ThrottledLog(options.log)
    this.collector = options.createCollector(this.network.tap(options.sink))
    const findLocalMtu = ({ vrf, source }: MonitoredPair) => this.network.findMtu(vrf, source)
    const onError = (error: unknown) => this.log.warn(`cannot send extra probes: ${describeError(error)}`)
    this.runners = [
      (now: number) => planLossRound(this.listMonitoredPairs(), now, this.flows.saved.length),
      (now: number) => planSizeRound(this.listMonitoredPairs(), findLocalMtu, now),
    ].map((plan) => new RoundRunner(plan, this.abortController.signal, onError))
  }

  get probes(): ProbeAssignmentListener {
    return this
  }

  get isOn(): boolean {
    return this.assignmentVersion !== PROBES_OFF
  }

  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    const tables = [probeTable, ...(this.flows.saved.length > 0 ? [flowProbeTable] : [])]
    const { failure } = this
    return {
      ...this.collector.unreadable,
      ...(failure && Object.fromEntries(tables.map(({ name }) => [name, failure]))),
    }
  }

  get unseen(): UnseenSubjects {
    return this.collector.unseen ?? {}
  }

  get leftOut(): Readonly<Record<string, number>> {
    return this.collector.leftOut ?? {}
  }

  start(): void {
    this.collector.start()
    this.restore()
    this.schedule(0)
  }

  readAll(): void {
    this.collector.readAll()
    this.published = undefined
    if (!this.isOn) this.publish()
  }

  async stop(): Promise<void> {
    this.abortController.abort()
    clearTimeout(this.timer)
    await Promise.all([
      this.collector.stop(),
      this.running,
      ...[this.flows, ...this.runners].map(({ finished }) => finished),
    ])
    await Promise.all([...this.jobs.values()].map(({ process }) => process.stop()))
  }

  onAssignment(text: string): void {
    const { version, json } = splitAssignment(text)
    if (version === this.assignmentVersion) return
    const wasOn = this.isOn
    try {
      const { pairs, flows } = parseJsonWithSchema(
        assignmentSchema,
        version === PROBES_OFF ? '[]' : json,
        'invalid assignment',
      )
      this.assigned = pairs
      this.flows.assign(flows)
    } catch (error) {
      this.log.warn(`ignoring the probe targets from the master: ${errorMessage(error)}`)
      return
    }
    this.assignmentVersion = version
    if (wasOn === this.isOn) return
    this.options.log.info(`probes are ${this.isOn ? 'on' : 'off'}`)
    this.schedule(0)
  }

  private restore(): void {
    try {
      const state = readProberState(this.options.stateFile)
      if (!state) return
      this.assignmentVersion = state.version
      this.assigned = state.assigned
      this.flows.assign(state.flows ?? [])
      this.gateways = state.gateways.map((gateway) => ({ gateway, tick: 0 }))
      this.monitors = new Map(Object.entries(state.results).map(([key, one]) => [key, new PairMonitor(one)]))
      this.saved = JSON.stringify(state)
    } catch (error) {
      this.log.warn(`starting without the previous probe results: ${errorMessage(error)}`)
    }
  }

  private schedule(delayMs: number): void {
    if (this.abortController.signal.aborted) return
    clearTimeout(this.timer)
    this.timer = setTimeout(() => {
      this.running = this.running
        .then(() => this.runTick())
        .catch((error: unknown) => this.setProblem(describeError(error)))
        .then(() => (this.isOn || this.jobs.size > 0 ? this.schedule(PROBE_PERIOD_MS) : undefined))
    }, delayMs)
  }

  private async runTick(): Promise<void> {
    const { signal } = this.abortController
    this.tick++
    if (this.isOn && !this.isFpingUsable) {
      const problem = await findFpingProblem(signal)
      if (problem !== undefined) return signal.aborted ? undefined : this.setProblem(problem)
      this.isFpingUsable = true
    }
    if (signal.aborted) return
    if (this.isOn && !this.network.isKnown)
      return this.setProblem('the addresses have not been collected yet')
    this.updatePairs()
    const problem = this.updateJobs()
    this.publish()
    this.setProblem(problem)
    this.flows.send(({ vrf, source }) => this.network.hasAddress(vrf, source))
    for (const runner of this.runners) runner.wake()
  }

  private listMonitoredPairs(): MonitoredPair[] {
    return this.active.map((pair) => ({ ...pair, monitor: this.monitors.get(toPairKey(pair))! }))
  }

  private updatePairs(): void {
    this.gateways = this.isOn ? this.selectGateways() : []
    const all = [...this.gateways.map(({ gateway }) => gateway), ...this.assigned]
    const pairs = new Map<string, Pair>(all.map((pair) => [toPairKey(pair), pair]))
    this.monitors = new Map(
      [...pairs.keys()].map((key) => [key, this.monitors.get(key) ?? new PairMonitor()]),
    )
    this.active = [...pairs.values()].filter(({ vrf, source }) => this.network.hasAddress(vrf, source))
  }

  /** A gateway whose route vanishes without a replacement stays until it is seen to answer regardless. */
  private selectGateways(): Prober['gateways'] {
    const current = this.network.gateways
    const former = this.gateways.filter(({ gateway, tick }) => {
      const { vrf, source, target, prefix } = gateway
      const isReplaced = current.some(
        (one) => one.vrf === vrf && (one.prefix === prefix || one.target === target),
      )
      const tracker = this.monitors.get(toPairKey(gateway))?.tracker
      if (isReplaced || !tracker || tracker.result.state === 'unknown') return false
      if (this.tick - tick < FORMER_GATEWAY_TICKS) return true
      return !tracker.isAnswering && this.network.hasAddress(vrf, source)
    })
    return [...former, ...current.map((gateway) => ({ gateway, tick: this.tick }))].slice(0, MAX_GATEWAYS)
  }

  /** Starts and stops processes to match the active pairs. Returns the reason if one cannot run. */
  private updateJobs(): string | undefined {
    const groups = Map.groupBy(this.active, ({ vrf, source }) => `${vrf} ${source}`)
    for (const [key, { process }] of this.jobs)
      if (!groups.has(key) && this.jobs.delete(key)) void process.stop()
    const problems = [...groups].map(([key, pairs]) => {
      const { vrf, source } = pairs[0]!
      return this.updateJob(key, { vrf, source, targets: pairs.map(({ target }) => target).sort() })
    })
    return problems.find((problem) => problem !== undefined)
  }

  private updateJob(key: string, job: FpingJob): string | undefined {
    const description = describeJob(job)
    const running = this.jobs.get(key)
    let failures = running && !running.process.hasReported ? running.failures : []
    if (running) {
      const { process, startedTick } = running
      const isHung = ++process.silentTicks > MAX_SILENT_TICKS
      const failure = process.failure ?? (isHung ? 'fping has stopped reporting' : undefined)
      // A process that is replaced too soon never gets to its last targets.
      const isOutdated = running.description !== description && this.tick - startedTick >= MIN_PROCESS_TICKS
      if (failure === undefined && !isOutdated) return failures[1]
      void process.stop()
      if (process.isSourceUnusable)
        for (const target of job.targets) this.recordResult(job, target, undefined)
      else if (failure !== undefined) failures = [...failures.slice(-1), failure]
    }
    const process = new FpingProcess(job, (target, rttMs) => this.recordResult(job, target, rttMs))
    this.jobs.set(key, { description, process, startedTick: this.tick, failures })
    return failures[1]
  }

  private recordResult({ vrf, source }: FpingJob, target: string, rttMs: number | undefined): void {
    const monitor = this.monitors.get(toPairKey({ vrf, source, target }))
    if (!monitor) return
    const { tracker } = monitor
    const wasDown = tracker.result.state === 'down'
    monitor.record(rttMs, performance.now())
    // Other changes can wait for the next tick.
    if (wasDown !== (tracker.result.state === 'down')) this.publish()
  }

  private publish(): void {
    if (this.abortController.signal.aborted) return
    const rows = this.active.map((pair): Row => {
      const { vrf, source, target, targetHostname = null, kind = 'gateway' } = pair
      return { vrf, source, target, targetHostname, kind, ...this.monitors.get(toPairKey(pair))!.fields }
    })
    const text = JSON.stringify([rows, this.flows.rows])
    if (text !== this.published) {
      this.options.sink.onRows(flowProbeTable, this.flows.rows)
      this.options.sink.onRows(probeTable, rows)
    }
    this.published = text
    if (this.isOn || this.saved !== undefined) this.save()
  }

  private save(): void {
    const state = {
      version: this.assignmentVersion,
      assigned: this.assigned,
      gateways: this.gateways.map(({ gateway }) => gateway),
      results: Object.fromEntries([...this.monitors].map(([key, { saved }]) => [key, saved])),
      ...(this.flows.saved.length > 0 && { flows: this.flows.saved }),
    }
    const text = JSON.stringify(state)
    if (text === this.saved) return
    try {
      writeProberState(this.options.stateFile, state)
      this.saved = text
    } catch (error) {
      this.log.warn(`cannot save the probe results: ${errorMessage(error)}`)
    }
  }

  private setProblem(why: string | undefined): void {
    if (why === this.failure?.why) return
    this.failure = why === undefined ? undefined : { since: this.failure?.since ?? Date.now(), why }
    if (why !== undefined && this.network.isKnown) this.log.warn(`cannot probe: ${why}`)
    this.options.sink.onHealthChange()
  }
}
