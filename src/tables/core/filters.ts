import { containsPrefix, hasHostBits, type IpPrefix, normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { compileGlob } from '../../text/parse/glob.ts'
import type { QueryArguments, Table } from './table.ts'

/** What each show of a table takes in its usage line: how it was at a moment, or what changed in a while. */
export const TIME_ARGS_USAGE = '[around <text-time>|changes [between <text-time> and <text-endtime>]]'

/** The text of an argument, or undefined if it was not given. */
export function stringArgument(args: QueryArguments, name: string): string | undefined {
  const value = args[name]
  return typeof value === 'string' ? value : undefined
}

/** No name has more letters, though any host may push one of a million; to try a pattern takes its length. */
const MAX_MATCHED_NAME_CHARS = 1000

/** Whether a name is the one that was asked for, fits the pattern that was (text/parse/glob.ts), or none was. */
export function createNameFilter(args: QueryArguments, argument: string): (name: unknown) => boolean {
  const pattern = stringArgument(args, argument)
  if (pattern === undefined) return () => true
  const matches = compileGlob(pattern)
  return (name) =>
    name === pattern || (typeof name === 'string' && name.length <= MAX_MATCHED_NAME_CHARS && matches(name))
}

interface ArgumentTarget {
  /** What it is called in a sentence. */
  readonly label: string
  /** The field that has it, by its name in one table or another. */
  readonly fields: readonly string[]
}
const INTERFACE_TARGET: ArgumentTarget = { label: 'interface', fields: ['interface'] }

/** The arguments that name something that rows have, of whatever table. */
const ARGUMENT_TARGETS: Readonly<Record<string, ArgumentTarget>> = {
  'remote-interface': INTERFACE_TARGET,
  'remote-physical-interface': INTERFACE_TARGET,
  'physical-port': INTERFACE_TARGET,
  interface: INTERFACE_TARGET,
  state: { label: 'state', fields: ['state'] },
  'text-vni': { label: 'VNI', fields: ['vni'] },
  'egress-port': { label: 'egress port', fields: ['egressPort'] },
  kind: { label: 'interface kind', fields: ['kind'] },
  vrf: { label: 'VRF', fields: ['vrf'] },
  name: { label: 'name', fields: ['service', 'name'] },
  mac: { label: 'MAC address', fields: ['macAddress'] },
  'bgp-session': { label: 'neighbor', fields: ['peerName'] },
  'area-id': { label: 'area', fields: ['area'] },
  'bfd-peer': { label: 'peer', fields: ['peer'] },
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

/** What an argument names, and the field of a table that has it; undefined: none has. */
export function findArgumentField(
  table: Table,
  argument: string,
): { label: string; field: string } | undefined {
  const target = Object.hasOwn(ARGUMENT_TARGETS, argument) ? ARGUMENT_TARGETS[argument] : undefined
  const field = target?.fields.find((candidate) => table.fields.includes(candidate))
  return target && field !== undefined ? { label: target.label, field } : undefined
}

/** Whether a value is the one that was asked for, or none was. */
export function matchesFilter(wanted: string | number | undefined, value: unknown): boolean {
  return wanted === undefined || wanted === value
}

/**
 * The argument `<ip>` or `<ip/prefixlen>`, or undefined if neither was given.
 * Throws an Error with one sentence if it is not an address or prefix of this version.
 */
export function parsePrefixArgument(args: QueryArguments, version: 4 | 6): IpPrefix | undefined {
  const text = stringArgument(args, 'ip') ?? stringArgument(args, 'ip/prefixlen')
  if (text === undefined) return undefined
  const prefix = parsePrefix(normalizeIp(text))
  if (!prefix) throw new Error(`invalid IPv${version} address or prefix "${text}"`)
  if (prefix.version !== version) {
    const family = prefix.version === 4 ? 'ip' : 'ipv6'
    throw new Error(`${text} is an IPv${prefix.version} address; use "show ${family} ..."`)
  }
  return prefix
}

/**
 * Whether an interface's address is asked for: an address (however long its prefix on the interface), an
 * address with its prefix length, or a prefix, which asks for every address in it.
 */
export function matchesAddressFilter(wanted: IpPrefix | undefined, address: IpPrefix): boolean {
  if (!wanted) return true
  if (hasHostBits(wanted)) return wanted.bits === address.bits && wanted.length === address.length
  return containsPrefix(wanted, { ...address, length: address.version === 4 ? 32 : 128 })
}

/**
 * The argument `<mac>` in the kernel's spelling. Throws an Error with one sentence if it is no MAC address.
 */
export function parseMacArgument(args: QueryArguments): string | undefined {
  const text = stringArgument(args, 'mac')?.toLowerCase()
  if (text !== undefined && !/^[\da-f]{2}(:[\da-f]{2}){5}$/.test(text))
    throw new Error(`invalid MAC address "${text}": expected a value such as 44:38:39:00:00:5d`)
  return text
}

/** The argument `<1-4096>` of `vlan`. Throws an Error with one sentence if it is no such number. */
export function parseVlanArgument(args: QueryArguments): number | undefined {
  const text = stringArgument(args, '1-4096')
  if (text === undefined) return undefined
  const vlan = /^\d{1,4}$/.test(text) ? Number(text) : 0
  if (vlan < 1 || vlan > 4096) throw new Error(`invalid VLAN ID "${text}": expected a number from 1 to 4096`)
  return vlan
}
