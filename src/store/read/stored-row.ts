import type { StoredRowText } from '../../protocol/core/batch.ts'
import type { FieldValue, Row, StoredRow } from '../../tables/core/table.ts'

/**
 * Parses a stored row, or returns undefined if it is malformed. The store does not validate rows and any host
 * on the network can push one, so one bad row must not hide the others.
 */
export function parseStoredRow(
  hostname: string,
  { taken, changed, row: json }: StoredRowText,
  parse = parseRow,
): StoredRow | undefined {
  const row = parse(json)
  return row && { hostname, serverTime: taken, agentTime: changed, row }
}

/** Creates a parser whose results share the row of equal texts, because a flapping object repeats a few. */
export function createCachedRowParser(): typeof parseStoredRow {
  const rowByText = new Map<string, Row | undefined>()
  const parse = (json: string) => {
    if (!rowByText.has(json)) rowByText.set(json, parseRow(json))
    return rowByText.get(json)
  }
  return (hostname, stored) => parseStoredRow(hostname, stored, parse)
}

/** Returns undefined if the row is malformed. */
export function parseRow(json: string): Row | undefined {
  const row = parseUntrustedObject(json)
  for (const field in row) if (!isValue(row[field])) return undefined
  return row as Row | undefined
}

/** Returns undefined unless the text is a JSON object or array. */
export function parseUntrustedObject(json: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(json)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}

function isValue(value: unknown): value is FieldValue {
  if (Array.isArray(value)) return value.every((item) => typeof item === 'string')
  return value === null || typeof value !== 'object'
}
