/** The records of a named setting. The master decides each edit, so it also works on a replica that lags. */

import { z } from 'zod'
import { ApiError, apiErrors, type ErrorValue } from '../../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import { validateField } from '../../../settings/framework/field-errors.ts'
import type {
  NamedSettingDefinition,
  NamedSettingRecord,
  NamedSettingView,
  SettingStorage,
} from '../../../settings/framework/named-setting.ts'
import { requireValidSelector } from '../../../settings/labels/selectors.ts'
import {
  buildAddEdit,
  buildDeleteEdit,
  buildReplaceEdit,
  listRecordWrites,
} from '../../../settings/registry.ts'
import { readNamedRecords } from '../../../store/settings/read.ts'
import { objectNameSchema } from './field-schemas.ts'
import { type EditContext, mapObjects, type PlanContext, parseRecords, type Section } from './section.ts'

/** Stores a new record. Throws ApiError if its name is taken or the setting is full. */
export async function addRecord<T extends NamedSettingRecord>(
  { openStore, write }: EditContext,
  setting: NamedSettingView<T>,
  record: T,
  digest?: string,
): Promise<void> {
  const { codes } = setting
  // The master counts the records of one hash only.
  const others = setting.foreign ? await readNamedRecords(await openStore(), setting) : []
  const isFull = others.filter(({ name }) => name !== record.name).length >= setting.maxRecords
  const outcome = isFull ? 'FULL' : (await write(buildAddEdit(setting, record, digest))).outcome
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
  return (await write(buildReplaceEdit(setting, record, previous))).outcome === 'OK'
}

/** Returns false if no record has that name. */
export async function deleteRecord(
  { write }: EditContext,
  setting: SettingStorage,
  name: string,
): Promise<boolean> {
  if ((await write(buildDeleteEdit(setting, name))).outcome !== 'UNKNOWN') return true
  const { foreign } = setting
  if (!foreign || !SETTING_NAME_PATTERN.test(name)) return false
  const record = { hash: foreign.hash, field: foreign.fieldPrefix + name, text: '' }
  return (await write({ records: [{ ...record, requires: { is: 'existing' } }] })).outcome !== 'UNKNOWN'
}

interface RecordSectionParts<T extends NamedSettingRecord, Entry>
  extends Pick<Section<Entry>, 'summary' | 'findMistake' | 'listWarnings' | 'hasExpired'> {
  readonly entrySchema: z.ZodType<Entry>
  /** The field that has the setting's host patterns. */
  readonly hostsField?: string
  toEntry(record: T): Entry
  /** Validates an entry as the command that adds a record does. */
  toRecord(entry: Entry, base: NamedSettingRecord): T
}

/** Declares the section of a named setting. No API token has a right over those. */
export function defineRecordSection<T extends NamedSettingRecord, Entry>(
  setting: NamedSettingDefinition<T>,
  { entrySchema, hostsField = '', toEntry, toRecord, ...parts }: RecordSectionParts<T, Entry>,
): Section<Entry> {
  const build = (entry: Entry, name: string, { now, by }: PlanContext): T => {
    const record = toRecord(entry, { name, created: now, by })
    for (const pattern of setting.listHostPatterns?.(record) ?? [])
      validateField(hostsField, () => requireValidSelector(pattern))
    return record
  }
  const section: Section<Entry> = {
    ...parts,
    key: setting.key,
    noun: setting.noun,
    hash: setting.key,
    isForAdministrators: true,
    schema: z.record(objectNameSchema, entrySchema),
    maxObjects: setting.maxRecords,
    read(hash, stored) {
      const records = parseRecords<T>(hash)
      const { foreign } = setting
      for (const record of foreign?.listRecords(stored[foreign.hash]!) ?? []) records.set(record.name, record)
      return mapObjects(records, toEntry)
    },
    normalize: (entry, name, context) => toEntry(build(entry, name, context)),
    write: (context) =>
      context.listChanged(section).flatMap((name) => {
        const entry = context.after(section).get(name)
        return listRecordWrites(setting, name, entry ? build(entry, name, context) : undefined)
      }),
  }
  return section
}
