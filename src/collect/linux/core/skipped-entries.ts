/** Set while `trackSkippedEntries` runs. Parsers are synchronous, so calls cannot interleave. */
let tracked: Set<string> | undefined

/** Runs a parser, and adds to `skipped` the reason for each entry that it leaves out. */
export function trackSkippedEntries<T>(skipped: Set<string>, parse: () => T): T {
  const outer = tracked
  tracked = skipped
  try {
    return parse()
  } finally {
    tracked = outer
  }
}

/**
 * Records that a parser left out a malformed entry, which makes the agent report its table as incomplete.
 * @param reason identifies the entry, and stays the same from one poll to the next
 */
export function reportSkippedEntry(reason: Error): void {
  tracked?.add(reason.message)
}

/** Skips the entries for which `parse` throws. If it throws for all, the format is unknown: so does this. */
export function parseEachEntry<Entry, T>(entries: readonly Entry[], parse: (entry: Entry) => T): T[] {
  const errors: Error[] = []
  const results = entries.flatMap((entry) => {
    try {
      return [parse(entry)]
    } catch (error) {
      errors.push(error as Error)
      return []
    }
  })
  if (results.length === 0 && errors.length > 0) throw errors[0]!
  errors.forEach(reportSkippedEntry)
  return results
}
