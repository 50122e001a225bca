import { z } from 'zod'
import { apiTokenSetting } from './api-token.ts'
import { backupRecipientSetting } from './backup-recipient.ts'
import { suppressionSetting } from './check-suppression.ts'
import type { NamedSettingDefinition, NamedSettingRecord } from './named-setting.ts'
import { snapshotSetting } from './named-snapshot.ts'
import { validationSetting } from './scheduled-validation.ts'

export const NAMED_SETTINGS: readonly NamedSettingDefinition[] = [
  apiTokenSetting,
  backupRecipientSetting,
  snapshotSetting,
  suppressionSetting,
  validationSetting,
]

/** An edit in its wire format, which servers of other releases also send and accept. */
export interface NamedSettingEdit {
  readonly do: string
  /** The record to delete. */
  readonly name?: string
  /** The SHA-256 of a new API token, in hex. */
  readonly digest?: string
  /** The record to add, under the setting's `peer.property`. */
  readonly [property: string]: unknown
}

export function buildAddEdit<T extends NamedSettingRecord>(
  { peer }: NamedSettingDefinition<T>,
  record: T,
  digest?: string,
): NamedSettingEdit {
  return { do: peer.add, ...(digest === undefined ? {} : { digest }), [peer.property]: record }
}

export function buildDeleteEdit({ peer }: NamedSettingDefinition, name: string): NamedSettingEdit {
  return { do: peer.delete, name }
}

export const namedSettingEditSchema = z.union(
  NAMED_SETTINGS.flatMap(({ peer, schema, hasToken }) => [
    z.object({
      do: z.literal(peer.add),
      ...(hasToken ? { digest: z.string().regex(/^[0-9a-f]{64}$/) } : {}),
      [peer.property]: schema,
    }),
    z.object({ do: z.literal(peer.delete), name: z.string().max(100) }),
  ]),
) as z.ZodType<NamedSettingEdit>
