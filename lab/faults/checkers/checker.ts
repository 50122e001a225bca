import { readSecrets } from '../../../src/base/config/secrets.ts'
import { type ChangeLogEntry, parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import { until } from '../../util/until.ts'
import { AgentJournal, monotonicMs } from '../../verify/agent-journal.ts'
import {
  type AllowedLoss,
  EMPTY_PREFIX,
  type LogVerification,
  type VerifiedPrefix,
  verifyLog,
  verifyState,
} from '../../verify/log-verifier.ts'
import { diffDumps, dumpStore, type StoreDump } from '../../verify/store-dump.ts'
import { JournalReader } from '../testbed/journal.ts'
import { SWITCH_HOSTS } from '../testbed/switch-source.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { type AppliedBatches, HistoryChecker } from './history.ts'
import { isReached } from './is-reached.ts'
import type { LivenessChecker } from './liveness.ts'
import { findConcurrentWriters, findLongestAckGap } from './single-writer.ts'
import type { TimedChange } from './true-time.ts'

/** Time allowed after convergence for agents to drain their spools and for replicas to catch up. */
const DRAIN_TIMEOUT_MS = 30_000

export interface CheckResult {
  /** Changes acknowledged in this round. */
  readonly acknowledged: number
  readonly lost: number
  readonly duplicated: number
  readonly rolledBack: number
  /** Longest time without an acknowledgment, in milliseconds. */
  readonly gap: number
  /** One message per violation. */
  readonly faults: readonly string[]
}

/** Verifies the servers' data against the agents' journals after each round. */
export class RoundChecker {
  private readonly testbed: Testbed
  private readonly readers: ReadonlyMap<string, JournalReader>
  private readonly journals: ReadonlyMap<string, AgentJournal>
  private bases = new Map<string, VerifiedPrefix>()
  /** The last verified log entry, and the number of entries up to it. */
  private verifiedId = ''
  private verifiedEntries = 0
  private readonly historyChecker = new HistoryChecker()
  private since = monotonicMs()

  constructor(testbed: Testbed) {
    this.testbed = testbed
    this.readers = new Map(testbed.agents.map(({ host, journal }) => [host, new JournalReader(journal)]))
    this.journals = new Map(testbed.agents.map(({ host }) => [host, new AgentJournal(host)]))
  }

  /** Starts a round; write gaps are measured from here. */
  begin(): void {
    this.since = monotonicMs()
  }

  /** Waits until every agent has `batches` more batches acknowledged. */
  async waitForProgress(batches: number, ms: number): Promise<void> {
    this.read()
    const before = new Map([...this.journals.values()].map(({ host, latestAck }) => [host, latestAck]))
    await until(
      'every agent makes progress',
      () => {
        this.read()
        return [...this.journals.values()].every(
          ({ host, latestAck }) => latestAck >= before.get(host)! + batches,
        )
      },
      ms,
    )
  }

  /** Waits until each agent has a batch acknowledged that it made after a time. @returns false on timeout */
  waitForWrites(since: number, ms: number): Promise<boolean> {
    const hasWritten = ({ acknowledgements }: AgentJournal) => (acknowledgements.at(-1)?.from ?? 0) > since
    const haveAllWritten = () => {
      this.read()
      return [...this.journals.values()].every(hasWritten)
    }
    return isReached(haveAllWritten, ms)
  }

  /** Returns the monotonic time of the round's last acknowledgment, or of its start. */
  findLastAckTime(): number {
    this.read()
    const times = [...this.journals.values()].map(({ acknowledgements }) => acknowledgements.at(-1)?.to ?? 0)
    return Math.max(this.since, ...times)
  }

  /** Returns the longest time without an acknowledgment in a period of this round. */
  measureWriteGap(from: number, to: number): number {
    this.read()
    const all = [...this.journals.values()].flatMap(({ acknowledgements }) => acknowledgements)
    return findLongestAckGap(all, from, to)
  }

  /** Reads a host's log entries of this round from one server. */
  async readLogOf(host: string): Promise<ChangeLogEntry[]> {
    const { log } = await this.dumpServer(this.testbed.memberServers[0]!)
    return log.filter((entry) => entry.host === host)
  }

  /**
   * Pauses the agents, waits for replication and verifies the round. The servers must have converged. Entries
   * verified in earlier rounds are only counted.
   * @param checkLastChange called while the agents are paused
   */
  async check(
    permitted: AllowedLoss,
    liveness: LivenessChecker,
    checkLastChange?: (change: TimedChange) => Promise<void>,
  ): Promise<CheckResult> {
    const until = monotonicMs()
    const faults = await this.drain()
    const lastChange = checkLastChange && this.findLastChange()
    if (lastChange) await checkLastChange(lastChange)
    const acknowledgements = new Map(
      [...this.journals].map(([host, journal]) => [host, journal.acknowledgements]),
    )
    const all = [...acknowledgements.values()].flat()
    const gap = findLongestAckGap(all, this.since, until)
    faults.push(...findConcurrentWriters(all), ...liveness.findViolations(acknowledgements))
    const dumps = await this.dumpServers()
    for (const other of dumps.slice(1)) faults.push(...diffDumps(dumps[0]!, other))
    const { walks: results, taken: applied, ...counts } = this.verifyLogs(dumps[0]!, permitted)
    faults.push(...results.flatMap((one) => one.faults), ...this.findUnexpectedEntries(dumps[0]!))
    const restored = permitted.restored !== undefined
    faults.push(
      ...(await this.historyChecker.findViolations(
        this.testbed.memberServers,
        applied,
        this.verifiedId,
        restored,
        this.testbed.clocks?.lastJumpTime,
      )),
    )
    return { ...counts, gap, faults }
  }

  resume(): void {
    for (const agent of this.testbed.agents) agent.resume()
  }

  private read(): void {
    for (const [host, reader] of this.readers) this.journals.get(host)!.record(reader.readNew())
  }

  /** Returns the last acknowledged change of the first agent that leaves an interface in place. */
  private findLastChange(): TimedChange | undefined {
    const [{ host, batches, acknowledgements, finalRows }] = [...this.journals.values()] as [AgentJournal]
    const toEpochMs = (time: number) => Math.round(Date.now() - monotonicMs() + time)
    for (const { seq, from, to } of acknowledgements.toReversed()) {
      const change = parseBatchPayload(batches.get(seq)?.at(-1)?.payload ?? '').find(({ op }) => op === 'P')
      if (change?.op === 'P' && finalRows?.get(`${change.table}\t${change.key}`) === change.row)
        return {
          host,
          name: change.key,
          mtu: JSON.parse(change.row).mtu,
          from: toEpochMs(from),
          to: toEpochMs(to),
        }
    }
    return undefined
  }

  /** @returns a violation for each agent that did not drain in time */
  private async drain(): Promise<string[]> {
    this.read()
    for (const journal of this.journals.values()) journal.finalRows = undefined
    for (const agent of this.testbed.agents) agent.pause()
    const listPending = () => {
      this.read()
      return [...this.journals.values()].filter(
        ({ complete, finalRows }) => !complete || finalRows === undefined,
      )
    }
    try {
      await until('everything is acknowledged', () => listPending().length === 0, DRAIN_TIMEOUT_MS)
      return []
    } catch {
      return listPending().map(
        ({ host, last, latestAck }) =>
          `${host}: only ${latestAck} of ${last} batches are acknowledged ${DRAIN_TIMEOUT_MS / 1000} s after convergence`,
      )
    }
  }

  /** Dumps the three servers once they have applied the same number of batches. */
  private async dumpServers(): Promise<StoreDump[]> {
    let dumps: StoreDump[] = []
    await until(
      'the replicas are in sync',
      async () => {
        dumps = await Promise.all(this.testbed.memberServers.map((server) => this.dumpServer(server)))
        if (!this.testbed.deviceChecker && !this.testbed.receivers)
          return dumps.every(({ applied }) => applied === dumps[0]!.applied)
        // The pollers and the notifier are not paused, and may have written during the dump.
        const isWhole = ({ length, log }: StoreDump) => length === this.verifiedEntries + log.length
        return dumps.every((dump) => isWhole(dump) && diffDumps(dumps[0]!, dump).length === 0)
      },
      DRAIN_TIMEOUT_MS,
    ).catch((error: unknown) => {
      if (dumps.length === 0) throw error
    })
    return dumps
  }

  private async dumpServer(server: Testbed['memberServers'][number]): Promise<StoreDump> {
    const redis = await this.testbed.redis(server)
    try {
      const { prefix } = readSecrets(server.paths)!
      return await dumpStore(server.name, redis, prefix, [...this.journals.keys()], this.verifiedId)
    } finally {
      redis.disconnect()
    }
  }

  private verifyLogs(dump: StoreDump, permitted: AllowedLoss) {
    const results: LogVerification[] = []
    const applied: AppliedBatches[] = []
    let acknowledged = 0
    for (const [host, journal] of this.journals) {
      const entries = dump.log.filter((entry) => entry.host === host && entry.seq !== 0)
      const base = this.bases.get(host) ?? EMPTY_PREFIX
      const appliedSeq = dump.appliedSeqs.get(host)!
      acknowledged += journal.countAcknowledged(base.seq + 1, journal.acknowledged)
      const result = verifyLog(journal, entries, appliedSeq, base, permitted)
      results.push({
        ...result,
        faults: [...result.faults, ...verifyState(journal, result, dump.states.get(host)!)],
      })
      applied.push({ host, before: base.model, steps: result.steps })
      this.bases.set(host, result.base)
      journal.discardUpTo(result.base.seq)
    }
    const sum = (of: (one: LogVerification) => number) => results.reduce((total, one) => total + of(one), 0)
    return {
      walks: results,
      taken: applied,
      acknowledged,
      lost: sum((one) => one.lost),
      duplicated: sum((one) => one.duplicated),
      rolledBack: sum((one) => one.rolledBack),
    }
  }

  /** Detects a change in the number of verified entries, and entries of unknown hosts. */
  private findUnexpectedEntries(dump: StoreDump): string[] {
    const expected = this.verifiedEntries + dump.log.length
    const violations: string[] = []
    if (dump.length !== expected)
      violations.push(
        `the log has ${dump.length} entries instead of ${expected}: verified entries have changed`,
      )
    const hosts = new Set(dump.log.filter(({ seq }) => seq !== 0).map(({ host }) => host))
    for (const host of hosts)
      if (!this.journals.has(host) && !this.testbed.isDevice(host) && !SWITCH_HOSTS.includes(host))
        violations.push(`the log has changes of ${host}, which is not an agent`)
    this.verifiedEntries = dump.length
    this.verifiedId = dump.log.at(-1)?.id ?? this.verifiedId
    return violations
  }
}
