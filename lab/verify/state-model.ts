import { batchLineEncoders, parseBatchLine, splitPayloadLines } from '../../src/protocol/core/batch.ts'

/**
 * An independent model of how the store applies one agent's batches. It is the reference for
 * src/store/lua/batch.lua.
 */
export class StateModel {
  /** Row JSON by "<table>\t<key>". */
  readonly rows = new Map<string, string>()
  private readonly fullSyncs = new Map<string, Set<string>>()

  /** Applies a payload. @returns the lines that the log must record */
  apply(payload: string): string[] {
    return splitPayloadLines(payload).flatMap((text) => this.line(text))
  }

  /** Returns the result of `apply` without changing the model. */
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
        return [batchLineEncoders.put(table, key, row)]
      }
      case 'E':
        return this.endFullSync(change.table)
      case 'G':
        // The gap may have lost rows of full syncs in progress, so their ends must delete nothing.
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
    return gone.map((id) => batchLineEncoders.delete(table, id.slice(table.length + 1)))
  }
}

function rowId({ table, key }: { readonly table: string; readonly key: string }): string {
  return `${table}\t${key}`
}
