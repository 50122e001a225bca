import { isIP } from 'node:net'
import { parseFingerprintPrefix } from '../../base/text/net/fingerprint.ts'
import { isKubeServiceName } from '../../base/text/net/hostname.ts'
import {
  LABEL_KEY_PATTERN,
  LABEL_KEY_RULE,
  LABEL_VALUE_RULE,
  parseLabel,
} from '../../base/text/net/labels.ts'
import { findSelectorProblem, isNodePattern, splitLinkSelector } from '../../base/text/net/node-selector.ts'
import {
  explainInvalidIp,
  parseTypedHostAddress,
  parseTypedHostIp,
  parseTypedIp,
  parseTypedMac,
  parseTypedPrefix,
} from '../../base/text/net/typed-address.ts'
import {
  DURATION_EXAMPLES,
  isSnapshotName,
  parseDuration,
  parseEndTime,
  parseStartTime,
  parseTime,
  readTime,
  readTimeWords,
  TIME_FORMAT_EXAMPLES,
  TIME_OR_SNAPSHOT_EXAMPLES,
} from '../../base/text/parse/time.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import { PROBE_STATES } from '../../tables/l3/probe.ts'
import { LINK_STATES } from '../../tables/link/link.ts'

/** Help text and completion source for a `<value>` in a usage line. */
export interface PlaceholderHelp {
  /** One line of help, including any limits, without a trailing period. */
  readonly description: string
  /**
   * The list of names to complete from: `hosts`, `servers`, `backups`, or another that a daemon returns, such
   * as the `key` of a named setting. With `chosen`, the preceding keyword selects the list.
   */
  readonly completeFrom?: string
  /** The value is a comma-separated list. */
  readonly isList?: true
  /** All valid values, if there are only a few. */
  readonly choices?: readonly string[]
}

/** The format of a `<value>`, which its name in the usage line determines. */
export interface PlaceholderType {
  accepts(word: string): boolean
  /** A noun phrase that follows `x is not`. */
  readonly expected: string
  /**
   * Matches words that look like this type, even if malformed. Untyped values of the same command reject
   * them; otherwise a mistyped address would be parsed as an interface name and silently match nothing.
   */
  readonly resembles?: RegExp
  /** Set if the value may equal a keyword of the command. A keyword of its own must precede it. */
  readonly acceptsKeywords?: true
  /** Returns the canonical spelling of a valid value, or undefined to keep it as typed. */
  normalize?(word: string): string | undefined
  /** Returns the cause and the fix if an invalid value is a near miss, without a trailing period. */
  explain?(word: string): string | undefined
  /**
   * Returns true if several unquoted words form one value, valid or not.
   * @param before the preceding words of the command
   */
  joins?(words: readonly string[], before: readonly string[]): boolean
}

const ADDRESS_LIKE = /^(\d+\.[\d.]*|[\da-f.]*:[\da-f:.]*)(\/[\d.]*)?$/i

const isPlainHostname = (word: string) => /^\w[\w.-]*$/.test(word) && !ADDRESS_LIKE.test(word)

const hostType: PlaceholderType = {
  accepts: (word) => isNodePattern(word) && isPlainWord(word),
  explain: findSelectorProblem,
  expected: 'a hostname',
}
const macType: PlaceholderType = {
  accepts: (word) => parseTypedMac(word) !== undefined,
  normalize: parseTypedMac,
  expected: 'a MAC address such as 00:02:00:00:00:11',
  resembles: /^[\da-f]{1,4}([:.-][\da-f]{1,4}){2,5}$/i,
}
const timeType: PlaceholderType = {
  accepts: (word) => parseTime(word, Date.now()) !== undefined,
  explain: (word) => readTime(word, Date.now())?.problem,
  joins(words, before) {
    // `diff 1h 30m` compares two times.
    if (before.includes('diff') && words.every((word) => timeType.accepts(word) && /[a-z]$/i.test(word)))
      return false
    return readTimeWords(words.join(' '), Date.now()) !== undefined
  },
  expected: `a time: ${TIME_FORMAT_EXAMPLES}`,
}
const timeOrSnapshotType: PlaceholderType = {
  ...timeType,
  accepts: (word) => timeType.accepts(word) || isSnapshotName(word),
  expected: `a time: ${TIME_OR_SNAPSHOT_EXAMPLES}`,
}

