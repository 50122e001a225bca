/** A hardware profile: where a make keeps what the standard MIBs lack. */

import * as z from 'zod'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import { namedRecordSchema } from '../framework/named-setting.ts'

export const MAX_PROFILES = 100
const MAX_SOURCES = 30

const mapping = <Shape extends z.core.$ZodLooseShape>(shape: Shape) =>
  z.strictObject(shape, `expected the keys ${Object.keys(shape).join(', ')}`)
const listOf = <T extends z.ZodType>(item: T) => z.array(item, 'expected a list').min(1).max(MAX_SOURCES)

const OID_RULE = 'expected a numeric OID such as 1.3.6.1.4.1.9.9.13.1.4.1.3; `snmptranslate -On` prints it'
const oid = z
  .string(OID_RULE)
  .regex(/^\.?1\.[0-3](\.(0|[1-9]\d{0,9})){1,60}$/, OID_RULE)
  .overwrite((text) => text.replace(/^\./, ''))
/** A scalar is read as a column with the one row 0. */
const column = oid.overwrite((text) => text.replace(/\.0$/, ''))
const optionalColumn = column.exactOptional()
const globs = listOf(z.string('expected a value or a glob').max(100))
const scale = z.number('`scale` must be a number').positive().exactOptional()

const selection = {
  /** Each condition tests a column of the row or, without `oid`, its index. */
  where: listOf(
    mapping({ oid: optionalColumn, is: globs.exactOptional(), not: globs.exactOptional() }).refine(
      ({ is, not }) => is ?? not,
      'a condition needs `is` or `not`',
    ),
  ).exactOptional(),
}

export const STATE_PATTERN = /^(ok|high|crit|bad|empty|unknown)(?: \(([ -~]{1,60})\))?$/
const STATE_RULE = 'a state is ok, high, crit, bad, empty or unknown, and may have a reason: bad (no input)'

const sensorSchema = mapping({
  type: z.literal(['temp', 'fan', 'psu'], '`type` must be temp, fan or psu'),
  ...selection,
  /** Without a name, a sensor is called by the label, or its type, and its index. */
  name: optionalColumn,
  label: z
    .string()
    .regex(/^[!-~][ -~]{0,39}$/, '`label` must be 1 to 40 plain characters')
    .exactOptional(),
  description: optionalColumn,
  /** In °C, RPM or W, after `scale`, like the two limits. */
  value: optionalColumn,
  scale,
  high: optionalColumn,
  crit: optionalColumn,
  state: optionalColumn,
  /** By the value of `state`, or `other`. */
  states: z
    .record(z.string().max(60), z.string(STATE_RULE).regex(STATE_PATTERN, STATE_RULE))
    .refine((states) => Object.keys(states).length <= 100, 'at most 100 states are allowed')
    .exactOptional(),
  /** The entry counts only if no earlier one has found a sensor of its type. */
  fallback: z.boolean().exactOptional(),
})
  .refine(({ value, state }) => value ?? state, 'a sensor needs `value` or `state`')
  .refine(({ state, states }) => !state === !states, '`state` and `states` need each other')

const cpuSchema = mapping({
  ...selection,
  percent: optionalColumn,
  idle: optionalColumn,
  /** The rows are the cores of one processor. Otherwise the busiest counts. */
  average: z.boolean().exactOptional(),
}).refine(({ percent, idle }) => !percent !== !idle, 'give either `percent` or `idle`')

const memorySchema = mapping({
  ...selection,
  percent: optionalColumn,
  used: optionalColumn,
  free: optionalColumn,
  total: optionalColumn,
  /** Bytes per unit, as a number or a column. */
  scale,
  unit: optionalColumn,
  /** Single objects that count as used, but that the system can reclaim. */
  caches: listOf(oid).exactOptional(),
  /** The part of the caches that it cannot reclaim, such as a tmpfs. */
  shared: oid.exactOptional(),
  /** The system's own figure, which replaces that estimate if the device has it. */
  available: oid.exactOptional(),
}).refine(
  ({ percent, used, free, total }) => percent ?? [used, free, total].filter(Boolean).length > 1,
  'give `percent`, or two of `used`, `free` and `total`',
)

const bgpSchema = mapping({
  /** `state` and `admin` are numbered as in BGP4-MIB. Without `address`, the index ends in it. */
  columns: mapping({
    state: column,
    ...{ admin: optionalColumn, local_as: optionalColumn, remote_as: optionalColumn },
    ...{ address: optionalColumn, interface: optionalColumn, vrf: optionalColumn },
  }),
  /** The code and subcode of the last error: two columns of numbers, or one of two bytes. */
  last_error: listOf(oid).exactOptional(),
  /** If the index starts with a routing instance: that of the default VRF. */
  default_instance: z.int().min(0).exactOptional(),
})

export const profileSchema = mapping({
  /** Prefixes of sysObjectID. */
  match: listOf(oid),
  sensors: listOf(sensorSchema).exactOptional(),
  cpu: listOf(cpuSchema).exactOptional(),
  memory: listOf(memorySchema).exactOptional(),
  bgp: listOf(bgpSchema).exactOptional(),
  /** The index starts with the local ifIndex. `enabled` is a scalar that is 1 while the protocol runs. */
  neighbors: listOf(mapping({ hostname: column, port: column, enabled: optionalColumn })).exactOptional(),
  /** The local ifIndex, for an LLDP table whose index lacks the port. */
  lldp_interface: optionalColumn,
})

export type Profile = z.infer<typeof profileSchema>
export type SensorSource = z.infer<typeof sensorSchema>
export type CpuSource = z.infer<typeof cpuSchema>
export type MemorySource = z.infer<typeof memorySchema>
export type BgpSource = z.infer<typeof bgpSchema>
export type Profiles = Readonly<Record<string, Profile>>

export const profilesSchema = z.record(
  z.string().regex(SETTING_NAME_PATTERN),
  profileSchema,
  'expected `profiles:` with a profile under each name',
)

/** A record of the Redis hash `c:profiles`. */
export const storedProfileSchema = namedRecordSchema.extend({ profile: profileSchema })
export type StoredProfile = z.infer<typeof storedProfileSchema>
