import { z } from 'zod'
import { containsSubnet, type IpPrefix, isRoutable, parsePrefix } from '../../base/text/net/ip.ts'
import type { SchemaOutput } from '../values/schemas.ts'

/**
 * The pairs that the master assigns to an agent. They are stored, and sent in the reply to a heartbeat, as
 * `<version> <JSON list>`.
 */

/** Sent instead of an assignment while probes are off. It is also its own version. */
export const PROBES_OFF = 'off'

export const MAX_ASSIGNED_PAIRS = 20
/** An agent runs one fping process per source address. */
export const MAX_ASSIGNED_SOURCES = 6

/** IPv4 link-local addresses, which include cloud metadata services, and IPv4-mapped addresses. */
const EXCLUDED_RANGES = ['169.254.0.0/16', '::ffff:0:0/96']
let excludedPrefixes: readonly IpPrefix[] | undefined

function isProbeable(address: IpPrefix): boolean {
  excludedPrefixes ??= EXCLUDED_RANGES.map((text) => parsePrefix(text)!)
  return isRoutable(address) && !excludedPrefixes.some((prefix) => containsSubnet(prefix, address))
}

export const probeAddressSchema = z
  .string()
  .max(45)
  .refine((text) => {
    const address = text.includes('/') ? undefined : parsePrefix(text)
    return address !== undefined && isProbeable(address)
  }, 'not a unicast address')

export const probePairSchema = z.object({
  vrf: z.string().regex(/^\w[\w.-]{0,14}$/),
  source: probeAddressSchema,
  target: probeAddressSchema,
  targetHostname: z.string().regex(/^[\w.-]{1,253}$/),
  kind: z.enum(['host', 'loopback', 'vtep']),
})
export type AssignedPair = SchemaOutput<typeof probePairSchema>

export const assignedPairsSchema = z
  .array(probePairSchema)
  .max(MAX_ASSIGNED_PAIRS)
  .refine(
    (pairs) => pairs.every(({ source, target }) => source.includes(':') === target.includes(':')),
    'a pair mixes IPv4 and IPv6',
  )
  .refine(
    (pairs) => new Set(pairs.map(({ vrf, source }) => `${vrf} ${source}`)).size <= MAX_ASSIGNED_SOURCES,
    'too many source addresses',
  )

/** They count toward `MAX_ASSIGNED_PAIRS`. */
export const MAX_FLOW_PROBES = 4

/** The probe of an intent rule: a TCP connection, or without a port a ping. */
export const flowProbeSchema = probePairSchema
  .pick({ vrf: true, source: true, target: true })
  .extend({ kind: z.literal('flow'), port: z.int().min(1).max(65_535).nullable() })
export type FlowProbe = SchemaOutput<typeof flowProbeSchema>

export const assignmentSchema = z
  .array(z.discriminatedUnion('kind', [probePairSchema, flowProbeSchema]))
  .max(MAX_ASSIGNED_PAIRS)
  .transform((all) => ({
    pairs: all.filter((one) => one.kind !== 'flow'),
    flows: all.filter((one) => one.kind === 'flow'),
  }))
  .pipe(z.object({ pairs: assignedPairsSchema, flows: z.array(flowProbeSchema).max(MAX_FLOW_PROBES) }))

/** Splits an assignment into its version and its unvalidated JSON. */
export function splitAssignment(text: string): { readonly version: string; readonly json: string } {
  const [, version = '', json = ''] = /^(\S{0,40}) ?(.*)$/s.exec(text)!
  return { version, json }
}

/** Equals the key of the pair's row in the `probe` table. */
export const toPairKey = ({ vrf, source, target }: Pick<AssignedPair, 'vrf' | 'source' | 'target'>): string =>
  `${vrf} ${source} ${target}`
