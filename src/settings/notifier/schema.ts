import type { z } from 'zod'
import { configFileSchema, strictMappingSchema } from '../../base/config/yaml-validation.ts'
import { isLabelSelector, isNodePattern } from '../../base/text/net/node-selector.ts'
import { validateRegex } from '../../base/text/parse/regex.ts'
import { parseIsoTime } from '../../base/text/parse/time.ts'
import { findZoneOffset } from '../../base/text/parse/timestamp.ts'
import { MAX_COMMENT_CHARS } from '../../protocol/alerts/alert.ts'
import {
  FILTER_RULE_KEYS,
  type FilterRule,
  type FilterRuleKey,
  SEVERITIES,
} from '../../protocol/alerts/notifications.ts'
import { WEEK_MS } from '../../protocol/notifier/silence.ts'
import { integrationSchema } from './channel-types.ts'
import { proxySchema } from './field-schemas.ts'
import { syslogServerSchema } from './syslog-server.ts'

/**
 * The schema of the notifier's sections of netq.yml. Checks that span entries are in
 * notifier/config/parse.ts.
 */
export function notifierFileSchema(zod: typeof z): FileSchema {
  fileSchema ??= buildFileSchema(zod)
  return fileSchema
}

type FileSchema = ReturnType<typeof buildFileSchema>

/** Building it takes far longer than parsing a file with it. */
let fileSchema: FileSchema | undefined

function buildFileSchema(zod: typeof z) {
  const { array, boolean, string, literal } = zod
  const levels = ['debug', 'info', 'warning', 'error'] as const
  const notifier = strictMappingSchema(
    zod,
    {
      log_level: literal(levels, `\`log_level\` must be one of ${levels.join(', ')}`),
      syslog_server: syslogServerSchema(zod),
      console_url: consoleUrlSchema(zod),
      /** The default for integrations without their own `proxy`. */
      proxy: proxySchema(zod),
    },
    '`netq-notifier` must be a mapping',
  ).partial()
  const outputError = '`output` must be a list of channels, [ALL] or [None]'
  const filter = strictMappingSchema(
    zod,
    {
      name: nameSchema(zod, 'a filter'),
      rule: ruleSchema(zod, {}).nullish(),
      output: array(string(outputError), outputError).nullish(),
      terminate_on_match: boolean('`terminate_on_match` must be True or False').nullish(),
    },
    'a filter must be a mapping with keys such as `name`, `rule` and `output`',
  )
  const zoneError = '`weekly` must be a time zone, such as UTC or Europe/Berlin'
  const silence = strictMappingSchema(
    zod,
    {
      name: nameSchema(zod, 'a silence'),
      rule: ruleSchema(zod, { rule: referenceSchema(zod, 'rule', 'a threshold rule') }).nullish(),
      from: timeSchema(zod, 'from').nullish(),
      until: timeSchema(zod, 'until'),
      weekly: string(zoneError)
        .refine((zone) => findZoneOffset({ region: zone.toLowerCase() }, 0) !== undefined, zoneError)
        .nullish(),
      comment: noteSchema(zod, 'comment').nullish(),
      by: noteSchema(zod, 'by').nullish(),
      change: referenceSchema(zod, 'change', 'a change').nullish(),
    },
    'a silence must be a mapping with the keys `name`, `rule` and `until`',
  )
    .refine(
      ({ from, until }) => (parseIsoTime(from ?? '') ?? -Infinity) < (parseIsoTime(until) ?? Infinity),
      {
        path: ['until'],
        message: '`until` must be later than `from`',
      },
    )
    .refine(
      ({ from, until, weekly }) =>
        !weekly || parseIsoTime(until)! - (parseIsoTime(from ?? '') ?? 0) < WEEK_MS,
      {
        path: ['weekly'],
        message: 'a weekly silence needs `from`, and must be shorter than a week',
      },
    )
  const list = <Entry extends z.ZodType>(name: string, entry: Entry) =>
    array(entry, `\`${name}\` must be a list`).nullish()
  return configFileSchema(zod, {
    'netq-notifier': notifier.nullish(),
    'notifier-integrations': list('notifier-integrations', integrationSchema(zod)),
    'notifier-filters': list('notifier-filters', filter),
    'notifier-silences': list('notifier-silences', silence),
  })
}

export type NotifierConfigFile = z.infer<ReturnType<typeof notifierFileSchema>>

/** The console works only at the root of its origin. */
function consoleUrlSchema({ string }: typeof z) {
  const message =
    '`console_url` must be an https:// URL without a path, such as https://netq.example.net:9443'
  return string(message).refine(
    (url) => /^https:\/\/[\w.:[\]-]{1,260}\/?$/i.test(url) && URL.canParse(url),
    message,
  )
}

function ruleSchema<Extra extends Record<string, z.ZodType>>(zod: typeof z, extraKeys: Extra) {
  const value = (key: keyof FilterRule) => {
    const message = `\`${key}\` must be a regular expression`
    return zod
      .string(message)
      .max(1000, `\`${key}\` must be at most 1000 characters`)
      .superRefine((pattern, context) => {
        const isSelector = key === 'hostname' && isLabelSelector(pattern) && isNodePattern(pattern)
        const problem = isSelector ? undefined : validateRegex(pattern)
        if (problem) context.addIssue({ code: 'custom', message: `\`${key}\` ${problem}` })
        else if (key === 'severity' && /^[a-z]+$/i.test(pattern) && !isSeverity(pattern)) {
          const message = `\`severity\` must be one of ${SEVERITIES.join(', ')}, or a regular expression`
          context.addIssue({ code: 'custom', message })
        }
      })
  }
  const shape = Object.fromEntries(FILTER_RULE_KEYS.map((key) => [key, value(key)] as const)) as Record<
    FilterRuleKey,
    ReturnType<typeof value>
  >
  const message = '`rule` must map keys to regular expressions, such as hostname: leaf.*'
  return strictMappingSchema(zod, { ...shape, ...extraKeys }, message).partial()
}

const isSeverity = (text: string) => SEVERITIES.some((known) => known === text.toUpperCase())

function nameSchema({ string }: typeof z, subject: string) {
  const message = `${subject} requires a \`name\` of up to 64 printable characters`
  return string(message).regex(/^[^\0-\x1f\x7f]{1,64}$/, message)
}

function referenceSchema({ string }: typeof z, key: string, subject: string) {
  const message = `\`${key}\` must be the name of ${subject}`
  return string(message).regex(/^[\w.-]{1,64}$/, message)
}

function timeSchema({ string }: typeof z, key: string) {
  const message = `\`${key}\` must be a time such as 2026-11-23T18:00:00Z`
  return string(message).refine((text) => parseIsoTime(text) !== undefined, message)
}

function noteSchema({ string }: typeof z, key: string) {
  const message = `\`${key}\` must be text of at most ${MAX_COMMENT_CHARS} characters`
  return string(message).max(MAX_COMMENT_CHARS, message)
}
