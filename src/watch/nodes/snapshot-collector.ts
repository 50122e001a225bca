import { listUnseen, SourcePollState, toSourceKey } from '../../agent/collect/source-poll-state.ts'
import { LOCAL_NODE, type NodeAccess } from '../../agent/sources/node-access.ts'
import { readTableSource } from '../../agent/sources/read-source.ts'
import { ThrottledLog } from '../../agent/throttled-log.ts'
import { createLog, errorMessage } from '../../base/platform/log.ts'
import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import type { UnseenSubjects } from '../../protocol/agent/missing-tools.ts'
import type { CollectionFailure } from '../../protocol/read-model.ts'
import type { Row } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'

const TIMEOUT_MS = 20_000

export interface Collection {
  /** By table name. */
  readonly rows: Readonly<Record<string, readonly Row[]>>
  readonly unreadable: Readonly<Record<string, CollectionFailure>>
  readonly unseen: UnseenSubjects
}

/** Runs the agent's sources and parsers for one node on request, instead of on its schedule. */
export class SnapshotCollector {
  private readonly node: NodeAccess
  private readonly states = new Map<string, SourcePollState>()
  private readonly log = new ThrottledLog(createLog('collector', 'error'))

  constructor(node: NodeAccess = LOCAL_NODE) {
    this.node = node
  }

  async collect(tables: readonly LinuxTableDefinition[]): Promise<Collection> {
    const { signal } = new AbortController()
    const sources = new Map(tables.flatMap((table) => table.sources.map((one) => [toSourceKey(one), one])))
    for (const [key, source] of sources) {
      const state = this.states.get(key) ?? new SourcePollState(source)
      this.states.set(key, state)
      state.recordResult(await readTableSource(source, TIMEOUT_MS, signal, this.node), this.log)
    }
    const rows: Record<string, readonly Row[]> = {}
    const unreadable: Record<string, CollectionFailure> = {}
    const unseen: Record<string, readonly string[]> = {}
    for (const table of tables) {
      const states = table.sources.map((source) => this.states.get(toSourceKey(source))!)
      const subjects = await listUnseen(table, states, this.node)
      if (subjects.length > 0) unseen[getTableTitle(table.name)] = subjects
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
    return { rows, unreadable, unseen }
  }
}
