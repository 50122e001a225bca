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
const LONGEST_NAME = 1000

/** Whether a name is the one that was asked for, fits the pattern that was (text/parse/glob.ts), or none was. */
export function createNameFilter(args: QueryArguments, argument: string): (name: unknown) => boolean {
  const pattern = stringArgument(args, argument)
  if (pattern === undefined) return () => true
  const fits = compileGlob(pattern)
  return (name) => name === pattern || (typeof name === 'string' && name.length <= LONGEST_NAME && fits(name))
}

interface Named {
  /** What it is called in a sentence. */
  readonly what: string
  /** The field that has it, by its name in one table or another. */
  readonly fields: readonly string[]
}
const anInterface: Named = { what: 'interface', fields: ['interface'] }

/** The arguments that name something that rows have, of whatever table. */
const NAMED: Readonly<Record<string, Named>> = {
  'remote-interface': anInterface,
  'remote-physical-interface': anInterface,
  'physical-port': anInterface,
  interface: anInterface,
  state: { what: 'state', fields: ['state'] },
  'text-vni': { what: 'VNI', fields: ['vni'] },
  'egress-port': { what: 'egress port', fields: ['egressPort'] },
  kind: { what: 'interface kind', fields: ['kind'] },
  vrf: { what: 'VRF', fields: ['vrf'] },
  name: { what: 'name', fields: ['service', 'name'] },
  mac: { what: 'MAC address', fields: ['macAddress'] },
  'bgp-session': { what: 'neighbor', fields: ['peerName'] },
  'area-id': { what: 'area', fields: ['area'] },
  'bfd-peer': { what: 'peer', fields: ['peer'] },
  'number-asn': { what: 'AS number', fields: ['peerAsn'] },
  vendor: { what: 'vendor', fields: ['vendor'] },
  model: { what: 'model', fields: ['model'] },
  'model-id': { what: 'model ID', fields: ['modelId'] },
  version: { what: 'version', fields: ['version'] },
  arch: { what: 'architecture', fields: ['arch'] },
  transport: { what: 'transport', fields: ['transport'] },
  image: { what: 'image', fields: ['image'] },
  'memory-type': { what: 'type', fields: ['type'] },
}

/** What an argument names, and the field of a table that has it; undefined: none has. */
export function findArgumentField(
  table: Table,
  argument: string,
): { what: string; field: string } | undefined {
  const named = Object.hasOwn(NAMED, argument) ? NAMED[argument] : undefined
  const field = named?.fields.find((one) => table.fields.includes(one))
  return named && field !== undefined ? { what: named.what, field } : undefined
}

/** Whether a value is the one that was asked for, or none was. */
export function matchesFilter(asked: string | number | undefined, value: unknown): boolean {
  return asked === undefined || asked === value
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
    const other = prefix.version === 4 ? 'ip' : 'ipv6'
    throw new Error(`${text} is an IPv${prefix.version} address; use "show ${other} ..."`)
  }
  return prefix
}

/**
 * Whether an interface's address is asked for: an address (however long its prefix on the interface), an
 * address with its prefix length, or a prefix, which asks for every address in it.
 */
export function matchesAddressFilter(asked: IpPrefix | undefined, address: IpPrefix): boolean {
  if (!asked) return true
  if (hasHostBits(asked)) return asked.bits === address.bits && asked.length === address.length
  return containsPrefix(asked, { ...address, length: address.version === 4 ? 32 : 128 })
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
