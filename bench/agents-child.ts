import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { createLabAgent } from '../lab/cluster/synthetic-agent.ts'
import { waitForStopSignal } from '../lab/util/wait-signal.ts'
import type { Agent } from '../src/agent/agent.ts'
import { buildLargeLeaf } from './large-leaves.ts'
import { createSyntheticSource, type NodeProfile } from './synthetic-node.ts'

export interface AgentGroupSpec {
  readonly hosts: readonly string[]
  readonly folder: string
  readonly servers: readonly string[]
  readonly heartbeatMs: number
  readonly profile: NodeProfile
  /** Source addresses, by host or one for all. By default the agents share the address of a server. */
  readonly sources?: 'distinct' | 'shared'
}

/** Stops the changes, or starts timing the agents' recovery from the loss of this master. */
export type AgentGroupCommand = 'quiet' | { readonly lost: string }

/** Totals of all agents in the process since it started. */
export interface AgentReport {
  /** Milliseconds since the epoch. */
  readonly time: number
  readonly made: number
  readonly acknowledged: number
  readonly acknowledgedBytes: number
  /** Batches that were resent. */
  readonly replayed: number
  /** Since the last command to time a recovery; in milliseconds since the epoch. */
  readonly recovery?: {
    readonly lost: string
    /** The first acknowledgment of a change by another master. */
    readonly firstAt: number | undefined
    /** When the last agent had no change left to send; undefined until then. */
    readonly caughtUpAt: number | undefined
  }
}

const REPORT_INTERVAL_MS = 100

/** Runs real agents over synthetic nodes until a signal arrives or the parent exits. */
export async function runSyntheticNodes(json: string): Promise<number> {
  const spec = JSON.parse(json) as AgentGroupSpec
  const nodes = spec.hosts.map((host) => new CountingAgent(host, spec))
  let lost: string | undefined
  const sum = (count: (node: CountingAgent) => number) =>
    nodes.reduce((total, node) => total + count(node), 0)
  const reporting = setInterval(() => {
    const report: AgentReport = {
      time: Date.now(),
      made: sum((node) => node.made),
      acknowledged: sum((node) => node.acknowledged),
      acknowledgedBytes: sum((node) => node.bytes),
      replayed: sum((node) => node.agent.replayed),
      ...(lost === undefined ? {} : { recovery: summarizeRecovery(lost, nodes) }),
    }
    // The callback swallows the error of a parent that has exited.
    process.send?.(report, () => {})
  }, REPORT_INTERVAL_MS)
  process.on('message', (command: AgentGroupCommand) => {
    if (command !== 'quiet') lost = command.lost
    for (const node of nodes) {
      if (command === 'quiet') node.pause()
      else node.recovery = { lost: command.lost }
    }
  })
  for (const node of nodes) {
    node.agent.start()
    // A leaf's first read takes so long that the other agents' connections would time out meanwhile.
    if (spec.profile.kind === 'leaf') await setImmediate()
  }
  await Promise.race([waitForStopSignal(), new Promise((resolve) => process.once('disconnect', resolve))])
  clearInterval(reporting)
  await Promise.all(nodes.map(({ agent }) => agent.stop()))
  return 0
}

/** Reads only each line's first letter, so that counting takes little of the CPU time being measured. */
function countRowChanges(payload: string): number {
  let count = 0
  let start = 0
  do {
    if ('PDS'.includes(payload[start]!)) count++
    start = payload.indexOf('\n', start) + 1
  } while (start > 0)
  return count
}

function summarizeRecovery(
  lost: string,
  nodes: readonly CountingAgent[],
): NonNullable<AgentReport['recovery']> {
  const first = nodes.flatMap(({ recovery }) => recovery?.firstAt ?? [])
  const caughtUp = nodes.flatMap(({ recovery }) => recovery?.caughtUpAt ?? [])
  return {
    lost,
    firstAt: first.length > 0 ? Math.min(...first) : undefined,
    caughtUpAt: caughtUp.length === nodes.length ? Math.max(...caughtUp) : undefined,
  }
}

const toHostNumber = (host: string) => Number(/\d+$/.exec(host)?.[0])

/** Returns a loopback address that the servers police like a remote one. */
function toSourceAddress(host: string, sources: NonNullable<AgentGroupSpec['sources']>): string {
  const n = sources === 'shared' ? 0 : toHostNumber(host)
  return `127.46.${Math.floor(n / 250)}.${1 + (n % 250)}`
}

/** An agent with counters of generated and acknowledged changes. */
class CountingAgent {
  readonly agent: Agent
  made = 0
  acknowledged = 0
  bytes = 0
  pause: () => void = () => {}
  recovery: { readonly lost: string; firstAt?: number; caughtUpAt?: number } | undefined
  private readonly inFlight: { seq: number; changes: number; bytes: number }[] = []
  private head = 0

  constructor(host: string, { folder, servers, heartbeatMs, profile, sources }: AgentGroupSpec) {
    this.agent = createLabAgent({
      host,
      root: join(folder, 'agents', host),
      servers,
      heartbeatMs,
      ...(sources ? { localAddress: toSourceAddress(host, sources) } : {}),
      createSource: ({ onRows }) => {
        const buildLeaf = (leaves: number) => new Map(buildLargeLeaf(toHostNumber(host) - 1, leaves))
        const source = createSyntheticSource(profile, onRows, () => this.countInFlight(), buildLeaf)
        this.pause = () => void source.stop()
        return source
      },
      observer: {
        spooled: ({ seq, payload }) => {
          const changes = countRowChanges(payload)
          this.made += changes
          this.inFlight.push({ seq, changes, bytes: payload.length })
        },
        acknowledged: (seq, ip) => this.onAcknowledged(seq, ip),
      },
    })
  }

  /** Returns the number of unacknowledged batches. */
  countInFlight(): number {
    return this.inFlight.length - this.head
  }

  private onAcknowledged(seq: number, ip: string): void {
    const before = this.acknowledged
    for (; (this.inFlight[this.head]?.seq ?? Number.POSITIVE_INFINITY) <= seq; this.head++) {
      this.acknowledged += this.inFlight[this.head]!.changes
      this.bytes += this.inFlight[this.head]!.bytes
    }
    const { recovery } = this
    if (recovery && ip !== recovery.lost) {
      if (this.acknowledged > before) recovery.firstAt ??= Date.now()
      if (this.countInFlight() === 0) recovery.caughtUpAt ??= Date.now()
    }
    if (this.head > 1000) this.inFlight.splice(0, this.head)
    if (this.head > 1000) this.head = 0
  }
}
