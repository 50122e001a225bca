import { join } from 'node:path'
import { createLabAgent } from '../lab/cluster/synthetic-agent.ts'
import { waitForStopSignal } from '../lab/util/wait-signal.ts'
import type { Agent } from '../src/agent/agent.ts'
import { isRowChange, parsePayload } from '../src/model/protocol/batch.ts'
import { type MadeUp, madeUp } from './made-up.ts'

export interface Spec {
  readonly hosts: readonly string[]
  readonly folder: string
  readonly servers: readonly string[]
  readonly heartbeatMs: number
  readonly what: MadeUp
}

/** Totals of all agents in the process since it started. */
export interface Told {
  /** Milliseconds since the epoch. */
  readonly time: number
  readonly made: number
  readonly acknowledged: number
  readonly acknowledgedBytes: number
  /** Batches that were resent. */
  readonly replayed: number
}

const TELL_MS = 100

/** Runs real agents over synthetic nodes until a signal arrives or the parent exits. */
export async function runMadeUpNodes(json: string): Promise<number> {
  const spec = JSON.parse(json) as Spec
  const nodes = spec.hosts.map((host) => new Counted(host, spec))
  for (const node of nodes) node.agent.start()
  const sum = (count: (node: Counted) => number) => nodes.reduce((total, node) => total + count(node), 0)
  const telling = setInterval(() => {
    const told: Told = {
      time: Date.now(),
      made: sum((node) => node.made),
      acknowledged: sum((node) => node.acknowledged),
      acknowledgedBytes: sum((node) => node.bytes),
      replayed: sum((node) => node.agent.replayed),
    }
    process.send?.(told)
  }, TELL_MS)
  // Any message stops the changes; spooled ones are still pushed.
  process.on('message', () => {
    for (const node of nodes) node.quiet()
  })
  await Promise.race([waitForStopSignal(), new Promise((resolve) => process.once('disconnect', resolve))])
  clearInterval(telling)
  await Promise.all(nodes.map(({ agent }) => agent.stop()))
  return 0
}

/** An agent with counters of generated and acknowledged changes. */
class Counted {
  readonly agent: Agent
  made = 0
  acknowledged = 0
  bytes = 0
  quiet: () => void = () => {}
  private readonly waiting: { seq: number; changes: number; bytes: number }[] = []
  private head = 0

  constructor(host: string, { folder, servers, heartbeatMs, what }: Spec) {
    this.agent = createLabAgent({
      host,
      root: join(folder, 'agents', host),
      servers,
      heartbeatMs,
      createSource: (onRows) => {
        const readings = madeUp(what, onRows, () => this.onTheWay())
        this.quiet = () => void readings.stop()
        return readings
      },
      observer: {
        spooled: ({ seq, payload }) => {
          const changes = parsePayload(payload).filter(isRowChange).length
          this.made += changes
          this.waiting.push({ seq, changes, bytes: payload.length })
        },
        acknowledged: (seq) => this.took(seq),
      },
    })
  }

  /** Returns the number of unacknowledged batches. */
  onTheWay(): number {
    return this.waiting.length - this.head
  }

  private took(seq: number): void {
    for (; (this.waiting[this.head]?.seq ?? Number.POSITIVE_INFINITY) <= seq; this.head++) {
      this.acknowledged += this.waiting[this.head]!.changes
      this.bytes += this.waiting[this.head]!.bytes
    }
    if (this.head > 1000) this.waiting.splice(0, this.head)
    if (this.head > 1000) this.head = 0
  }
}
