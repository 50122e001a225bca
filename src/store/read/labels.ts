import {
  assignLabels,
  type LabelAssignment,
  NO_STORED_LABELS,
  type StoredLabels,
} from '../../settings/labels/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'

export interface LabelRevision {
  /** Random, and new with every change. Empty if no label was ever stored. */
  readonly revision: string
  readonly stored: StoredLabels
}

const NO_REVISION: LabelRevision = { revision: '', stored: NO_STORED_LABELS }

// Nearly every query reads the labels, and they rarely change. A revision is unique across stores.
let latest = NO_REVISION
let assigned: { readonly key: string; readonly assignment: LabelAssignment } | undefined

export async function readStoredLabels({ redis, keys }: StoreHandle): Promise<LabelRevision> {
  const known = latest
  if (((await redis.hget(keys.labels, 'revision')) ?? '') === known.revision) return known
  const [revision, text] = await redis.hmget(keys.labels, 'revision', 'text')
  latest = revision && text ? { revision, stored: JSON.parse(text) as StoredLabels } : NO_REVISION
  return latest
}

/** Like `assignLabels`, but reuses the result while the labels and the agents stay the same. */
export function assignLabelsCached(
  { revision, stored }: LabelRevision,
  hostnames: readonly string[],
): LabelAssignment {
  const key = revision && `${revision} ${hostnames.join(' ')}`
  if (assigned?.key !== key) assigned = { key, assignment: assignLabels(stored, hostnames) }
  return assigned.assignment
}
