import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Row } from '../../../src/tables/core/table.ts'
import { until } from '../../util/until.ts'
import type { RecordedChange, RecordedStep, Recording } from './recording.ts'
import { ReplayedNode } from './replayed-node.ts'

/** The fabric converges within this time. Later changes come from slow polls, and are played early. */
const MAX_STEP_MS = 1500
/** A number this close to the time of the recording, in seconds since the epoch, is a timestamp. */
const TIMESTAMP_RANGE_S = 3600

/** Plays the steps of a recording at the present time, through one agent for each node. */
export class RecordingPlayer {
  private readonly nodes = new Map<string, ReplayedNode>()
  private readonly initial: RecordedStep
  /** The shifted value of each timestamp. It is fixed at first sight, or an unchanged field would change. */
  private readonly timestamps = new Map<number, number>()
  private isStopped = false

  /** @param folder parent directory of the agents' files */
  constructor(recording: Recording, folder: string, servers: readonly string[]) {
    this.initial = recording[0]!
    const changes = recording.flatMap((step) => step.changes)
    for (const [host, own] of Map.groupBy(changes, (change) => change.host)) {
      const tables = new Set(own.map(({ table }) => table))
      this.nodes.set(host, new ReplayedNode(host, join(folder, host), servers, tables))
    }
  }

  get nodeCount(): number {
    return this.nodes.size
  }

  hasNode(host: string): boolean {
    return this.nodes.has(host)
  }

  /** Starts the agents with the initial state, and waits until the server has it. */
  async start(): Promise<void> {
    this.apply(this.initial.changes, this.initial.startedAt)
    for (const { agent } of this.nodes.values()) agent.start()
    await this.waitForDelivery()
  }

  /** Plays the changes in their order and at their pace, and waits until the server has them. */
  async play({ changes, startedAt }: RecordedStep): Promise<void> {
    const start = performance.now()
    const firstMs = changes[0]?.afterMs ?? 0
    for (const [afterMs, due] of Map.groupBy(changes, (change) => change.afterMs)) {
      const waitMs = start + Math.min(afterMs - firstMs, MAX_STEP_MS) - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      this.apply(due, startedAt + afterMs)
    }
    await this.waitForDelivery()
  }

  async stop(): Promise<void> {
    this.isStopped = true
    await Promise.all([...this.nodes.values()].map(({ agent }) => agent.stop()))
  }

  private apply(changes: readonly RecordedChange[], recordedAt: number): void {
    if (this.isStopped) throw new Error('the replay was stopped')
    const shifted = changes.map((change) => ({
      ...change,
      row: change.row && this.shiftTimestamps(change.row, recordedAt / 1000),
    }))
    for (const [host, own] of Map.groupBy(shifted, (change) => change.host)) this.nodes.get(host)!.apply(own)
  }

  private shiftTimestamps(row: Row, recordedAtS: number): Row {
    const entries = Object.entries(row).map(([field, value]) => {
      if (typeof value !== 'number' || Math.abs(value - recordedAtS) > TIMESTAMP_RANGE_S)
        return [field, value]
      if (!this.timestamps.has(value))
        this.timestamps.set(value, Math.floor(value + Date.now() / 1000 - recordedAtS))
      return [field, this.timestamps.get(value)]
    })
    return Object.fromEntries(entries)
  }

  private waitForDelivery(): Promise<void> {
    return until('the server has all changes', () => this.nodes.values().every((node) => node.isDelivered))
  }
}
