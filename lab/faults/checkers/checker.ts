import { readSecrets } from '../../../src/config/secrets.ts'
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
import type { Testbed } from '../testbed/testbed.ts'
import { type AppliedBatches, HistoryChecker } from './history.ts'
import type { LivenessChecker } from './liveness.ts'
import { findConcurrentWriters, findLongestAckGap } from './single-writer.ts'

/** How long after the last fault was healed the servers may take until they agree, in milliseconds. */
export const CONVERGENCE_TIMEOUT_MS = 30_000
/**
 * How long agents may then take until all that they made is acknowledged, and replicas until they have it;
 * milliseconds.
 */
const DRAIN_TIMEOUT_MS = 30_000

/** What one round came to. */
export interface CheckResult {
  /** Changes that were acknowledged in this round. */
  readonly acknowledged: number
  readonly lost: number
  readonly duplicated: number
  readonly rolledBack: number
  /** The longest time without an acknowledgement, in milliseconds. */
  readonly gap: number
  /** What is wrong, a sentence each. */
  readonly faults: readonly string[]
}

/** Holds what the agents' journals say against what the servers hold, round after round. */
export class RoundChecker {
  private readonly testbed: Testbed
  private readonly readers: ReadonlyMap<string, JournalReader>
  private readonly journals: ReadonlyMap<string, AgentJournal>
  private bases = new Map<string, VerifiedPrefix>()
  /** The last entry of the log that was found right, and how many there were up to it. */
  private verifiedId = ''
  private verifiedEntries = 0
  private readonly historyChecker = new HistoryChecker()
  private since = monotonicMs()

  constructor(testbed: Testbed) {
    this.testbed = testbed
    this.readers = new Map(testbed.agents.map(({ host, journal }) => [host, new JournalReader(journal)]))
    this.journals = new Map(testbed.agents.map(({ host }) => [host, new AgentJournal(host)]))
  }

  /** A round begins, which the gap of writes is measured in. */
  begin(): void {
    this.since = monotonicMs()
  }

  /** Waits until every agent has been acknowledged so many batches more. */
  async waitForProgress(batches: number, ms: number): Promise<void> {
    this.read()
    const before = new Map([...this.journals.values()].map(({ host, latestAck }) => [host, latestAck]))
    await until(
      'every agent is acknowledged more',
      () => {
        this.read()
        return [...this.journals.values()].every(
          ({ host, latestAck }) => latestAck >= before.get(host)! + batches,
        )
      },
      ms,
    )
  }

  /** For how long no agent has been acknowledged anything, in milliseconds. */
  msSinceLastAck(): number {
    this.read()
    const last = [...this.journals.values()].map(
      ({ acknowledgements }) => acknowledgements.at(-1)?.to ?? this.since,
    )
    return monotonicMs() - Math.max(...last)
  }

  /**
   * Ends the changes, waits until all is acknowledged and all servers have it, and looks whether everything
   * is right. The servers agree by then. What was found right is not looked at again, but for how much it is.
   */
  async check(permitted: AllowedLoss, liveness: LivenessChecker): Promise<CheckResult> {
    const until = monotonicMs()
    const faults = await this.drain()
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
      )),
    )
    return { ...counts, gap, faults }
  }

  /** The agents make changes again. */
  resume(): void {
    for (const agent of this.testbed.agents) agent.resume()
  }

  private read(): void {
    for (const [host, reader] of this.readers) this.journals.get(host)!.record(reader.readNew())
  }

  /** @returns who had not everything acknowledged in time */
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
          `${host}: of its ${last} batches ${latestAck} are acknowledged ${DRAIN_TIMEOUT_MS / 1000} s after the servers agreed`,
      )
    }
  }

  /** What the three servers hold, as soon as they have applied the same number of batches. */
  private async dumpServers(): Promise<StoreDump[]> {
    let dumps: StoreDump[] = []
    await until(
      'the replicas have everything',
      async () => {
        dumps = await Promise.all(this.testbed.memberServers.map((server) => this.dumpServer(server)))
        return dumps.every(({ applied }) => applied === dumps[0]!.applied)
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
      forgotten: sum((one) => one.rolledBack),
    }
  }

  /** What is in the log that was found right before, and is not as much any more; and what no agent wrote. */
  private findUnexpectedEntries(dump: StoreDump): string[] {
    const expected = this.verifiedEntries + dump.log.length
    const violations: string[] = []
    if (dump.length !== expected)
      violations.push(
        `the log has ${dump.length} entries, and ${expected} are known: older ones have changed`,
      )
    const hosts = new Set(dump.log.filter(({ seq }) => seq !== 0).map(({ host }) => host))
    for (const host of hosts)
      if (!this.journals.has(host)) violations.push(`the log has changes of ${host}, which is no agent`)
    this.verifiedEntries = dump.length
    this.verifiedId = dump.log.at(-1)?.id ?? this.verifiedId
    return violations
  }
}
