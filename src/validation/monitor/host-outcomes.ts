import type { CheckTest, HostTestOutcome } from '../engine/types.ts'

interface HostEntry {
  readonly outcome: HostTestOutcome
  /** The hosts whose tables the evaluation read. */
  readonly hosts: readonly string[]
}

/** Collects what is read from a snapshot. */
export class ReadRecorder {
  readonly tables = new Set<string>()
  hosts: Set<string> | undefined

  readonly record = ({ name }: { readonly name: string }, hostname: string): void => {
    this.tables.add(name)
    this.hosts?.add(hostname)
  }
}

/** Keeps the outcomes of a local test, so that a run evaluates only the changed hosts and their neighbors. */
export class HostOutcomeCache {
  /** When the cache was created, on the monitor's clock. */
  readonly createdAt: number
  private readonly entries = new Map<string, HostEntry>()
  private readonly changedHosts = new Set<string>()
  private readonly tables = new Set<string>()

  constructor(createdAt: number) {
    this.createdAt = createdAt
  }

  markChanged(hostnames: ReadonlySet<string>): void {
    for (const hostname of hostnames) this.changedHosts.add(hostname)
  }

  /** Returns the test in a form that reuses the outcomes that are still valid. It serves one run. */
  wrap(test: CheckTest, reads: ReadRecorder): CheckTest {
    for (const [hostname, { hosts }] of this.entries)
      if (hosts.some((host) => this.changedHosts.has(host))) this.entries.delete(hostname)
    this.changedHosts.clear()
    // The reused outcomes depend on these.
    for (const table of this.tables) reads.tables.add(table)
    const createEvaluator: CheckTest['createEvaluator'] = (snapshot) => {
      const evaluateHost = test.createEvaluator(snapshot)
      return (hostname) => {
        const cached = this.entries.get(hostname)
        if (cached) return cached.outcome
        reads.hosts = new Set([hostname])
        const outcome = evaluateHost(hostname)
        this.entries.set(hostname, { outcome, hosts: [...reads.hosts] })
        reads.hosts = undefined
        for (const table of reads.tables) this.tables.add(table)
        return outcome
      }
    }
    return { ...test, createEvaluator }
  }
}
