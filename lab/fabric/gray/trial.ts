import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../../src/base/platform/log.ts'
import { MAX_BOUNCE_PAUSE_MS } from '../../../src/protocol/alerts/resolution-wait.ts'
import { until } from '../../util/until.ts'
import { withRouterMacRepair } from '../router-mac-repair.ts'
import type { Pager } from './pager.ts'
import { type FaultRecord, formatCable, type Score, scorePages } from './score.ts'
import type { GrayTestbed } from './testbed.ts'
import type { CableFault, FaultEffect } from './wire.ts'

export interface Trial extends FaultRecord {
  readonly fault: CableFault
  readonly effect: FaultEffect
  /** In the order of the pagers. */
  readonly scores: readonly Score[]
  /** The time from the repair until all alerts had resolved. */
  readonly recoveryMs: number
  /** What did not recover by itself. */
  readonly errors: readonly string[]
  /** netq's view just before the repair. */
  readonly evidence: string
}

type HeldFault = Omit<Trial, 'scores' | 'recoveryMs' | 'errors'>

const POLL_INTERVAL_MS = 200
/** BGP's hold time and the wait of an alert. The end of the session must not page again. */
const MIN_ONE_WAY_MS = 40_000
const PENDING_TIMEOUT_MS = 30_000
const BUSY_TIMEOUT_MS = 60_000
const PROBE_REPORT_MS = 10_000
const PROBE_RECOVERY_TIMEOUT_MS = 150_000
/** New connections carry their full load after this time. */
const RECONNECTION_MS = 1000
const EVIDENCE_COMMANDS = ['show alerts', 'check reachability']

/** Injects cable faults one at a time, and scores the pages of each pager. */
export class TrialRunner {
  private readonly testbed: GrayTestbed
  private readonly pagers: readonly Pager[]
  /** The pages before these indexes are scored. A straggler counts against the next fault. */
  private readonly scoredCounts: Map<Pager, number>
  /** When each cable last stopped flapping. */
  private readonly flappedAt = new Map<number, number>()

  constructor(testbed: GrayTestbed, pagers: readonly Pager[]) {
    this.testbed = testbed
    this.pagers = pagers
    this.scoredCounts = new Map(pagers.map((pager) => [pager, pager.listPages().length]))
  }

  /** Rejects if the cable does not carry the load. */
  async run(fault: CableFault): Promise<Trial> {
    const { fabric } = this.testbed
    if (fault.kind === 'flap') await this.waitUntilStable(fault.cable)
    await this.waitUntilBusy(fault.cable)
    const runFault = async (): Promise<Trial> => {
      const held = await this.holdFault(fault)
      if (fault.kind === 'flap') this.flappedAt.set(fault.cable, held.repairedAt)
      const errors = await this.recover(fault)
      const scores = this.pagers.map((pager) => {
        const pages = pager.listPages()
        const unscored = pages.slice(this.scoredCounts.get(pager))
        this.scoredCounts.set(pager, pages.length)
        return scorePages(fabric.topology, held, unscored)
      })
      return { ...held, scores, errors, recoveryMs: performance.now() - held.repairedAt }
    }
    return changesRoutes(fault) ? withRouterMacRepair(fabric, runFault) : runFault()
  }

  /** The lab has accepted a cable's flapping, and new flaps soon afterward would be a part of that. */
  private waitUntilStable(cable: number): Promise<void> {
    const stableAt = (this.flappedAt.get(cable) ?? -Infinity) + MAX_BOUNCE_PAUSE_MS + PENDING_TIMEOUT_MS
    return delay(Math.max(0, stableAt - performance.now()))
  }

  private waitUntilBusy(cable: number): Promise<void> {
    const { load, fabric } = this.testbed
    const isBusy = async () => {
      if ((await load.measureBusyCables()).includes(cable)) return true
      await load.reconnect()
      await delay(RECONNECTION_MS)
      return false
    }
    return until(`${formatCable(fabric.topology, cable)} carries the load`, isBusy, BUSY_TIMEOUT_MS)
  }

  private async holdFault(fault: CableFault): Promise<HeldFault> {
    const { wire, options, alerts } = this.testbed
    const startedAt = performance.now()
    const repair = await wire.inject(fault)
    const getEndTime = (pager: Pager): number => {
      const first = pager.listPages().find(({ receivedAt }) => receivedAt >= startedAt)
      return first ? first.receivedAt + options.holdMs : startedAt + pager.deadlineMs
    }
    const earliestEnd = startedAt + (fault.kind === 'one-way' ? MIN_ONE_WAY_MS : 0)
    while (performance.now() < Math.max(earliestEnd, ...this.pagers.map(getEndTime)))
      await delay(POLL_INTERVAL_MS)
    // A pending alert may become a second page. One that stays pending is none.
    await alerts.waitUntilNonePending(PENDING_TIMEOUT_MS).catch(() => undefined)
    const evidence = await this.readEvidence()
    const repairedAt = performance.now()
    return { fault, cable: fault.cable, startedAt, repairedAt, evidence, effect: await repair() }
  }

  private async readEvidence(): Promise<string> {
    const outputs = EVIDENCE_COMMANDS.map(async (command) => {
      const { out, err } = await this.testbed.netq(...command.split(' '))
      return `$ netq ${command}\n${out}${err}`
    })
    return (await Promise.all(outputs)).join('').trimEnd()
  }

  /** Returns what failed to recover. */
  private async recover(fault: CableFault): Promise<string[]> {
    const { fabric, load } = this.testbed
    const errors: string[] = []
    const note = (error: unknown) => void errors.push(errorMessage(error))
    if (changesRoutes(fault)) await fabric.waitForConvergence().catch(note)
    // A stalled connection would back off for up to two minutes.
    if (fault.kind !== 'loss') await load.reconnect()
    if (fault.kind === 'flap') await this.waitForProbes().catch(note)
    await Promise.all(this.pagers.map((pager) => pager.waitUntilResolved().catch(note)))
    return errors
  }

  /** Probes report the loss of the last flaps late. It must not outlive their alert, which is accepted. */
  private async waitForProbes(): Promise<void> {
    await delay(PROBE_REPORT_MS)
    const passes = async () => (await this.testbed.netq('check', 'reachability')).status === 0
    await until('the probes are answered again', passes, PROBE_RECOVERY_TIMEOUT_MS)
  }
}

const changesRoutes = ({ kind }: CableFault): boolean => kind === 'one-way' || kind === 'flap'