const spanType: PlaceholderType = {
  accepts: (word) => parseDuration(word) !== undefined,
  joins: (words) => parseDuration(words.join(' ')) !== undefined,
  expected: `a duration: ${DURATION_EXAMPLES}`,
}

const decimalType: PlaceholderType = {
  accepts: (word) => /^-?(\d{1,15}(\.\d{1,9})?|\.\d{1,9})$/.test(word),
  expected: 'a number without a unit, such as 80 or 0.05',
}

const IP_PROTOCOLS = ['icmp', 'tcp', 'udp']

const VALUE_TYPES: Readonly<Record<string, PlaceholderType>> = {
  ip: {
    accepts: (word) => parseTypedHostIp(word) !== undefined,
    normalize: parseTypedHostIp,
    explain: explainInvalidIp,
    expected: 'an IP address',
    resembles: ADDRESS_LIKE,
  },
  'ip/prefixlen': {
    accepts: (word) => parseTypedIp(word)?.length !== undefined,
    normalize: parseTypedPrefix,
    explain: explainInvalidIp,
    joins: (words) => /^[\d.]+ \d+(\.\d+){3}$/.test(words.join(' ')),
    expected: 'an IP prefix such as 10.0.0.0/24',
    resembles: ADDRESS_LIKE,
  },
  mac: macType,
  fingerprint: {
    accepts: (word) => parseFingerprintPrefix(word) !== undefined,
    expected: 'a fingerprint of at least 8 bytes, such as 0A:1B:2C:3D:4E:5F:60:71',
  },
  time: timeType,
  'text-time': timeOrSnapshotType,
  'text-endtime': timeOrSnapshotType,
  start: {
    ...timeType,
    accepts: (word) => parseStartTime(word, Date.now()) !== undefined,
    expected: 'a start time such as 22:00 or 2026-11-23T22:00:00Z',
  },
  end: {
    ...timeType,
    accepts: (word) => parseEndTime(word, Date.now()) !== undefined,
    expected: 'a future time such as 2026-11-23T18:00:00Z',
  },
  span: spanType,
  'wait-span': spanType,
  'change-name': {
    accepts: isSnapshotName,
    expected: 'a name of up to 64 letters, digits, dots, dashes or underscores that starts with a letter',
  },
  'threshold-value': decimalType,
  'recovery-value': decimalType,
  retention: {
    accepts: (word) => /^[1-9]\d{0,5}(d|GB)$/.test(word),
    expected: 'a whole number of days or gigabytes, such as 90d or 20GB',
  },
  hostname: hostType,
  hostnames: {
    accepts: (word) => word.split(',').every((item) => hostType.accepts(item)),
    explain: (word) => word.split(',').map(findSelectorProblem).find(Boolean),
    expected: 'a comma-separated list of hostnames',
  },
  links: {
    accepts: (word) =>
      word
        .split(',')
        .map(splitLinkSelector)
        .every(({ node, port }) => hostType.accepts(node) && port !== ''),
    expected: 'a comma-separated list of links such as leaf01:swp51,leaf02:bond1',
  },
  label: {
    accepts: (word) => word.split(',').every((item) => parseLabel(item) !== undefined),
    expected: `a label such as role=leaf, with a key of ${LABEL_KEY_RULE}, and a value of ${LABEL_VALUE_RULE}`,
  },
  'label-key': {
    accepts: (word) => word.split(',').every((item) => LABEL_KEY_PATTERN.test(item.toLowerCase())),
    expected: 'the key of a label, such as rack',
  },
  tables: {
    accepts: (word) => /^[a-z][\w-]*(,[a-z][\w-]*)*$/.test(word),
    expected: 'a comma-separated list of tables',
    acceptsKeywords: true,
  },
  checks: {
    accepts: (word) => /^[a-z][\w-]*(,[a-z][\w-]*)*$/.test(word),
    expected: 'a comma-separated list of checks',
    acceptsKeywords: true,
  },
  sql: {
    accepts: (word) => /\S\s+\S/.test(word),
    expected: 'a quoted SQL statement such as "select * from bgp"',
  },
  addresses: {
    accepts: (word) => word.split(',').every((item) => parseTypedHostAddress(item) !== undefined),
    // The result repeats each address, so the spellings that every server accepts are kept.
    normalize: (word) =>
      word.replace(/[^,]+/g, (item) =>
        isIP(item) !== 0 || /^(\w\w:){5}\w\w$/.test(item) ? item : (parseTypedHostAddress(item) ?? item),
      ),
    expected: 'a comma-separated list of IP or MAC addresses',
    resembles: ADDRESS_LIKE,
  },
  tests: {
    accepts: (word) => /^\d{1,2}(-\d{1,2})?(,\d{1,2}(-\d{1,2})?)*$/.test(word),
    expected: 'a list of test numbers such as 0,2-4',
  },
  'ip-protocol': {
    accepts: (word) => IP_PROTOCOLS.includes(word.toLowerCase()),
    expected: 'icmp, tcp or udp',
  },
  'dst-port': defineRangeType(1, 65_535),
  'src-port': defineRangeType(1, 65_535),
  'packet-size': defineRangeType(28, 65_535),
  'outage-id': { accepts: (word) => /^[a-z\d]{6,7}$/.test(word), expected: 'the ID of an outage' },
  'alert-id': { accepts: (word) => /^\d{1,15}$/.test(word), expected: 'the number of an alert' },
  target: {
    accepts: (word) => isPlainHostname(word) || isKubeServiceName(word),
    expected: 'a hostname, or a Kubernetes service such as default/web:http',
  },
  source: {
    accepts: (word) => parseTypedHostAddress(word) !== undefined || isPlainHostname(word),
    // A container's hostname is 12 hex digits, so only the server can tell it from a MAC address.
    normalize: (word) => (isPlainHostname(word) ? undefined : parseTypedHostAddress(word)),
    explain: explainInvalidIp,
    expected: 'a hostname, IP address or MAC address',
  },
}

