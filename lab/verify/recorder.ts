import type { Redis } from 'ioredis'
import { readSecrets } from '../../src/config/secrets.ts'
import type { Batch } from '../../src/model/protocol/batch.ts'
import { connectAsReader } from '../../src/store/client/local-connection.ts'
import type { LabServer } from '../cluster/server.ts'
import { AgentTruth, monotonic } from './agent-journal.ts'
import { baseAt, NOTHING, stateFaults, walk } from './log-verifier.ts'
import { copyOf } from './store-dump.ts'
import { longestGap } from './write-gap.ts'

/** What became of the changes that agents made, by what one server holds. */
export interface Verdict {
  readonly acknowledged: number
  readonly lost: number
  readonly duplicated: number
  /** What else is wrong, a sentence each: order, state. */
  readonly faults: readonly string[]
}

/**
 * Records what every agent made and what was acknowledged to it, in this process, and holds that against a
 * server's log and state. Agents that are killed write a journal instead, which the same walk is held against
 * (lab/faults/checkers/checker.ts).
 */
export class History {
  private readonly truths = new Map<string, AgentTruth>()
  private readonly acknowledgedAt: number[] = []
  private changes = 0

  watch(host: string): { spooled(batch: Batch): void; acknowledged(seq: number, ip: string): void } {
    const truth = new AgentTruth(host)
    this.truths.set(host, truth)
    return {
      spooled: ({ prev, seq, payload }) =>
        truth.take([{ what: 'made', time: monotonic(), prev, seq, payload }]),
      acknowledged: (seq, ip) => {
        const before = truth.acknowledged
        truth.take([{ what: 'ok', time: monotonic(), seq, ip }])
        if (truth.acknowledged === before) return
        this.changes += truth.acknowledgedIn(before + 1, truth.acknowledged)
        this.acknowledgedAt.push(Date.now())
      },
    }
  }

  /** The host names of the agents. */
  get hosts(): readonly string[] {
    return [...this.truths.keys()]
  }

  /** Changes acknowledged so far. */
  acknowledged(): number {
    return this.changes
  }

  /** Whether a change was acknowledged after this time (ms since the epoch). */
  acknowledgedSince(time: number): boolean {
    return (this.acknowledgedAt.at(-1) ?? 0) > time
  }

  /** Whether everything that was made is acknowledged. */
  complete(): boolean {
    return [...this.truths.values()].every(({ last, acknowledged }) => last <= acknowledged)
  }

  /** The longest time, in ms, without any acknowledgement between two moments (ms since the epoch). */
  longestGap(from: number, to: number): number {
    return longestGap(this.acknowledgedAt, from, to)
  }

  /**
   * Holds one server's log and state against what was made.
   * @param shortened the log may begin later than the agents did: what came before is held against the state
   * alone
   */
  async check(server: LabServer, shortened = false): Promise<Verdict> {
    const prefix = readSecrets(server.paths)!.prefix
    const redis = await readerOf(server)
    try {
      const copy = await copyOf(server.name, redis, prefix, [...this.truths.keys()], '')
      const verdict = { acknowledged: this.changes, lost: 0, duplicated: 0, faults: [] as string[] }
      for (const [host, truth] of this.truths) {
        // The batch number 0 is of what the servers saw themselves.
        const own = copy.log.filter((entry) => entry.host === host && entry.seq !== 0)
        const mark = copy.marks.get(host)!
        const base = shortened ? baseAt(truth, own[0]?.prev ?? mark) : NOTHING
        const walked = walk(truth, own, mark, base, { diskFull: false })
        verdict.lost += walked.lost
        verdict.duplicated += walked.duplicated
        verdict.faults.push(...walked.faults, ...stateFaults(truth, walked, copy.states.get(host)!))
      }
      return verdict
    } finally {
      redis.disconnect()
    }
  }
}

function readerOf({ paths }: LabServer): Promise<Redis> {
  return connectAsReader({ paths, commandMs: 10_000 }, readSecrets(paths)!.reader)
}
