import { z } from 'zod'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { formatIsoSeconds, parseIsoTime } from '../../../base/text/parse/time.ts'
import { checkNames, toWireCheckName } from '../../../protocol/query/check-specs.ts'
import type { NamedSettingRecord } from '../../../settings/framework/named-setting.ts'
import { type CheckSuppression, suppressionSetting } from '../../../settings/suppressions/schema.ts'
import { describeText, parseTestNumbers } from '../framework/field-schemas.ts'
import { defineRecordSection } from '../framework/records.ts'
import { omitEmpty, type PlanContext, refuse, type Section } from '../framework/section.ts'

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

const toEntry = ({ check, tests, hostname, about, until }: CheckSuppression): Entry =>
  omitEmpty({
    check,
    include: tests,
    hostname,
    about,
    until: until === undefined ? undefined : formatIsoSeconds(until),
  })

function toRecord(entry: Entry, base: NamedSettingRecord): CheckSuppression {
  const { check, include, hostname, about, until } = entry
  const suppression = suppressionSetting.parseRequest(base, {
    check: toWireCheckName(check.toLowerCase()),
    tests: include === undefined ? undefined : parseTestNumbers('include', include),
    hostname,
    about,
  })
  if (until === undefined) return suppression
  const end = parseIsoTime(until) ?? refuse('`until` must be a date and time, such as 2030-11-23T15:00:00Z')
  return { ...suppression, until: end }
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

export const suppressionsSection: Section<Entry> = defineRecordSection(suppressionSetting, {
  summary: 'Known failures that checks ignore, until a time or else until the failure changes.',
  entrySchema,
  hostsField: 'hostname',
  toEntry,
  toRecord,
  findMistake: (written) =>
    isJsonObject(written) && 'for' in written
      ? '`for` would start again at each apply. Give the end instead, as in `until: 2030-11-23T15:00:00Z`'
      : undefined,
  listWarnings: warnOfEnded,
  hasExpired,
})
