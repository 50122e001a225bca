import { errorMessage } from '../../base/platform/log.ts'
import type { UnseenSubjects } from '../../protocol/agent/missing-tools.ts'
import type { CollectionFailure } from '../../protocol/read-model.ts'
import type { Row } from '../../tables/core/table.ts'
import { socketTable } from '../../tables/host/socket.ts'
import type { ProbeAssignmentListener, RowSink, RowSource } from '../pipeline-interfaces.ts'
import { SOCKET_SAMPLE_INTERVAL_MS, SocketSummary } from './socket-summary.ts'

/** Adds the `socket` table to another source's. It is empty until the master turns flow learning on. */
export class SocketSource implements RowSource {
  readonly probes: ProbeAssignmentListener | undefined
  private readonly inner: RowSource
  private readonly sink: RowSink
  private summary: SocketSummary | undefined
  private servers: readonly string[] = []
  private rows: readonly Row[] = []
  private failure: CollectionFailure | undefined
  private timer: NodeJS.Timeout | undefined
  private isStopped = false

  constructor(inner: RowSource, sink: RowSink) {
    this.inner = inner
    this.sink = sink
    this.probes = inner.probes
  }

  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    return { ...this.inner.unreadable, ...(this.failure && { [socketTable.name]: this.failure }) }
  }

  get unseen(): UnseenSubjects {
    return this.inner.unseen ?? {}
  }

  get leftOut(): Readonly<Record<string, number>> {
    return this.inner.leftOut ?? {}
  }

  start(): void {
    this.inner.start()
    this.publish([])
  }

  readAll(): void {
    this.inner.readAll()
    this.sink.onRows(socketTable, this.rows)
  }

  stop(): Promise<void> {
    this.isStopped = true
    this.summary = undefined
    clearTimeout(this.timer)
    return this.inner.stop()
  }

  readonly onFlowLearning = (isOn: boolean, servers: readonly string[]): void => {
    this.servers = servers
    if (this.isStopped || isOn === (this.summary !== undefined)) return
    clearTimeout(this.timer)
    this.summary = isOn ? new SocketSummary() : undefined
    if (this.summary) void this.sample(this.summary)
    else this.publish([])
  }

  private async sample(summary: SocketSummary): Promise<void> {
    try {
      const rows = await summary.sample(this.servers)
      if (summary === this.summary) this.publish(rows)
    } catch (error) {
      if (summary === this.summary) this.setProblem(errorMessage(error))
    }
    if (summary === this.summary)
      this.timer = setTimeout(() => this.sample(summary), SOCKET_SAMPLE_INTERVAL_MS)
  }

  private publish(rows: readonly Row[]): void {
    this.rows = rows
    this.sink.onRows(socketTable, rows)
    this.setProblem(undefined)
  }

  private setProblem(why: string | undefined): void {
    if (why === this.failure?.why) return
    this.failure = why === undefined ? undefined : { since: this.failure?.since ?? Date.now(), why }
    this.sink.onHealthChange()
  }
}
