import { z } from 'zod'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { formatDuration } from '../../../base/text/format/duration.ts'
import { parseDuration } from '../../../base/text/parse/time.ts'
import { findPlaceholderType } from '../../../protocol/grammar/placeholder-types.ts'
import { checkNames, toWireCheckName } from '../../../protocol/query/check-specs.ts'
import type { NamedSettingRecord } from '../../../settings/framework/named-setting.ts'
import { INTENT_PROTOCOLS } from '../../../settings/intent/schema.ts'
import { TRACE_CHECK } from '../../../settings/validations/saved-trace.ts'
import { type ScheduledValidation, validationSetting } from '../../../settings/validations/schema.ts'
import { getStringArgument } from '../../../tables/core/filters.ts'
import { describeChoice, describeText, parseArgument, parseTestNumbers } from '../framework/field-schemas.ts'
import { defineRecordSection } from '../framework/records.ts'
import { omitEmpty, refuse, type Section } from '../framework/section.ts'

/** The options of a trace that take a value: the keyword in a command and in a file, and its argument. */
const TRACE_OPTIONS = {
  vlan: '1-4096',
  vrf: 'vrf',
  protocol: 'ip-protocol',
  port: 'dst-port',
  'source-port': 'src-port',
  size: 'packet-size',
} as const

const describeNumber = (key: string, hint: string) => z.int(`\`${key}\` must be a number`).describe(hint)

const traceSchema = strictMappingSchema(
  z,
  {
    to: describeText('to', 'a hostname, an IP address, or a MAC address with a vlan').optional(),
    from: describeText('from', 'a hostname, an IP address or a MAC address').optional(),
    vlan: describeNumber('vlan', 'that of the MAC address').optional(),
    vrf: describeText('vrf', 'the name of a VRF').optional(),
    protocol: describeChoice('protocol', INTENT_PROTOCOLS).optional(),
    port: describeNumber('port', 'the destination port').optional(),
    'source-port': describeNumber('source-port', 'the source port').optional(),
    size: describeNumber('size', 'the size of the packet, in bytes').optional(),
    bidir: z.boolean('`bidir` must be true or false').optional(),
  },
  '`trace` must be a mapping with the keys `to` and `from`',
)
type Trace = z.infer<typeof traceSchema>

const entrySchema = strictMappingSchema(
  z,
  {
    check: describeText('check', 'the name of a check, such as bgp')
      .meta({ examples: checkNames })
      .optional(),
    every: describeText('every', 'a duration of at least a minute, such as 5m'),
    include: describeText('include', 'test numbers, such as 0,2-4').optional(),
    exclude: describeText('exclude', 'test numbers, such as 0,2-4').optional(),
    hostnames: z.array(z.string(), '`hostnames` must be a list of names, patterns or labels').optional(),
    trace: traceSchema.optional(),
  },
  'a validation must be a mapping with the keys `check` and `every`',
)
type Entry = z.infer<typeof entrySchema>
type Arguments = ScheduledValidation['args']

function toTrace(args: Arguments): Trace {
  const read = (name: string) => getStringArgument(args, name)
  const readNumber = (name: string) => (read(name) === undefined ? undefined : Number(read(name)))
  return omitEmpty({
    to: read('mac') ?? read('ip') ?? read('target'),
    from: read('source'),
    vlan: readNumber(TRACE_OPTIONS.vlan),
    vrf: read(TRACE_OPTIONS.vrf),
    protocol: read(TRACE_OPTIONS.protocol)?.toLowerCase() as Trace['protocol'],
    port: readNumber(TRACE_OPTIONS.port),
    'source-port': readNumber(TRACE_OPTIONS['source-port']),
    size: readNumber(TRACE_OPTIONS.size),
    bidir: args.bidir === true ? true : undefined,
  })
}

function toEntry({ check, every, args }: ScheduledValidation): Entry {
  if (check === TRACE_CHECK) return { every: formatDuration(every), trace: toTrace(args) }
  return omitEmpty({
    check,
    every: formatDuration(every),
    [args.exclude === undefined ? 'include' : 'exclude']: getStringArgument(args, 'tests'),
    hostnames: getStringArgument(args, 'hostnames')?.split(','),
  })
}

/** Returns the arguments as `netq add trace` stores them: each keyword is a flag, next to its value. */
function toTraceArguments(trace: Trace): Arguments {
  const { to, from } = trace
  if (to === undefined || from === undefined) refuse('a trace needs `to` and `from`')
  const args: Record<string, string | true> = {
    ...parseDestination(to, trace.vlan !== undefined),
    source: parseArgument('from', 'source', from),
  }
  for (const [key, argument] of Object.entries(TRACE_OPTIONS)) {
    const value = trace[key as keyof typeof TRACE_OPTIONS]
    if (value === undefined) continue
    args[key] = true
    args[argument] = parseArgument(key, argument, String(value))
  }
  return trace.bidir ? { ...args, bidir: true } : args
}

function parseDestination(text: string, hasVlan: boolean): Arguments {
  if (hasVlan) return { mac: parseArgument('to', 'mac', text) }
  const argument =
    ['ip', 'target'].find((name) => findPlaceholderType(name)!.accepts(text)) ??
    refuse('`to` must be a hostname, an IP address, or a MAC address with a `vlan`')
  return { [argument]: parseArgument('to', argument, text) }
}

function toCheckArguments({ include, exclude, hostnames = [] }: Entry): Arguments {
  if (include !== undefined && exclude !== undefined) refuse('give `include` or `exclude`, not both')
  const keyword = include === undefined ? 'exclude' : 'include'
  const tests = include ?? exclude
  return {
    ...(tests !== undefined && { [keyword]: true, tests: parseTestNumbers(keyword, tests) }),
    ...(hostnames.length > 0 && { hostnames: hostnames.join(',') }),
  }
}

function toRecord(entry: Entry, base: NamedSettingRecord): ScheduledValidation {
  const { trace } = entry
  const every = parseDuration(entry.every) ?? refuse('`every` must be a duration such as 5m')
  const check = toWireCheckName(entry.check?.toLowerCase()) ?? TRACE_CHECK
  if ((check === TRACE_CHECK) !== (trace !== undefined))
    refuse('give either `check` with the name of a check, or `trace` with `to` and `from`')
  const checkArguments = toCheckArguments(entry)
  if (trace && Object.keys(checkArguments).length > 0)
    refuse('a trace takes no `include`, `exclude` or `hostnames`')
  const args = trace ? toTraceArguments(trace) : checkArguments
  return validationSetting.parseRequest(base, { check, every, args })
}

export const validationsSection: Section<Entry> = defineRecordSection(validationSetting, {
  summary: 'The named views of checks and traces, besides the built-in ones.',
  entrySchema,
  hostsField: 'hostnames',
  toEntry,
  toRecord,
})
