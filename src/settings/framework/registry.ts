import { z } from 'zod'
import { changeSetting } from '../../detect/definitions/change-gate/storage.ts'
import { storedSettings } from '../generated/stored-settings.ts'
import type {
  NamedSettingDefinition,
  NamedSettingRecord,
  NamedSettingView,
  SettingStorage,
} from './named-setting.ts'

/** Everything that is stored as named records, including what has routes of its own. */
export const STORED_SETTINGS: readonly SettingStorage[] = [...storedSettings, changeSetting]

/** The settings that `netq show|del <noun>` lists and deletes. */
export const LISTED_SETTINGS: readonly NamedSettingView[] = STORED_SETTINGS.filter(
  (setting): setting is NamedSettingView => 'columns' in setting,
)

/** The settings whose `add` route derives from the declaration, too. */
export const NAMED_SETTINGS: readonly NamedSettingDefinition[] = LISTED_SETTINGS.filter(
  (setting): setting is NamedSettingDefinition => 'parseRequest' in setting,
)

/** The largest record is a change with its report. */
const MAX_RECORD_CHARS = 250_000

/** An edit of one record. `key` is that of its setting. */
export type NamedSettingEdit = { readonly key: string } & (
  | {
      readonly do: 'add'
      readonly record: NamedSettingRecord
      /** The SHA-256 of a new API token, in hex. */
      readonly digest?: string
    }
  | {
      readonly do: 'replace'
      readonly record: NamedSettingRecord
      /** The JSON text of the record to replace, or '' if none is stored. */
      readonly previous: string
    }
  | { readonly do: 'del'; readonly name: string }
)

export function buildAddEdit<T extends NamedSettingRecord>(
  { key }: SettingStorage<T>,
  record: T,
  digest?: string,
): NamedSettingEdit {
  return { key, do: 'add', record, ...(digest !== undefined && { digest }) }
}

/** The master applies this edit only if it still has `previous`, so that no concurrent change is lost. */
export function buildReplaceEdit<T extends NamedSettingRecord>(
  { key }: SettingStorage<T>,
  record: T,
  previous: T | undefined,
): NamedSettingEdit {
  return { key, do: 'replace', record, previous: previous ? JSON.stringify(previous) : '' }
}

export function buildDeleteEdit({ key }: SettingStorage, name: string): NamedSettingEdit {
  return { key, do: 'del', name }
}

function listEditSchemas({ key, schema: record, hasToken }: SettingStorage): z.ZodType[] {
  const edit = z.object({ key: z.literal(key) })
  const digest = hasToken ? { digest: z.string().regex(/^[0-9a-f]{64}$/) } : {}
  const replace = edit.extend({
    do: z.literal('replace'),
    record,
    previous: z.string().max(MAX_RECORD_CHARS),
  })
  return [
    edit.extend({ do: z.literal('add'), record, ...digest }),
    edit.extend({ do: z.literal('del'), name: z.string().max(100) }),
    // A token's record is stored under its digest, where a replacement by name would not find it.
    ...(hasToken ? [] : [replace]),
  ]
}

export const namedSettingEditSchema = z.union(
  STORED_SETTINGS.flatMap(listEditSchemas),
) as z.ZodType<NamedSettingEdit>
