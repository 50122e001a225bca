import { z } from 'zod'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { formatIsoSeconds, parseIsoTime } from '../../../base/text/parse/time.ts'
import { checkNames, toWireCheckName } from '../../../protocol/query/check-specs.ts'
import { type Acceptance, acceptanceSetting } from '../../../settings/acceptances/schema.ts'
import {
  isSuppression,
  MAX_SUPPRESSIONS,
  parseSuppression,
  type Suppression,
} from '../../../settings/acceptances/suppression.ts'
import { toRecordWrite } from '../../../settings/configuration-edit.ts'
import { validateField } from '../../../settings/framework/field-errors.ts'
import { requireValidSelector } from '../../../settings/labels/selectors.ts'
import { describeText, objectNameSchema, parseTestNumbers } from '../framework/field-schemas.ts'
import {
  omitEmpty,
  type PlanContext,
  type Problem,
  parseRecords,
  refuse,
  type Section,
  type StoredHash,
} from '../framework/section.ts'

const entrySchema = strictMappingSchema(
  z,
  {
    check: describeText('check', 'the name of a check, such as bgp').meta({ examples: checkNames }),
    include: describeText('include', 'test numbers, such as 0,2-4').optional(),
    hostname: describeText('hostname', 'a hostname, a pattern or a label selector').optional(),
    about: describeText('about', "a glob or /regex/ for a failure's interface, peer or reason").optional(),
    until: describeText('until', 'a date and time, such as 2030-11-23T15:00:00Z').optional(),
  },
  'a suppression must be a mapping with keys such as `check` and `hostname`',
)
type Entry = z.infer<typeof entrySchema>

function toEntry({ selector: { check, tests, hostname, about }, until }: Suppression): Entry {
  const end = until === undefined ? undefined : formatIsoSeconds(until)
  return omitEmpty({ check, include: tests, hostname, about, until: end })
}

/** Validates an entry as the command does. `netq apply` then binds one without an end (binding.ts). */
function toRecord(entry: Entry, name: string, { now, by }: PlanContext): Suppression {
  const { check, include, hostname, about, until } = entry
  const tests = include === undefined ? undefined : parseTestNumbers('include', include)
  const request = { check: toWireCheckName(check.toLowerCase()), tests, hostname, about }
  const suppression = parseSuppression({ name, created: now, by }, request)
  if (hostname !== undefined) validateField('hostname', () => requireValidSelector(hostname))
  if (until === undefined) return suppression
  const end = parseIsoTime(until) ?? refuse('`until` must be a date and time, such as 2030-11-23T15:00:00Z')
  return { ...suppression, until: end }
}

function readEntries(hash: StoredHash): Map<string, Entry> {
  const suppressions = parseRecords<Acceptance>(hash).values().filter(isSuppression)
  return new Map(suppressions.map((suppression) => [suppression.name, toEntry(suppression)]))
}

/** The other acceptances share the hash, and are no part of a file. */
function listTakenNames({ stored, before, listChanged }: PlanContext): Problem[] {
  return listChanged(suppressionsSection)
    .filter(
      (name) => Object.hasOwn(stored(suppressionsSection), name) && !before(suppressionsSection).has(name),
    )
    .map((name) => [name, 'an acceptance has this name. To list them: netq show acceptances', 'name'])
}

const hasExpired = ({ until }: Entry, now: number): boolean => until !== undefined && Date.parse(until) <= now

/** An ended suppression is no mistake, or a file would become invalid as time passes. */
function warnOfEnded({ after, listChanged, now }: PlanContext): string[] {
  return listChanged(suppressionsSection).flatMap((name) => {
    const entry = after(suppressionsSection).get(name)
    if (!entry || !hasExpired(entry, now)) return []
    return `Warning: suppressions ${name}: it ended at ${entry.until}, and has no effect.`
  })
}

export const suppressionsSection: Section<Entry> = {
  key: 'suppressions',
  noun: 'suppression',
  summary: 'Accepted failures: all that match until a time, or else the present ones until they clear.',
  hash: acceptanceSetting.key,
  isForAdministrators: true,
  schema: z.record(objectNameSchema, entrySchema),
  maxObjects: MAX_SUPPRESSIONS,
  read: readEntries,
  normalize: (entry, name, context) => toEntry(toRecord(entry, name, context)),
  findMistake: (written) =>
    isJsonObject(written) && 'for' in written
      ? '`for` would start again at each apply. Give the end instead, as in `until: 2030-11-23T15:00:00Z`'
      : undefined,
  listProblems: listTakenNames,
  listWarnings: warnOfEnded,
  hasExpired,
  // An unchanged entry keeps its record, and so covers no further failure.
  write: (context) =>
    context.listChanged(suppressionsSection).map((name) => {
      const entry = context.after(suppressionsSection).get(name)
      return toRecordWrite(acceptanceSetting.key, name, entry && toRecord(entry, name, context))
    }),
}
