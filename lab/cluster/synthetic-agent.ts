import { mkdirSync } from 'node:fs'
import { Agent, type AgentOptions, type RowSource } from '../../src/agent/agent.ts'
import { createLog, type LogLevel } from '../../src/platform/log.ts'
import { resolvePaths } from '../../src/platform/paths.ts'
import { REDIS_PORT } from '../../src/store/client/constants.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { findTable } from '../../src/tables/index.ts'

export interface SyntheticAgentOptions {
  readonly host: string
  /** The folder of its files, which it makes. */
  readonly root: string
  readonly servers: readonly string[]
  /** Changes a second that it makes up. */
  readonly changesPerSecond: number
  /**
   * How often they are told, in milliseconds; 100 if left out. What agents and servers take of a processor
   * goes by the batch. Who measures a time without writes needs them more often: `CLOSELY`.
   */
  readonly intervalMs?: number
  /** Is told what the agent makes and what is acknowledged. */
  readonly history: { watch(host: string): NonNullable<AgentOptions['observer']> }
  /** Where the MTUs go on from that an earlier agent of this node made up. */
  readonly from?: number
  /** Whether interfaces go and come back, too. */
  readonly flapping?: boolean
  /** How much the agent logs, on the standard error. */
  readonly logLevel?: LogLevel
}

export interface SyntheticAgent {
  readonly agent: Agent
  /** Ends the changes; what was made is still pushed. */
  pause(): void
  /** Goes on with changes. */
  resume(): void
  /** What the node has now. */
  rows(): readonly Row[]
}

const INTERFACES = 40
export const FINE_GRAINED = { everyMs: 20 }

/**
 * The real agent, spool and all, over a node that is made up: in this process, with its files below `root`.
 */
export function createLabAgent(
  node: Pick<SyntheticAgentOptions, 'host' | 'root' | 'servers' | 'logLevel'> &
    Required<Pick<AgentOptions, 'heartbeatMs' | 'createSource' | 'observer'>>,
): Agent {
  const { host, root, servers, logLevel = 'error', heartbeatMs, createSource, observer } = node
  mkdirSync(root, { recursive: true })
  const log = createLog(host, logLevel)
  return new Agent({
    paths: resolvePaths(root),
    host,
    servers,
    port: REDIS_PORT,
    heartbeatMs,
    log,
    createSource,
    observer,
  })
}

/**
 * The real agent over a node that is made up: interfaces whose MTU counts up, so that every change is one of
 * its kind and can be looked for in the log.
 */
export function createSyntheticAgent({
  host,
  root,
  servers,
  history,
  logLevel,
  ...node
}: SyntheticAgentOptions): SyntheticAgent {
  let interfaces: FakeInterfaces | undefined
  const agent = createLabAgent({
    host,
    root,
    servers,
    heartbeatMs: 1000,
    ...(logLevel === undefined ? {} : { logLevel }),
    createSource: (onRows) => {
      interfaces = new FakeInterfaces(node, onRows)
      return interfaces
    },
    observer: history.watch(host),
  })
  return {
    agent,
    pause: () => interfaces?.stop(),
    resume: () => interfaces?.start(),
    rows: () => interfaces?.rows() ?? [],
  }
}

/** One in so many of the MTUs is not shown: the interface is gone until its next change. */
const FLAP_PERIOD = 7

class FakeInterfaces implements RowSource {
  private readonly perSecond: number
  private readonly intervalMs: number
  private readonly flapping: boolean
  private readonly onRows: (table: Table, rows: readonly Row[]) => void
  private readonly table = findTable('link')!
  private readonly blank: Row = Object.fromEntries(this.table.fields.map((field) => [field, null]))
  private readonly mtus: number[]
  private next: number
  private timer: NodeJS.Timeout | undefined
  private startedAt = 0
  private generated = 0

  constructor(
    {
      changesPerSecond,
      intervalMs = 100,
      from = 0,
      flapping = false,
    }: Pick<SyntheticAgentOptions, 'changesPerSecond' | 'everyMs' | 'from' | 'flapping'>,
    onRows: (table: Table, rows: readonly Row[]) => void,
  ) {
    this.perSecond = changesPerSecond
    this.intervalMs = intervalMs
    this.flapping = flapping
    this.onRows = onRows
    // The interface of an MTU follows from the MTU: a node that goes on has the rows that it had.
    this.next = from + INTERFACES
    this.mtus = Array.from(
      { length: INTERFACES },
      (_, i) => from + ((i - (from % INTERFACES) + INTERFACES) % INTERFACES),
    )
  }

  start(): void {
    this.startedAt = Date.now()
    this.generated = 0
    this.readAll()
    clearInterval(this.timer)
    this.timer = setInterval(() => this.tick(), this.intervalMs)
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
  }

  readAll(): void {
    this.onRows(this.table, this.rows())
  }

  rows(): Row[] {
    return this.mtus.flatMap((mtu, i) =>
      this.flapping && mtu % FLAP_PERIOD === 0 ? [] : [this.row(`swp${i + 1}`, mtu)],
    )
  }

  private tick(): void {
    const due = Math.floor(((Date.now() - this.startedAt) / 1000) * this.perSecond)
    if (due <= this.generated) return
    for (; this.generated < due; this.generated++) {
      this.mtus[this.next % INTERFACES] = this.next
      this.next++
    }
    this.readAll()
  }

  private row(name: string, mtu: number): Row {
    return { ...this.blank, interface: name, type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu }
  }
}
