/*
 * The changes in the history fixtures (test/fixtures/formats). The committed files were generated from them,
 * so they must not change.
 */

export const BEGIN_MS = Date.UTC(2026, 11, 1)
export const END_MS = BEGIN_MS + 2_000_000
/** Earlier entries are compacted into chunks; later ones are still stored as log entries. */
export const SEALED_UNTIL_MS = BEGIN_MS + 1_300_000
export const GAP = { from: BEGIN_MS + 1_500_000, until: BEGIN_MS + 1_600_000, why: 'a backup was restored' }

interface Change {
  readonly host: string
  readonly at: number
  readonly changed: number
  readonly key: string
  /** Undefined for a deletion. */
  readonly row: string | undefined
}

/** leaf01 has enough changes for three chunks, two of which start with a snapshot. */
export const CHANGES: readonly Change[] = Array.from({ length: 1400 }, (_, index) => {
  const at = BEGIN_MS + 1000 * (index + 1)
  const key = `swp${index % 7}`
  const row = { interface: key, type: 'swp', state: index % 3 ? 'up' : 'down', mtu: 1500 + (index % 13) }
  return {
    host: index % 10 === 9 ? 'leaf02' : 'leaf01',
    at,
    // A negative delay is an agent whose clock is ahead.
    changed: at - ((index % 5) - 1) * 20,
    key,
    row: index % 11 === 10 ? undefined : JSON.stringify({ ...row, vrf: 'grün' }),
  }
})

export function logEntries() {
  return CHANGES.map(({ host, at, changed, key, row }, index) => ({
    id: `${at}-0`,
    host,
    seq: index + 1,
    changed,
    text: row === undefined ? `D\tlink\t${key}` : `P\tlink\t${key}\t${row}`,
  }))
}

/** The link table of a host at a time, by a plain replay of the changes. */
export function replayLinks(host: string, time: number) {
  const rows = new Map<string, { taken: number; changed: number; row: string }>()
  for (const { at, changed, key, row } of CHANGES.filter((one) => one.host === host && one.at <= time)) {
    if (row === undefined) rows.delete(key)
    else rows.set(key, { taken: at, changed, row })
  }
  return rows
}
