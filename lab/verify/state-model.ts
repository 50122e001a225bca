import { batchLines, parseBatchLine, splitPayload } from '../../src/model/protocol/batch.ts'

/**
 * What the store has to do with the batches of one agent, done once more by other means: the rules are those
 * of `carry_out` in src/store/lua/batch.lua (docs/architecture.md, "The batch"), which it is held against.
 */
export class StateModel {
  /** "<table>\t<key>" -> the row as JSON. */
  readonly rows = new Map<string, string>()
  private readonly readings = new Map<string, Set<string>>()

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
    for (const [at, row] of this.rows) copy.rows.set(at, row)
    for (const [table, seen] of this.readings) copy.readings.set(table, new Set(seen))
    return copy
  }

  private line(text: string): string[] {
    const change = parseBatchLine(text)
    switch (change?.op) {
      case 'P':
        this.rows.set(placeOf(change), change.row)
        this.readings.get(change.table)?.add(placeOf(change))
        return [text]
      case 'D':
        this.rows.delete(placeOf(change))
        this.readings.get(change.table)?.delete(placeOf(change))
        return [text]
      case 'B':
        this.readings.set(change.table, new Set())
        return []
      case 'S': {
        const { table, key, row } = change
        const at = placeOf(change)
        this.readings.get(table)?.add(at)
        if (this.rows.get(at) === row) return []
        this.rows.set(at, row)
        return [batchLines.put(table, key, row)]
      }
      case 'E':
        return this.endOfReading(change.table)
      case 'G':
        // The gap may have taken rows of the readings under way: their ends delete nothing.
        this.readings.clear()
        return [text]
      default:
        return []
    }
  }

  private endOfReading(table: string): string[] {
    const seen = this.readings.get(table)
    if (!seen) return []
    this.readings.delete(table)
    const gone = [...this.rows.keys()].filter((at) => at.startsWith(`${table}\t`) && !seen.has(at))
    for (const at of gone) this.rows.delete(at)
    return gone.map((at) => batchLines.delete(table, at.slice(table.length + 1)))
  }
}

function placeOf({ table, key }: { readonly table: string; readonly key: string }): string {
  return `${table}\t${key}`
}
