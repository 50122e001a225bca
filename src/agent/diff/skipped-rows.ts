/**
 * Keeps the stored rows of one table's malformed entries, which would otherwise look deleted. Such an entry
 * has no key, so it is taken for the rows that vanish in the snapshot in which it first appears.
 */
export class SkippedRowKeeper {
  private known: ReadonlySet<string> = new Set()
  /** The skipped entries that may stand for a row, by row key. */
  private suspects = new Map<string, readonly string[]>()

  /** Copies to `current` the rows of `previous` that may belong to one of the `skipped` entries. */
  restore(
    skipped: ReadonlySet<string>,
    previous: ReadonlyMap<string, string>,
    current: Map<string, string>,
  ): void {
    const added = [...skipped].filter((entry) => !this.known.has(entry))
    const suspects = new Map<string, readonly string[]>()
    for (const [key, text] of skipped.size > 0 ? previous : []) {
      if (current.has(key)) continue
      const entries = this.suspects.get(key) ?? added
      if (!entries.some((entry) => skipped.has(entry))) continue
      suspects.set(key, entries)
      current.set(key, text)
    }
    this.known = skipped
    this.suspects = suspects
  }
}
