import { SourcePollState, toSourceKey } from '../../../src/agent/collect/source-poll-state.ts'
import { readTableSource } from '../../../src/agent/sources/read-source.ts'
import { ThrottledLog } from '../../../src/agent/throttled-log.ts'
import { createLog, errorMessage } from '../../../src/base/platform/log.ts'
import { linuxContainerdTable } from '../../../src/collect/linux/host/containerd.ts'
import { linuxDockerTables } from '../../../src/collect/linux/host/docker.ts'
import { linuxInventoryTables } from '../../../src/collect/linux/host/inventory.ts'
import { linuxNtpTable } from '../../../src/collect/linux/host/ntp.ts'
import { linuxSensorsTable } from '../../../src/collect/linux/host/sensors.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import type { CollectionFailure } from '../../../src/query/definitions/store-reader.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { getTableTitle } from '../../../src/tables/index.ts'

const TIMEOUT_MS = 20_000
/** These describe the machine that runs the lab, and not the node. */
const MACHINE_TABLES = [
  ...[linuxNtpTable, linuxSensorsTable, linuxContainerdTable],
  ...[...linuxDockerTables, ...linuxInventoryTables],
]

/** Only a change on the node itself affects these. */
const LOCAL_TABLE_NAMES = [
  'config',
  'config-order',
  'filter',
  'ruleset',
  'rule',
  'forwarding',
  'services',
  'tunnel',
  'wireguard',
  'vlan',
]

/** Table names, all tables, or those that a change on another node may affect. */
export type TableSelection = readonly string[] | 'all' | 'reactive'

export interface Collection {
  /** By table name. */
  readonly rows: Readonly<Record<string, readonly Row[]>>
  readonly unreadable: Readonly<Record<string, CollectionFailure>>
}

/** Runs the agent's sources and parsers on request, instead of on its schedule. */
export class SnapshotCollector {
  private readonly states = new Map<string, SourcePollState>()
  private readonly log = new ThrottledLog(createLog('collector', 'error'))

  async collect(selection: TableSelection): Promise<Collection> {
    const tables = linuxTables.filter((table) =>
      typeof selection === 'string'
        ? !MACHINE_TABLES.includes(table) && (selection === 'all' || !LOCAL_TABLE_NAMES.includes(table.name))
        : selection.includes(table.name),
    )
    const sources = new Map(tables.flatMap((table) => table.sources.map((one) => [toSourceKey(one), one])))
    for (const [key, source] of sources) {
      const state = this.states.get(key) ?? new SourcePollState(source)
      this.states.set(key, state)
      if (state.status !== 'absent')
        state.recordResult(await readTableSource(source, TIMEOUT_MS, new AbortController().signal), this.log)
    }
    const rows: Record<string, readonly Row[]> = {}
    const unreadable: Record<string, CollectionFailure> = {}
    for (const table of tables) {
      const states = table.sources.map((source) => this.states.get(toSourceKey(source))!)
      try {
        const problem = states.find((state) => state.problem !== undefined)?.problem
        if (problem !== undefined) throw new Error(problem)
        const isAbsent = states.every(({ status }) => status === 'absent')
        rows[table.name] = isAbsent ? [] : table.parse(states.map(({ output }) => output))
        const gap = states.find((state) => state.gap !== undefined)?.gap
        if (gap !== undefined) throw new Error(gap)
      } catch (error) {
        unreadable[getTableTitle(table.name)] = { since: Date.now(), why: errorMessage(error) }
      }
    }
    return { rows, unreadable }
  }
}
