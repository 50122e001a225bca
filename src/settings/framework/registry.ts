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

/** An edit in its wire format, which servers of other releases also send and accept. */
export interface NamedSettingEdit {
  readonly do: string
  /** The record to delete. */
  readonly name?: string
  /** The SHA-256 of a new API token, in hex. */
  readonly digest?: string
  /** The JSON text of the record to replace, or '' if none is stored. */
  readonly previous?: string
  /** The record to add, under the setting's `peer.property`. */
  readonly [property: string]: unknown
}

export function buildAddEdit<T extends NamedSettingRecord>(
  { peer }: SettingStorage<T>,
  record: T,
  digest?: string,
): NamedSettingEdit {
  return { do: peer.add, ...(digest === undefined ? {} : { digest }), [peer.property]: record }
}

/** The master applies this edit only if it still has `previous`, so that no concurrent change is lost. */
export function buildReplaceEdit<T extends NamedSettingRecord>(
  { peer }: SettingStorage<T>,
  record: T,
  previous: T | undefined,
): NamedSettingEdit {
  return { do: peer.replace!, previous: previous ? JSON.stringify(previous) : '', [peer.property]: record }
}

export function buildDeleteEdit({ peer }: SettingStorage, name: string): NamedSettingEdit {
  return { do: peer.delete, name }
}

export const namedSettingEditSchema = z.union(
  STORED_SETTINGS.flatMap(({ peer, schema, hasToken }) => [
    z.object({
      do: z.literal(peer.add),
      ...(hasToken ? { digest: z.string().regex(/^[0-9a-f]{64}$/) } : {}),
      [peer.property]: schema,
    }),
    z.object({ do: z.literal(peer.delete), name: z.string().max(100) }),
    ...(peer.replace === undefined
      ? []
      : [
          z.object({
            do: z.literal(peer.replace),
            previous: z.string().max(MAX_RECORD_CHARS),
            [peer.property]: schema,
          }),
        ]),
  ]),
) as z.ZodType<NamedSettingEdit>