const timeHelp: PlaceholderHelp = { description: timeOrSnapshotType.expected, completeFrom: 'snapshots' }
const interfaceHelp: PlaceholderHelp = { description: "interface name or pattern: swp1, 'swp*', 'swp[1-4]'" }

/** Help for value names shared by several commands. A command's own `values` take precedence. */
const VALUE_HELP: Readonly<Record<string, PlaceholderHelp>> = {
  hostname: {
    description: "hostname, pattern or labels: leaf01, 'leaf*', 'leaf0[1-3]', role=leaf",
    completeFrom: 'hosts',
  },
  hostnames: {
    description: "comma-separated hostnames, patterns or labels: leaf01,'spine*',role=border",
    completeFrom: 'hosts',
    isList: true,
  },
  links: { description: "comma-separated ports or bonds, each after its node: leaf01:swp51,'leaf*:bond1'" },
  checks: { description: 'comma-separated checks: reachability,ntp' },
  tables: {
    description: 'comma-separated tables: neighbor,mac',
    choices: queryableTableTitles,
    isList: true,
  },
  'outage-id': { description: 'outage ID, as listed by netq show outages' },
  'alert-id': { description: 'alert ID, as listed by netq show alerts' },
  'change-name': { description: 'name of the change, such as upgrade-4711', completeFrom: 'changes' },
  check: { description: 'check name, such as bgp, or trace' },
  tests: { description: 'test numbers, as listed in the check output: 0,2-4' },
  'text-time': timeHelp,
  'text-endtime': timeHelp,
  source: { description: 'source hostname, IP address or MAC address', completeFrom: 'hosts' },
  target: {
    description: 'destination hostname, for its loopback or main address; or a service: default/web:http',
    completeFrom: 'hosts',
  },
  'ip-protocol': {
    description: 'icmp, tcp or udp (default: tcp with a port, else icmp)',
    choices: IP_PROTOCOLS,
  },
  'dst-port': { description: 'destination port: 443' },
  'src-port': { description: 'source port (default: any from 1024)' },
  'packet-size': { description: 'size of the IP packet in bytes, with its headers: 1500' },
  'remote-interface': interfaceHelp,
  'remote-physical-interface': interfaceHelp,
  'physical-port': interfaceHelp,
  interface: interfaceHelp,
  state: { description: LINK_STATES.join(', '), choices: LINK_STATES },
  'text-vni': { description: 'VXLAN network identifier (VNI): 104001' },
  'egress-port': { description: 'egress interface name or pattern' },
  kind: { description: 'kernel link type: ipip, tun, ipvlan' },
  vrf: { description: 'VRF name; use default for the default VRF' },
  ip: { description: 'IPv4 or IPv6 address' },
  'ip/prefixlen': { description: 'IP prefix: 10.0.0.0/24' },
  mac: { description: 'MAC address: 00:02:00:00:00:11' },
  'bgp-session': { description: 'interface, address or hostname of the peer' },
  'area-id': { description: 'OSPF area ID: 0.0.0.1 or 1' },
  'bfd-peer': { description: 'address or interface of the peer' },
  'probe-target': { description: 'address or hostname of the target, or a pattern' },
  'probe-state': { description: PROBE_STATES.join(', '), choices: PROBE_STATES },
  'number-asn': { description: 'local or remote AS number: 65020' },
  name: { description: 'name as shown in the output, or a pattern' },
  account: { description: 'account or API token name: alice' },
  vendor: { description: 'vendor name (case-insensitive)' },
  model: { description: 'model name (case-insensitive)' },
  'model-id': { description: 'model ID (case-insensitive): BCM56960' },
  version: { description: 'version prefix: 3.7 matches every 3.7.x' },
  arch: { description: 'CPU architecture: x86_64' },
  transport: { description: 'disk transport: sata, nvme, usb' },
  image: { description: "image name or pattern: 'nginx:*'" },
  namespace: { description: 'containerd namespace: k8s.io' },
  network: { description: 'Docker network name: bridge, host' },
  'tca-id': { description: 'threshold rule name or pattern' },
  table: { description: 'table name, as listed by netq query show tables' },
  'memory-type': { description: 'memory type: DDR4' },
}

