import type { StoredRowText } from '../../model/protocol/batch.ts'
import type { FieldValue, Row, StoredRow } from '../../tables/core/table.ts'

/**
 * A row as it is shown; undefined if what is stored is none. The store does not look into
 * rows, anybody on the network can push one, and one that is none must not hide all the others.
 */
export function parseStoredRow(
  hostname: string,
  { taken, changed, row: json }: StoredRowText,
): StoredRow | undefined {
  const row = parseUntrustedObject(json)
  if (!row || !Object.values(row).every(isValue)) return undefined
  return {
    hostname,
    serverTime: taken,
    agentTime: changed,
    row: row as Row,
  }
}

/** The object in a text of anybody; undefined if that is none. */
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
  return value === null || ['string', 'number', 'boolean'].includes(typeof value)
}
