import { mkdirSync } from 'node:fs'
import { Agent, type AgentOptions } from '../../src/agent/agent.ts'
import type { RowSource } from '../../src/agent/pipeline-interfaces.ts'
import { createLog, type LogLevel } from '../../src/base/platform/log.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { REDIS_PORT } from '../../src/store/client/constants.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { findTable } from '../../src/tables/index.ts'

export interface SyntheticAgentOptions {
  readonly host: string
  /** The agent's root directory; created if missing. */
  readonly root: string
  readonly servers: readonly string[]
  readonly changesPerSecond: number
  /**
   * Interval between batches; default 100. CPU cost grows with the number of batches. Use `FINE_GRAINED` to
   * measure write gaps.
   */
  readonly intervalMs?: number
  /** Receives each spooled batch and each acknowledgment. */
  readonly history: { watch(host: string): NonNullable<AgentOptions['observer']> }
  /** First MTU, to continue the sequence of an earlier agent of this node. */
  readonly from?: number
  /** Also removes and re-adds interfaces. */
  readonly flapping?: boolean
  /** Use `SHORT_SEGMENTS` to verify what the agent retains. */
  readonly spoolSegmentBytes?: number | undefined
  /** The agent logs to standard error. */
  readonly logLevel?: LogLevel
}

export interface SyntheticAgent {
  readonly agent: Agent
  /** Stops generating changes; spooled ones are still pushed. */
  pause(): void
  resume(): void
  /** The node's current rows. */
  rows(): readonly Row[]
}

const INTERFACES = 40
export const FINE_GRAINED = { intervalMs: 20 }
/** A trimmed batch can be resent until its segment is deleted, which would hide trimming too early. */
export const SHORT_SEGMENTS = { spoolSegmentBytes: 4096 }

/** Creates the real agent, including its spool, in this process and with a fake row source. */
export function createLabAgent(
  node: Pick<SyntheticAgentOptions, 'host' | 'root' | 'servers' | 'logLevel' | 'spoolSegmentBytes'> &
    Pick<AgentOptions, 'localAddress'> &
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
    spoolSegmentBytes: node.spoolSegmentBytes,
    log,
    createSource,
    observer,
    ...(node.localAddress === undefined ? {} : { localAddress: node.localAddress }),
  })
}

/**
 * Creates the real agent over fake interfaces. Their MTU counts up, so every change is unique and can be
 * found in the log.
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
    spoolSegmentBytes: node.spoolSegmentBytes,
    ...(logLevel === undefined ? {} : { logLevel }),
    createSource: ({ onRows }) => {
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

/** With flapping, an interface disappears while its MTU is a multiple of this. */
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
    }: Pick<SyntheticAgentOptions, 'changesPerSecond' | 'intervalMs' | 'from' | 'flapping'>,
    onRows: (table: Table, rows: readonly Row[]) => void,
  ) {
    this.perSecond = changesPerSecond
    this.intervalMs = intervalMs
    this.flapping = flapping
    this.onRows = onRows
    // The MTU determines the interface, so a restarted node continues with the same rows.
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
