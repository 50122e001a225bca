import { setTimeout as delay } from 'node:timers/promises'
import { BackgroundLoop, untilAborted } from '../../../src/base/platform/daemon/background-loop.ts'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { AGENTS_ADDRESS } from '../../cluster/netns.ts'
import type { LabServer } from '../../cluster/server.ts'
import { monotonicMs } from '../../verify/agent-journal.ts'
import type { Testbed } from '../testbed/testbed.ts'
import type { RoundChecker } from './checker.ts'
import { isReached } from './is-reached.ts'
import { formatImpairment, type Impairment, isNamedByClusterCheck, isNamedByStatus } from './naming.ts'
import { PagingChecker } from './paging.ts'
import { SettingsChecker } from './settings.ts'
import { formatView, StatusLog, type StatusView } from './status-log.ts'
import { type CheckTally, PROMISE_MS } from './tally.ts'
import { findTimeError, type TimedChange } from './true-time.ts'

const POLL_INTERVAL_MS = 1000
const SETTING_INTERVAL_MS = 2000
/** Time allowed to catch a report that is due. */
const REPORT_TIMEOUT_MS = 10_000
/** Healing a clock or a pause starts Sentinel's TILT mode, which lasts 30 s. */
const RECOVERY_TIMEOUT_MS = 2 * PROMISE_MS
/** Longer than a healed clock takes to show in the status. */
const STEADY_MS = 3000

/** Watches the cluster through the CLI and the pager, and checks that they tell the truth. */
export class OperatorWatch {
  /** The number of active faults that block the agents. */
  agentBlocks = 0
  private readonly testbed: Testbed
  private readonly checker: RoundChecker
  private readonly tally: CheckTally
  private readonly statuses = new StatusLog()
  private readonly paging: PagingChecker
  private readonly settings: SettingsChecker
  private loops: readonly BackgroundLoop[] = []

  constructor(testbed: Testbed, checker: RoundChecker, tally: CheckTally) {
    this.testbed = testbed
    this.checker = checker
    this.tally = tally
    this.paging = new PagingChecker(tally, testbed.receivers!.pager.events)
    this.settings = new SettingsChecker((address, ...words) => testbed.runNetq(address, ...words))
  }

  /** Starts to poll and to change settings. The agents must be making changes until `stop`. */
  start(): void {
    const { testbed } = this
    const repeat = (name: string, intervalMs: number, step: () => Promise<void>) =>
      new BackgroundLoop(name, createLog('lab'), async (signal) => {
        await untilAborted(step(), signal)
        return intervalMs
      })
    let turn = 0
    this.loops = [
      ...testbed.servers.map((server) => repeat('status', POLL_INTERVAL_MS, () => this.pollStatus(server))),
      repeat('outages', POLL_INTERVAL_MS, () => this.pollOutage()),
      repeat('settings', SETTING_INTERVAL_MS, () => this.settings.change(testbed.members[turn++ % 3]!)),
    ]
  }

  async stop(): Promise<void> {
    await Promise.all(this.loops.map((loop) => loop.stop()))
  }

  /**
   * Waits until some server has said `in order` for 30 s after `since`. An operator asks only one.
   * @param patienceMs how long after `since` that period may begin
   * @returns that server's name, or undefined
   */
  async waitForLastingOrder(since: number, patienceMs: number): Promise<string | undefined> {
    for (;;) {
      const measure = ({ address }: LabServer) => this.statuses.measureInOrderMs(address, since)
      const [best] = this.testbed.memberServers.sort((a, b) => measure(b) - measure(a))
      if (measure(best!) >= PROMISE_MS) return best!.name
      if (monotonicMs() - measure(best!) > since + patienceMs) return undefined
      await delay(POLL_INTERVAL_MS / 4)
    }
  }

  /** Waits until writes work, or until the paging check has had its chance. */
  async waitForPagingCheck(): Promise<void> {
    const since = monotonicMs()
    const isOver = () => {
      const lastAckTime = this.checker.findLastAckTime()
      return lastAckTime > since || this.paging.hasJudged(lastAckTime) || this.agentBlocks > 0
    }
    await isReached(isOver, PROMISE_MS + REPORT_TIMEOUT_MS)
  }

