import type { Agent } from '../../../src/agent/agent.ts'
import type { RowSink, RowSource } from '../../../src/agent/pipeline-interfaces.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { createLabAgent } from '../../cluster/synthetic-agent.ts'
import type { RecordedChange } from './recording.ts'

const HEARTBEAT_MS = 15_000
/** An agent stops reporting that its clock is synchronized unless it keeps reading its ntp table. */
const POLL_INTERVAL_MS = 30_000

/** A node of the recording: the real agent, which reads recorded rows in place of the system. */
export class ReplayedNode implements RowSource {
  readonly agent: Agent
  private readonly rowsByTable = new Map<string, Map<string, Row>>()
  private sink: RowSink | undefined
  private timer: NodeJS.Timeout | undefined
  private spooledSeq = 0
  private acknowledgedSeq = 0

  /** @param tables all that the node will have, including those that start empty */
  constructor(host: string, root: string, servers: readonly string[], tables: Iterable<string>) {
    for (const name of tables) this.rowsByTable.set(name, new Map())
    this.agent = createLabAgent({
      host,
      root,
      servers,
      heartbeatMs: HEARTBEAT_MS,
      createSource: (sink) => {
        this.sink = sink
        return this
      },
      observer: {
        spooled: ({ seq }) => {
          this.spooledSeq = seq
        },
        acknowledged: (seq) => {
          this.acknowledgedSeq = seq
        },
      },
    })
  }

  /** True if the server has every change so far. */
  get isDelivered(): boolean {
    return this.acknowledgedSeq >= this.spooledSeq
  }

  apply(changes: readonly RecordedChange[]): void {
    for (const [table, ofTable] of Map.groupBy(changes, (change) => change.table)) {
      const rows = this.rowsByTable.get(table)!
      // A field that was added since the recording is unknown, as it is for an older agent.
      const { fields } = findTable(table)!
      for (const { key, row } of ofTable)
        if (row === null) rows.delete(key)
        else rows.set(key, Object.fromEntries(fields.map((field) => [field, row[field] ?? null])))
      this.read(table)
    }
  }

  start(): void {
    this.readAll()
    this.timer = setInterval(() => this.readAll(), POLL_INTERVAL_MS)
  }

  readAll(): void {
    for (const table of this.rowsByTable.keys()) this.read(table)
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
  }

  private read(table: string): void {
    this.sink?.onRows(findTable(table)!, [...this.rowsByTable.get(table)!.values()])
  }
}
