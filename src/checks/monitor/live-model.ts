import { copyText } from '../../base/text/text-cache.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import { type ChangeLogEntry, getEntryTime, parseBatchPayload } from '../../protocol/core/batch.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import { tables } from '../../tables/index.ts'
import type { ChangeFeed } from './change-feed.ts'

/** Names the input that consists of a table's selected rows. The table's own name stands for all its rows. */
export const toSelectedInput = (table: string): string => `${table} (selected)`

const TABLE_NAMES: ReadonlySet<string> = new Set([...tables.map(({ name }) => name), 'baseline'])

/** One row that an agent has changed, or without `row` deleted. */
export interface LoggedChange {
  readonly hostname: string
  readonly table: string
  readonly key: string
  readonly row: string | undefined
  /** When the agent saw it, and when the master applied it, in epoch milliseconds. */
  readonly changed: number
  readonly taken: number
}

/** The model of the present, which the monitor and the queries of one thread share. */
export class LiveModel {
  private readonly model = new NetworkModel()
  private readonly readChanges: ChangeFeed
  private changed: Set<string> | 'all' = new Set()
  /** The number of hosts that were decommissioned or renamed. */
  removalCount = 0
  /** Called for each change, with the inputs that it belongs to. */
  onChange: ((change: LoggedChange, inputs: readonly string[]) => void) | undefined

  constructor(readChanges: ChangeFeed) {
    this.readChanges = readChanges
  }

  /** Applies the log up to its end. Calls must not overlap with each other, or with a use of the model. */
  async update(): Promise<NetworkModel> {
    if (!(await this.readChanges((entry) => this.apply(entry)))) {
      this.model.clear()
      this.changed = 'all'
    }
    return this.model
  }

  /** Returns the inputs that have changed since the last call. */
  takeChanges(): ReadonlySet<string> | 'all' {
    const { changed } = this
    this.changed = new Set()
    return changed
  }

  private apply(entry: ChangeLogEntry): void {
    const { host, changed, text } = entry
    const taken = getEntryTime(entry)
    const note = (table: string, isSelected: boolean) => {
      if (this.changed === 'all' || !TABLE_NAMES.has(table)) return
      this.changed.add(table)
      if (isSelected) this.changed.add(toSelectedInput(table))
    }
    for (const line of parseBatchPayload(text)) {
      if (line.op === 'X') {
        this.model.forget(host)
        this.removalCount++
        for (const table of TABLE_NAMES) note(table, true)
      } else if (line.op === 'P' || line.op === 'S' || line.op === 'D') {
        const { table, key } = line
        const row = line.op === 'D' ? undefined : line.row
        const parse = () =>
          row === undefined ? undefined : (parseStoredRow(copyText(host), { taken, changed, row }) ?? null)
        const isSelected = this.model.apply(host, table, key, parse)
        note(table, isSelected)
        if (isSelected && table !== 'baseline')
          this.onChange?.({ hostname: host, table, key, row, changed, taken }, [
            table,
            toSelectedInput(table),
          ])
      }
    }
  }
}
