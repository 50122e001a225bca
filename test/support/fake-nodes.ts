import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Agent } from '../../src/agent/agent.ts'
import type { RowSource } from '../../src/agent/pipeline-interfaces.ts'
import { createLog } from '../../src/base/platform/log.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { findTable } from '../../src/tables/index.ts'
import type { TestCluster } from './cluster.ts'
import { until } from './until.ts'

const table = findTable('link')!

/** A fake row source whose interfaces change state on demand. */
export class FakeNode implements RowSource {
  private readonly onRows: (table: Table, rows: readonly Row[]) => void
  private readonly states: string[]

  constructor(interfaces: number, onRows: (table: Table, rows: readonly Row[]) => void) {
    this.states = Array.from({ length: interfaces }, () => 'up')
    this.onRows = onRows
  }

  start(): void {
    this.readAll()
  }

  async stop(): Promise<void> {}

  readAll(): void {
    const row = (state: string, i: number): Row => {
      const values: Row = { interface: `swp${i + 1}`, type: 'swp', state, adminState: 'up', vrf: 'default' }
      return Object.fromEntries(table.fields.map((field) => [field, values[field] ?? null]))
    }
    this.onRows(table, this.states.map(row))
  }

  /** @param index 0 is swp1 */
  set(index: number, state: 'up' | 'down'): void {
    this.states[index] = state
    this.readAll()
  }
}

/** Real agents leaf01, leaf02, ... over fake nodes. `start` waits until all interfaces are stored. */
export class FakeNodes {
  readonly nodes: FakeNode[] = []
  private readonly agents: Agent[] = []
  private readonly cluster: TestCluster
  private readonly interfaces: number

  private constructor(cluster: TestCluster, interfaces: number) {
    this.cluster = cluster
    this.interfaces = interfaces
  }

  static async start(cluster: TestCluster, count: number, interfaces: number): Promise<FakeNodes> {
    const made = new FakeNodes(cluster, interfaces)
    for (let i = 0; i < count; i++) made.startAgent(i)
    await until('all nodes are known', async () => {
      const { out } = await cluster.netq('ts01', 'show', 'interfaces', 'count')
      return out.includes(`records: ${count * interfaces}\n`)
    })
    return made
  }

  async rename(index: number, host: string): Promise<void> {
    await this.agents[index]!.stop()
    this.startAgent(index, host)
  }

  private startAgent(index: number, host?: string): void {
    const firstName = `leaf${String(index + 1).padStart(2, '0')}`
    const root = join(this.cluster.folder, 'agents', firstName)
    mkdirSync(root, { recursive: true })
    this.agents[index] = new Agent({
      paths: resolvePaths(root),
      host: host ?? firstName,
      servers: this.cluster.addresses.slice(0, 3),
      port: 6379,
      heartbeatMs: 1000,
      log: createLog(firstName, 'error'),
      createSource: ({ onRows }) => (this.nodes[index] = new FakeNode(this.interfaces, onRows)),
    })
    this.agents[index].start()
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.stop()))
  }
}
