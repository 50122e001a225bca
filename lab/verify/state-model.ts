import { batchLines, parseBatchLine, splitPayload } from '../../src/model/protocol/batch.ts'

/**
 * What the store has to do with the batches of one agent, done once more by other means: the rules are those
 * of `carry_out` in src/store/lua/batch.lua (docs/architecture.md, "The batch"), which it is held against.
 */
export class StateModel {
  /** "<table>\t<key>" -> the row as JSON. */
  readonly rows = new Map<string, string>()
  private readonly fullSyncs = new Map<string, Set<string>>()

  /** Carries the lines of a payload out. @returns the lines that the log has to keep */
  apply(payload: string): string[] {
    return splitPayload(payload).flatMap((text) => this.line(text))
  }

  /** What `apply` would return, without doing it. */
  preview(payload: string): string[] {
    return this.copy().apply(payload)
  }

  copy(): StateModel {
    const copy = new StateModel()
    for (const [id, row] of this.rows) copy.rows.set(id, row)
    for (const [table, seen] of this.fullSyncs) copy.fullSyncs.set(table, new Set(seen))
    return copy
  }

  private line(text: string): string[] {
    const change = parseBatchLine(text)
    switch (change?.op) {
      case 'P':
        this.rows.set(rowId(change), change.row)
        this.fullSyncs.get(change.table)?.add(rowId(change))
        return [text]
      case 'D':
        this.rows.delete(rowId(change))
        this.fullSyncs.get(change.table)?.delete(rowId(change))
        return [text]
      case 'B':
        this.fullSyncs.set(change.table, new Set())
        return []
      case 'S': {
        const { table, key, row } = change
        const id = rowId(change)
        this.fullSyncs.get(table)?.add(id)
        if (this.rows.get(id) === row) return []
        this.rows.set(id, row)
        return [batchLines.put(table, key, row)]
      }
      case 'E':
        return this.endFullSync(change.table)
      case 'G':
        // The gap may have taken rows of the readings under way: their ends delete nothing.
        this.fullSyncs.clear()
        return [text]
      default:
        return []
    }
  }

  private endFullSync(table: string): string[] {
    const seen = this.fullSyncs.get(table)
    if (!seen) return []
    this.fullSyncs.delete(table)
    const gone = [...this.rows.keys()].filter((id) => id.startsWith(`${table}\t`) && !seen.has(id))
    for (const id of gone) this.rows.delete(id)
    return gone.map((id) => batchLines.delete(table, id.slice(table.length + 1)))
  }
}

function rowId({ table, key }: { readonly table: string; readonly key: string }): string {
  return `${table}\t${key}`
}
