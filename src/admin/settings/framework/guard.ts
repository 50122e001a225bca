import { createHash } from 'node:crypto'
import type { Guard } from '../../../settings/configuration-edit.ts'
import type { StoredHash } from './section.ts'

/**
 * Builds the guard by which the master confirms that it still has what an edit has read.
 * @param fields by default, the whole hash
 */
export function buildGuard(hash: string, values: StoredHash, fields?: readonly string[]): Guard {
  const guarded = [...(fields ?? Object.keys(values))]
  const text = guarded.map((field) => values[field] ?? '').join('\n')
  const digest = createHash('sha1').update(text).digest('hex')
  return { hash, fields: guarded, isWhole: fields === undefined, digest }
}
