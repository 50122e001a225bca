/** Edits of one record of a named setting. The master decides them, so they also work on a replica that lags. */

import type { ErrorValue } from '../../../contracts/messages/errors.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { NamedSettingRecord, NamedSettingView, SettingStorage } from '../named-setting.ts'
import { buildAddEdit, buildDeleteEdit, buildReplaceEdit } from '../registry.ts'
import type { EditContext } from './section.ts'

/** Stores a new record. Throws ApiError if its name is taken or the setting is full. */
export async function addRecord<T extends NamedSettingRecord>(
  { write }: EditContext,
  setting: NamedSettingView<T>,
  record: T,
  digest?: string,
): Promise<void> {
  const { codes } = setting
  const { outcome } = await write('named', buildAddEdit(setting, record, digest))
  if (outcome === 'TAKEN') throw new ApiError(apiErrors.create(codes.taken, { name: record.name }))
  if (outcome === 'FULL') throw new ApiError({ code: codes.full, facts: {} } as ErrorValue)
}

/** Returns false, and stores nothing, if the master no longer has `previous`. */
export async function replaceRecord<T extends NamedSettingRecord>(
  { write }: EditContext,
  setting: SettingStorage<T>,
  record: T,
  previous: T | undefined,
): Promise<boolean> {
  return (await write('named', buildReplaceEdit(setting, record, previous))).outcome === 'OK'
}

/** Returns false if no record has that name. */
export async function deleteRecord(
  { write }: EditContext,
  setting: SettingStorage,
  name: string,
): Promise<boolean> {
  return (await write('named', buildDeleteEdit(setting, name))).outcome !== 'UNKNOWN'
}
