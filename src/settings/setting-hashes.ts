/** The hashes that an edit of settings may write, and what the master accepts in each from a peer. */

import { z } from 'zod'
import { parseJsonObject } from '../base/text/parse/json.ts'
import { auditSyslogSchema } from '../protocol/access/audit-syslog.ts'
import { MAX_NOTIFIER_SETTINGS_CHARS } from '../protocol/cluster/peer.ts'
import { limitNames, MAX_LIMIT_VALUE } from '../protocol/values/limits.ts'
import type { RecordWrite } from './configuration-edit.ts'
import { credentialSchema } from './devices/credential.ts'
import { deviceSchema } from './devices/schema.ts'
import { MAX_CHECK_INPUT_CHARS } from './framework/configuration.ts'
import { namedRecordSchema } from './framework/named-setting.ts'
import { MAX_STORED_LABEL_CHARS } from './labels/schema.ts'
import { STORED_SETTINGS } from './registry.ts'
import { SCALAR_SETTINGS } from './scalar-settings.ts'

type RecordCheck = (record: RecordWrite) => boolean

interface SettingHash {
  /** The command that shows a record. */
  readonly showCommand: string | ((field: string) => string)
  readonly accepts: RecordCheck
}

const acceptJson =
  (schema: z.ZodType, fieldPattern: RegExp = /./): RecordCheck =>
  ({ field, text }) =>
    text === '' || (fieldPattern.test(field) && schema.safeParse(parseJsonObject(text)).success)

const acceptText =
  (maxChars: number): RecordCheck =>
  ({ text }) =>
    text.length <= maxChars

const isScalarValue: RecordCheck = ({ field, text }) =>
  SCALAR_SETTINGS.some(({ name, values }) => name === field && values.some((value) => value === text))

function isLimit({ field, text }: RecordWrite): boolean {
  const isKnown = limitNames.some((name) => name === field.replace(/:[a-z-]{1,40}$/, ''))
  return isKnown && (text === '' || (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_LIMIT_VALUE))
}

function getScalarCommand(field: string): string {
  const { name, commands } = SCALAR_SETTINGS.find((setting) => setting.name === field)!
  return `netq ${commands.showUsage ?? `show ${name}`}`
}

const enrollmentTokenSchema = namedRecordSchema.extend({ until: z.int().optional() })

/** By name, without the prefix `c:`. */
export const SETTING_HASHES: ReadonlyMap<string, SettingHash> = new Map<string, SettingHash>([
  ...STORED_SETTINGS.map(({ key, noun, showCommand = `netq show ${noun}`, schema, hasToken }) => {
    const accepts = acceptJson(schema, hasToken && /^[0-9a-f]{64}$/)
    return [key, { showCommand, accepts }] as const
  }),
  ['cluster', { showCommand: getScalarCommand, accepts: isScalarValue }],
  ['limits', { showCommand: 'netq show limits', accepts: isLimit }],
  ['labels', { showCommand: 'netq show labels', accepts: acceptText(MAX_STORED_LABEL_CHARS) }],
  // The limit of the intent does not count the start times of its rules.
  ['intent', { showCommand: 'netq show intent', accepts: acceptText(2 * MAX_CHECK_INPUT_CHARS) }],
  ['blueprint', { showCommand: 'netq show blueprint', accepts: acceptText(MAX_CHECK_INPUT_CHARS) }],
  ['checks', { showCommand: 'netq show checks', accepts: acceptText(MAX_CHECK_INPUT_CHARS) }],
  ['devices', { showCommand: 'netq show devices', accepts: acceptJson(deviceSchema) }],
  ['credentials', { showCommand: 'netq show credentials', accepts: acceptJson(credentialSchema) }],
  ['profiles', { showCommand: 'netq export', accepts: acceptJson(namedRecordSchema) }],
  ['settings', { showCommand: 'netq show channels', accepts: acceptText(MAX_NOTIFIER_SETTINGS_CHARS) }],
  ['audit-state', { showCommand: 'netq show audit-syslog', accepts: acceptJson(auditSyslogSchema) }],
  [
    'enrollment-tokens',
    { showCommand: 'netq show enrollment', accepts: acceptJson(enrollmentTokenSchema, /^[0-9a-f]{40}$/) },
  ],
])

export const isValidRecord: RecordCheck = (record) =>
  SETTING_HASHES.get(record.hash)?.accepts(record) ?? false

/** Returns the command that shows whether a record was stored. */
export function getShowCommand({ hash, field }: RecordWrite): string {
  const { showCommand } = SETTING_HASHES.get(hash)!
  return typeof showCommand === 'string' ? showCommand : showCommand(field)
}
