import { isIP } from 'node:net'
import { LINK_STATES } from '../tables/link/link.ts'
import { parseFingerprintPrefix } from '../text/net/fingerprint.ts'
import { parsePrefix } from '../text/net/ip.ts'
import {
  DURATION_EXAMPLES,
  isSnapshotName,
  parseDuration,
  parseIsoTime,
  parseTime,
  TIME_EXAMPLES,
  TIME_OR_SNAPSHOT_EXAMPLES,
} from '../text/parse/time.ts'

/** What help and completion know of a value. */
export interface Value {
  /** What it is and its limits, for the help: one line, without a full stop. */
  readonly about: string
  /** Of what the names are that it may be; `chosen`: of the kind of thing whose word stands before it. */
  readonly names?:
    | 'hosts'
    | 'servers'
    | 'backups'
    | 'tokens'
    | 'moments'
    | 'suppressions'
    | 'validations'
    | 'enrolmentTokens'
    | 'asking'
    | 'integrations'
    | 'filter'
    | 'chosen'
  /** Whether it is several of these, with commas between them. */
  readonly isList?: true
  /** All that it can be, where these are few. */
  readonly choices?: readonly string[]
}

/** What a value must look like: known by its name in the usage line. */
export interface Kind {
  accepts(word: string): boolean
  /** Completes `x is not ...`. */
  readonly is: string
  /**
   * Words that look like such a value, mistyped ones too. A plain value of the same line leaves them alone:
   * it would be taken for an interface's name, and the answer would be that nothing was found.
   */
  readonly resembles?: RegExp
}

const addressLike = /^(\d+\.[\d.]*|[\da-f.]*:[\da-f:.]*)(\/[\d.]*)?$/i

const host: Kind = {
  accepts: (word) => /^[\w.*?[\]!-]+$/.test(word) && isPlainWord(word),
  is: 'a host name',
}
const mac: Kind = {
  accepts: (word) => /^[\da-f]{2}(:[\da-f]{2}){5}$/i.test(word),
  is: 'a MAC address such as 00:02:00:00:00:11',
  resembles: /^[\da-f]{1,4}([:.-][\da-f]{1,4}){2,5}$/i,
}
const time: Kind = { accepts: (word) => parseTime(word, 0) !== undefined, is: `a time: ${TIME_EXAMPLES}` }
const moment: Kind = {
  accepts: (word) => time.accepts(word) || isSnapshotName(word),
  is: `a time: ${TIME_OR_SNAPSHOT_EXAMPLES}`,
}

const kinds: Readonly<Record<string, Kind>> = {
  ip: { accepts: (word) => isIP(word) !== 0, is: 'an IP address', resembles: addressLike },
  'ip/prefixlen': {
    accepts: (word) => word.includes('/') && parsePrefix(word) !== undefined,
    is: 'an address with a prefix length such as 10.0.0.0/24',
    resembles: addressLike,
  },
  mac,
  fingerprint: {
    accepts: (word) => parseFingerprintPrefix(word) !== undefined,
    is: 'the first 8 pairs, or more, of a fingerprint such as 0A:1B:2C:3D:4E:5F:60:71',
  },
  time,
  'text-time': moment,
  'text-endtime': moment,
  end: {
    accepts: (word) => parseIsoTime(word) !== undefined,
    is: 'a time to come such as 2026-11-23T18:00:00Z',
  },
  span: {
    accepts: (word) => parseDuration(word) !== undefined,
    is: `a length of time: ${DURATION_EXAMPLES}`,
  },
  retention: {
    accepts: (word) => /^[1-9]\d{0,5}(d|GB)$/.test(word),
    is: 'whole days or gigabytes such as 90d or 20GB',
  },
  hostname: host,
  hostnames: {
    accepts: (word) => word.split(',').every((one) => host.accepts(one)),
    is: 'host names with commas between them',
  },
  sql: {
    accepts: (word) => /\S\s+\S/.test(word),
    is: 'SQL in quotes, such as "select * from bgp"',
  },
  addresses: {
    accepts: (word) => word.split(',').every((one) => isIP(one) !== 0 || mac.accepts(one)),
    is: 'IP or MAC addresses with commas between them',
    resembles: addressLike,
  },
  tests: {
    accepts: (word) => /^\d{1,2}(-\d{1,2})?(,\d{1,2}(-\d{1,2})?)*$/.test(word),
    is: 'numbers of tests such as 0,2-4',
  },
  source: {
    accepts: (word) =>
      isIP(word) !== 0 || mac.accepts(word) || (/^\w[\w.-]*$/.test(word) && !addressLike.test(word)),
    is: 'a host name, an IP address or a MAC address',
  },
}

