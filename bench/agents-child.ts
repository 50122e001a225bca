import { join } from 'node:path'
import { createLabAgent } from '../lab/cluster/synthetic-agent.ts'
import { waitForStopSignal } from '../lab/util/wait-signal.ts'
import type { Agent } from '../src/agent/agent.ts'
import { createSyntheticSource, type NodeProfile } from './synthetic-node.ts'

export interface AgentGroupSpec {
  readonly hosts: readonly string[]
  readonly folder: string
  readonly servers: readonly string[]
  readonly heartbeatMs: number
  readonly profile: NodeProfile
}

/** Totals of all agents in the process since it started. */
export interface AgentReport {
  /** Milliseconds since the epoch. */
  readonly time: number
  readonly made: number
  readonly acknowledged: number
  readonly acknowledgedBytes: number
  /** Batches that were resent. */
  readonly replayed: number
}

const REPORT_INTERVAL_MS = 100

/** Runs real agents over synthetic nodes until a signal arrives or the parent exits. */
export async function runSyntheticNodes(json: string): Promise<number> {
  const spec = JSON.parse(json) as AgentGroupSpec
  const nodes = spec.hosts.map((host) => new CountingAgent(host, spec))
  for (const node of nodes) node.agent.start()
  const sum = (count: (node: CountingAgent) => number) =>
    nodes.reduce((total, node) => total + count(node), 0)
  const reporting = setInterval(() => {
    const report: AgentReport = {
      time: Date.now(),
      made: sum((node) => node.made),
      acknowledged: sum((node) => node.acknowledged),
      acknowledgedBytes: sum((node) => node.bytes),
      replayed: sum((node) => node.agent.replayed),
    }
    process.send?.(report)
  }, REPORT_INTERVAL_MS)
  // Any message stops the changes; spooled ones are still pushed.
  process.on('message', () => {
    for (const node of nodes) node.pause()
  })
  await Promise.race([waitForStopSignal(), new Promise((resolve) => process.once('disconnect', resolve))])
  clearInterval(reporting)
  await Promise.all(nodes.map(({ agent }) => agent.stop()))
  return 0
}

/** Reads only each line's first letter, so that counting takes little of the CPU time being measured. */
function countRowChanges(payload: string): number {
  let [count, start] = [0, 0]
  do {
    if ('PDS'.includes(payload[start]!)) count++
    start = payload.indexOf('\n', start) + 1
  } while (start > 0)
  return count
}

/** An agent with counters of generated and acknowledged changes. */
class CountingAgent {
  readonly agent: Agent
  made = 0
  acknowledged = 0
  bytes = 0
  pause: () => void = () => {}
  private readonly inFlight: { seq: number; changes: number; bytes: number }[] = []
  private head = 0

  constructor(host: string, { folder, servers, heartbeatMs, profile }: AgentGroupSpec) {
    this.agent = createLabAgent({
      host,
      root: join(folder, 'agents', host),
      servers,
      heartbeatMs,
      createSource: ({ onRows }) => {
        const source = createSyntheticSource(profile, onRows, () => this.countInFlight())
        this.pause = () => void source.stop()
        return source
      },
      observer: {
        spooled: ({ seq, payload }) => {
          const changes = countRowChanges(payload)
          this.made += changes
          this.inFlight.push({ seq, changes, bytes: payload.length })
        },
        acknowledged: (seq) => this.onAcknowledged(seq),
      },
    })
  }

  /** Returns the number of unacknowledged batches. */
  countInFlight(): number {
    return this.inFlight.length - this.head
  }

  private onAcknowledged(seq: number): void {
    for (; (this.inFlight[this.head]?.seq ?? Number.POSITIVE_INFINITY) <= seq; this.head++) {
      this.acknowledged += this.inFlight[this.head]!.changes
      this.bytes += this.inFlight[this.head]!.bytes
    }
    if (this.head > 1000) this.inFlight.splice(0, this.head)
    if (this.head > 1000) this.head = 0
  }
}