  /** Requires that each impairment, which has lasted 30 s, is named. */
  async checkNaming(kind: string, findImpairments: () => Promise<readonly Impairment[]>): Promise<void> {
    const since = monotonicMs()
    let unnamed = await findImpairments()
    if (unnamed.length === 0) return
    let evidence: string[] = []
    const isNamed = async (impairment: Impairment) => {
      const views = this.statuses.listViews(this.testbed.members, since)
      evidence = views.map(formatView)
      if (impairment.peer !== AGENTS_ADDRESS) return isNamedByStatus(impairment, views)
      const ask = (address: string) => this.testbed.runNetq(address, 'check', 'cluster', 'json')
      const outputs = (await Promise.all(this.testbed.members.map(ask))).map(({ out }) => out || '{}')
      evidence = outputs.map((out) => JSON.stringify(JSON.parse(out).failedNodes))
      return outputs.some((out) => isNamedByClusterCheck(impairment, out))
    }
    await isReached(async () => {
      const impairments = await findImpairments()
      const named = await Promise.all(impairments.map(isNamed))
      unnamed = impairments.filter((_, i) => !named[i])
      return unnamed.length === 0
    }, REPORT_TIMEOUT_MS)
    const violation = `nothing names ${unnamed.map(formatImpairment).join(' or ')} after 30 s of "${kind}": ${evidence.join(' | ')}`
    this.tally.record('naming', unnamed.length === 0 ? undefined : violation)
  }

  /** Requires that all servers say `in order`. @returns true if they do */
  async checkRecovery(healedTime: number): Promise<boolean> {
    const isInOrder = await isReached(
      () => this.testbed.members.every((ip) => this.statuses.measureInOrderMs(ip, healedTime) >= STEADY_MS),
      healedTime + RECOVERY_TIMEOUT_MS + STEADY_MS - monotonicMs(),
    )
    const views = this.statuses.listViews(this.testbed.members, healedTime).map(formatView)
    const violation = `not in order ${RECOVERY_TIMEOUT_MS / 1000} s after healing: ${views.join(' | ')}`
    this.tally.record('recovery', isInOrder ? undefined : violation)
    return isInOrder
  }

  /** Requires that every server finds an agent's last change at its time. */
  async checkTrueTime(change: TimedChange): Promise<void> {
    let violation: string | undefined = 'the servers do not answer'
    await isReached(async () => {
      for (const { name, address } of this.testbed.memberServers) {
        const error = await findTimeError(change, (...words) => this.testbed.runNetq(address, ...words))
        violation = error && `on ${name}, ${error}`
        if (violation) return false
      }
      return true
    }, PROMISE_MS)
    this.tally.record('true time', violation)
  }

  async checkSettings(): Promise<void> {
    if (!this.settings.hasSavedChanges) return
    let violation: string | undefined = 'the servers do not answer'
    await isReached(async () => {
      violation = await this.settings.findLoss(this.testbed.members)
      return violation === undefined
    }, REPORT_TIMEOUT_MS)
    this.tally.record('settings', violation)
  }

  /** Returns the changes of the status and what the receivers got since a time, in order. */
  listEvents(since: number): { readonly time: number; readonly text: string }[] {
    const received = this.testbed.receivers!.all.flatMap(({ name, events, refusedRequests }) => [
      ...events.map(({ processedTime, id, message }) => ({
        time: processedTime,
        text: `${name} got ${id}: ${message}`,
      })),
      ...refusedRequests.map((request) => ({
        time: request.time,
        text: `${name} refused ${request.events.map(({ id }) => id).join(' ')}`,
      })),
    ])
    return [...this.statuses.changes, ...received]
      .filter(({ time }) => time >= since)
      .sort((a, b) => a.time - b.time)
  }

  private async pollStatus({ address }: LabServer): Promise<void> {
    if (!this.testbed.members.includes(address)) return
    const { out, err } = await this.testbed.runNetq(address, 'config', 'ts', 'check', 'json')
    const unknown = { state: 'not known', reasons: [{ code: 'unanswered', sentence: err.trim() }] }
    const view = { ...unknown, ...JSON.parse(out || '{}'), server: address } as StatusView
    this.statuses.record(view, monotonicMs())
  }

  private async pollOutage(): Promise<void> {
    const running = await Promise.all(
      this.testbed.memberServers
        .filter(({ address }) => this.testbed.receivers!.admits(address))
        .map(({ services }) => services.running('netq-notifier')),
    )
    this.paging.observe({
      time: monotonicMs(),
      lastAckTime: this.checker.findLastAckTime(),
      notifiers: running.flatMap((notifier) => (notifier && !isPaused(notifier.pid) ? [notifier.pid] : [])),
      areAgentsBlocked: this.agentBlocks > 0,
    })
  }
}

function isPaused(pid: number): boolean {
  return readFileIfExists(`/proc/${pid}/stat`)?.includes(') T ') === true
}
