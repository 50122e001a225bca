import { createHash } from 'node:crypto'
import {
  CONFIGURABLE_SETTINGS,
  type ConfigurationEdit,
} from '../../../contracts/protocol/configuration-edit.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'

const WHOLE_HASHES = [
  'credentials',
  'devices',
  'intent',
  'labels',
  'limits',
  'profiles',
  'settings',
  'thresholds',
] as const
const HASHES = [...WHOLE_HASHES, 'cluster'] as const

/** The hashes from which a configuration file derives, secrets included. */
export type StoredConfiguration = Readonly<Record<(typeof HASHES)[number], Readonly<Record<string, string>>>>

export async function readStoredConfiguration({ redis, keys }: StoreHandle): Promise<StoredConfiguration> {
  const replies = await redis.multi(HASHES.map((key) => ['hgetall', keys.namedSetting({ key })])).exec()
  for (const [error] of replies!) if (error) throw error
  return Object.fromEntries(HASHES.map((key, i) => [key, replies![i]![1]])) as StoredConfiguration
}

/** The master applies an edit only while these hold, so no concurrent change is lost. */
export function listGuards(stored: StoredConfiguration): ConfigurationEdit['guards'] {
  return HASHES.map((hash) => {
    const isWhole = hash !== 'cluster'
    const fields = isWhole ? Object.keys(stored[hash]) : CONFIGURABLE_SETTINGS.map(({ wire }) => wire.field)
    const text = fields.map((field) => stored[hash][field] ?? '').join('\n')
    return { hash, fields, isWhole, digest: createHash('sha1').update(text).digest('hex') }
  })
}
