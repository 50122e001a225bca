import { type IpPrefix, parsePrefix } from '../../base/text/net/ip.ts'
import { compileAddressGlob, parseTypedMac, parseTypedPrefix } from '../../base/text/net/typed-address.ts'
import type { QueryArguments, Table, TableQuerySpec } from './table.ts'

/** The usage fragment for the arguments that every table query accepts. */
export const COMMON_QUERY_USAGE =
  '[around <text-time>|changes [between <text-time> and <text-endtime>]] [count] [json]'

/** Returns an argument's value, or undefined if it is absent or a bare keyword. */
export function getStringArgument(args: QueryArguments, name: string): string | undefined {
  const value = args[name]
  return typeof value === 'string' ? value : undefined
}

/** Longer names skip glob matching, whose cost grows with the length: an agent can push any name. */
const MAX_MATCHED_NAME_CHARS = 1000

/** Creates a predicate for a name, address or glob. It accepts everything if the argument is absent. */
export function createNameFilter(args: QueryArguments, argument: string): (name: unknown) => boolean {
  const pattern = getStringArgument(args, argument)
  if (pattern === undefined) return () => true
  const matches = compileAddressGlob(pattern)
  return (name) =>
    name === pattern || (typeof name === 'string' && name.length <= MAX_MATCHED_NAME_CHARS && matches(name))
}

/** Scripts see `label` in a warning's JSON facts. `fields` are candidates: names differ between tables. */
type ArgumentTarget = { readonly label: string; readonly fields: readonly string[] }
type ArgumentField = { label: string; field: string }
const INTERFACE_TARGET: ArgumentTarget = { label: 'interface', fields: ['interface'] }

/** Maps the arguments that filter on a row field to that field, for all tables. */
const ARGUMENT_TARGETS: Readonly<Record<string, ArgumentTarget>> = {
  'remote-interface': INTERFACE_TARGET,
  'remote-physical-interface': INTERFACE_TARGET,
  'physical-port': INTERFACE_TARGET,
  interface: INTERFACE_TARGET,
  state: { label: 'state', fields: ['state'] },
  'text-vni': { label: 'VNI', fields: ['vni'] },
  'egress-port': { label: 'egress port', fields: ['egressPort'] },
  kind: { label: 'kind of interfaces', fields: ['kind'] },
  vrf: { label: 'VRF', fields: ['vrf'] },
  name: { label: 'name', fields: ['service', 'name'] },
  mac: { label: 'MAC address', fields: ['macAddress'] },
  'bgp-session': { label: 'neighbor', fields: ['peerName'] },
  'area-id': { label: 'area', fields: ['area'] },
  'bfd-peer': { label: 'peer', fields: ['peer'] },
  'probe-target': { label: 'target', fields: ['target'] },
  'probe-state': { label: 'state', fields: ['state'] },
  'number-asn': { label: 'AS number', fields: ['peerAsn'] },
  vendor: { label: 'vendor', fields: ['vendor'] },
  model: { label: 'model', fields: ['model'] },
  'model-id': { label: 'model ID', fields: ['modelId'] },
  version: { label: 'version', fields: ['version'] },
  arch: { label: 'architecture', fields: ['arch'] },
  transport: { label: 'transport', fields: ['transport'] },
  image: { label: 'image', fields: ['image'] },
  'memory-type': { label: 'type', fields: ['type'] },
}

/** Returns the field of `table` that an argument filters on and its label, or undefined if there is none. */
export function findArgumentField(table: Table, argument: string): ArgumentField | undefined {
  const target = Object.hasOwn(ARGUMENT_TARGETS, argument) ? ARGUMENT_TARGETS[argument] : undefined
  const field = target?.fields.find((candidate) => table.fields.includes(candidate))
  return target && field !== undefined ? { label: target.label, field } : undefined
}

/** Returns true if no filter value was given or `value` equals it. */
export function matchesFilter(wanted: string | number | undefined, value: unknown): boolean {
  return wanted === undefined || wanted === value
}

/** Builds the row filter of a query whose only argument is a name or glob for `field`. */
export function filterByName(argument: string, field: string): NonNullable<TableQuerySpec['filter']> {
  return (args) => {
    const matches = createNameFilter(args, argument)
    return ({ row }) => matches(row[field])
  }
}

/** Parses the `<ip>` or `<ip/prefixlen>` argument. Throws if it is invalid or of the other IP version. */
export function parsePrefixArgument(args: QueryArguments, version: 4 | 6): IpPrefix | undefined {
  const text = getStringArgument(args, 'ip') ?? getStringArgument(args, 'ip/prefixlen')
  if (text === undefined) return undefined
  // `parseTypedPrefix` would turn an IPv4-mapped address into IPv4.
  const prefix = (version === 6 && parsePrefix(text)) || parsePrefix(parseTypedPrefix(text) ?? '')
  if (!prefix) throw new Error(`invalid IPv${version} address or prefix "${text}"`)
  if (prefix.version !== version) {
    const family = prefix.version === 4 ? 'ip' : 'ipv6'
    throw new Error(`${text} is an IPv${prefix.version} address; use "show ${family} ..."`)
  }
  return prefix
}

/** Returns the `<mac>` argument in lowercase, as the kernel prints it. Throws if it is invalid. */
export function parseMacArgument(args: QueryArguments): string | undefined {
  const text = getStringArgument(args, 'mac')
  const mac = parseTypedMac(text ?? '')
  if (text !== undefined && mac === undefined)
    throw new Error(`invalid MAC address "${text}": expected a value such as 44:38:39:00:00:5d`)
  return mac
}

/** Parses the `<1-4096>` argument of `vlan`. Throws if it is invalid. */
export function parseVlanArgument(args: QueryArguments): number | undefined {
  const text = getStringArgument(args, '1-4096')
  if (text === undefined) return undefined
  const vlan = /^\d{1,4}$/.test(text) ? Number(text) : 0
  if (vlan < 1 || vlan > 4096) throw new Error(`invalid VLAN ID "${text}": expected a number from 1 to 4096`)
  return vlan
}