/** Returns the default help for a value name, if there is any. */
export function findPlaceholderHelp(name: string): PlaceholderHelp | undefined {
  const known = Object.hasOwn(VALUE_HELP, name) ? VALUE_HELP[name] : undefined
  const type = known ? undefined : findPlaceholderType(name)
  return type ? { description: type.expected } : known
}

/** Parses a value name such as `1-4096`. Returns undefined if the name is not a range. */
export function parseRangePlaceholder(
  name: string,
): { readonly low: number; readonly high: number } | undefined {
  const [, low, high] = /^(\d+)-(\d+)$/.exec(name) ?? []
  return low === undefined ? undefined : { low: Number(low), high: Number(high) }
}

/** Returns the type for a value name (`1-4096` is an integer range), or undefined if any word is valid. */
export function findPlaceholderType(name: string): PlaceholderType | undefined {
  const known = VALUE_TYPES[name]
  const range = known ? undefined : parseRangePlaceholder(name)
  return range ? defineRangeType(range.low, range.high) : known
}

function defineRangeType(low: number, high: number): PlaceholderType {
  return {
    accepts: (word) => /^\d{1,15}$/.test(word) && Number(word) >= low && Number(word) <= high,
    expected: `a number from ${low} to ${high}`,
  }
}

/** Returns true if the text is for `<ip/prefixlen>`, in a command that takes either that or `<ip>`. */
export const isLeftToPrefix = (name: string, text: string, valueNames: readonly string[]): boolean =>
  name === 'ip' && valueNames.includes('ip/prefixlen') && parseTypedIp(text)?.length !== undefined

/** Stands for a `<file>`. */
export const STANDARD_INPUT = '-'

/** Rejects empty words and words that look like options, which no command takes as a value. */
export function isPlainWord(word: string): boolean {
  return word !== '' && !word.startsWith('-')
}