const aMoment: Value = { about: moment.is, names: 'moments' }
const anInterface: Value = { about: "an interface, or a pattern: swp1, 'swp*', 'swp[1-4]'" }

/**
 * The values of the usage lines by their names; those of one command alone are in its declaration
 * (command.ts).
 */
const values: Readonly<Record<string, Value>> = {
  hostname: { about: "a host, or a pattern: leaf01, 'leaf*', 'leaf0[1-3]'", names: 'hosts' },
  hostnames: { about: "hosts, or patterns: leaf01,leaf02,'spine*'", names: 'hosts', isList: true },
  tests: { about: 'numbers of tests, as the answer has them: 0,2-4' },
  'text-time': aMoment,
  'text-endtime': aMoment,
  source: { about: 'who sends: a host, an IP address or a MAC address', names: 'hosts' },
  'remote-interface': anInterface,
  'remote-physical-interface': anInterface,
  'physical-port': anInterface,
  interface: anInterface,
  state: { about: LINK_STATES.join(', '), choices: LINK_STATES },
  'text-vni': { about: 'the number of a VXLAN: 104001' },
  'egress-port': { about: 'an interface, or a pattern: macs that are reached by it' },
  kind: { about: "the kernel's name of a kind: ipip, tun, ipvlan" },
  vrf: { about: 'the name of a VRF; default is the one without a name' },
  ip: { about: 'an IPv4 or IPv6 address' },
  'ip/prefixlen': { about: 'a prefix: 10.0.0.0/24' },
  mac: { about: 'a MAC address: 00:02:00:00:00:11' },
  'bgp-session': { about: 'a peer: its interface, its address, or its host name' },
  'area-id': { about: 'an area: 0.0.0.1, or 1' },
  'bfd-peer': { about: 'a peer: its address, or the interface to it' },
  'number-asn': { about: 'the number of an autonomous system, of either side: 65020' },
  name: { about: 'a name as the screen has it, or a pattern' },
  vendor: { about: 'as the screen has it, in capitals or not' },
  model: { about: 'as the screen has it, in capitals or not' },
  'model-id': { about: 'as the screen has it, in capitals or not: BCM56960' },
  version: { about: 'all that begins with it: 3.7 is every 3.7.x' },
  arch: { about: 'an architecture: x86_64' },
  transport: { about: 'how it is attached: sata, nvme, usb' },
  image: { about: "an image, or a pattern: 'nginx:*'" },
  namespace: { about: 'a namespace of containerd: k8s.io' },
  network: { about: 'a network as the screen has it: bridge, host' },
  table: { about: 'a table of netq query show tables' },
  'memory-type': { about: 'as the screen has it: DDR4' },
}

/** What is known of a value by its name alone; undefined where its command has to say it. */
export function valueNamed(name: string): Value | undefined {
  const known = Object.hasOwn(values, name) ? values[name] : undefined
  const kind = known ? undefined : kindOf(name)
  return kind ? { about: kind.is } : known
}

/** The range that a value's name is: `1-4096`; undefined: it is none. */
export function rangeOf(name: string): { readonly low: number; readonly high: number } | undefined {
  const [, low, high] = /^(\d+)-(\d+)$/.exec(name) ?? []
  return low === undefined ? undefined : { low: Number(low), high: Number(high) }
}

/**
 * The kind of a value by its name, or undefined where any word will do. `<1-4096>` is a whole number in that
 * range.
 */
export function kindOf(name: string): Kind | undefined {
  const known = kinds[name]
  const range = known ? undefined : rangeOf(name)
  if (!range) return known
  const { low, high } = range
  return {
    accepts: (word) => /^\d{1,15}$/.test(word) && Number(word) >= low && Number(word) <= high,
    is: `a number from ${low} to ${high}`,
  }
}

/** A word that is not empty and does not look like an option: netq has no options inside its commands. */
export function isPlainWord(word: string): boolean {
  return word !== '' && !word.startsWith('-')
}
