import type { Redis } from 'ioredis'
import { readSecrets } from '../../src/base/config/secrets.ts'
import type { Batch } from '../../src/protocol/core/batch.ts'
import { connectAsReader } from '../../src/store/client/local-connection.ts'
import type { LabServer } from '../cluster/server.ts'
import { AgentJournal, monotonicMs } from './agent-journal.ts'
import { EMPTY_PREFIX, replayPrefix, verifyLog, verifyState } from './log-verifier.ts'
import { dumpStore } from './store-dump.ts'
import { findLongestGap } from './write-gap.ts'

/** The result of verifying one server against the agents' writes. */
export interface VerificationResult {
  readonly acknowledged: number
  readonly lost: number
  readonly duplicated: number
  /** One message per violation of order or state. */
  readonly faults: readonly string[]
}

/**
 * Records the batches and acknowledgments of in-process agents and verifies a server's log and state against
 * them. Agents that get killed use a journal file instead (lab/faults/checkers/checker.ts).
 */
export class WriteRecorder {
  private readonly journals = new Map<string, AgentJournal>()
  private readonly acknowledgedAt: number[] = []
  private changes = 0

  watch(host: string): { spooled(batch: Batch): void; acknowledged(seq: number, ip: string): void } {
    const journal = new AgentJournal(host)
    this.journals.set(host, journal)
    return {
      spooled: ({ prev, seq, payload }) =>
        journal.record([{ what: 'made', time: monotonicMs(), prev, seq, payload }]),
      acknowledged: (seq, ip) => {
        const before = journal.acknowledged
        journal.record([{ what: 'ok', time: monotonicMs(), seq, ip }])
        if (journal.acknowledged === before) return
        this.changes += journal.countAcknowledged(before + 1, journal.acknowledged)
        this.acknowledgedAt.push(Date.now())
      },
    }
  }

  get hosts(): readonly string[] {
    return [...this.journals.keys()]
  }

  /** Returns the number of acknowledged changes. */
  acknowledged(): number {
    return this.changes
  }

  /** @param time milliseconds since the epoch */
  acknowledgedSince(time: number): boolean {
    return (this.acknowledgedAt.at(-1) ?? 0) > time
  }

  /** True if every batch is acknowledged. */
  complete(): boolean {
    return [...this.journals.values()].every(({ last, acknowledged }) => last <= acknowledged)
  }

  /** Returns the longest time without an acknowledgment between two epoch timestamps, in milliseconds. */
  longestGap(from: number, to: number): number {
    return findLongestGap(this.acknowledgedAt, from, to)
  }

  /**
   * Verifies one server's log and state.
   * @param trimmed the log may have been trimmed; earlier batches are then verified only through the state
   */
  async check(server: LabServer, trimmed = false): Promise<VerificationResult> {
    const prefix = readSecrets(server.paths)!.prefix
    const redis = await openReader(server)
    try {
      const dump = await dumpStore(server.name, redis, prefix, [...this.journals.keys()], '')
      const verdict = { acknowledged: this.changes, lost: 0, duplicated: 0, faults: [] as string[] }
      for (const [host, journal] of this.journals) {
        // Sequence number 0 marks entries that the servers wrote themselves.
        const entries = dump.log.filter((entry) => entry.host === host && entry.seq !== 0)
        const appliedSeq = dump.appliedSeqs.get(host)!
        const base = trimmed ? replayPrefix(journal, entries[0]?.prev ?? appliedSeq) : EMPTY_PREFIX
        const result = verifyLog(journal, entries, appliedSeq, base, { diskFull: false })
        verdict.lost += result.lost
        verdict.duplicated += result.duplicated
        verdict.faults.push(...result.faults, ...verifyState(journal, result, dump.states.get(host)!))
      }
      return verdict
    } finally {
      redis.disconnect()
    }
  }
}

function openReader({ paths }: LabServer): Promise<Redis> {
  return connectAsReader({ paths, commandMs: 10_000 }, readSecrets(paths)!.reader)
}
