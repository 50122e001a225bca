import type { Guard } from '../../settings/configuration-edit.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { previewMigration } from '../../store/migrations/read.ts'
import { buildGuard } from './framework/guard.ts'
import type { StoredConfiguration, StoredHash } from './framework/section.ts'
import { SECTIONS } from './sections.ts'

/** Reads the hashes of all sections as they were at one moment. */
export async function readStoredConfiguration(store: StoreHandle): Promise<StoredConfiguration> {
  const { redis, keys } = store
  const hashes = [...new Set(SECTIONS.map(({ hash }) => hash))]
  const preview = await previewMigration(store, hashes)
  if (preview) return preview
  const replies = await redis.multi(hashes.map((key) => ['hgetall', keys.control(key)])).exec()
  for (const [error] of replies!) if (error) throw error
  return Object.fromEntries(hashes.map((key, i) => [key, replies![i]![1] as StoredHash]))
}

/** The master applies an edit only while these hold, so no concurrent change is lost. */
export function listGuards(stored: StoredConfiguration): Guard[] {
  return [...Map.groupBy(SECTIONS, ({ hash }) => hash)].map(([hash, sections]) => {
    const isWhole = sections.some(({ fields }) => fields === undefined)
    return buildGuard(hash, stored[hash]!, isWhole ? undefined : sections.flatMap(({ fields }) => fields!))
  })
}
