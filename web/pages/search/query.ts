import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import { isKubeServiceName, normalizeHostname } from '../../../src/base/text/net/hostname.ts'
import {
  clearHostBits,
  explainInvalidIp,
  parseTypedIp,
  parseTypedMac,
} from '../../../src/base/text/net/typed-address.ts'
import { compileGlob } from '../../../src/base/text/parse/glob.ts'

/** A search in canonical form. A `name` is a host or an interface, and a `number` a VNI or a VLAN. */
export type SearchQuery =
  | { readonly kind: 'ip' | 'prefix' | 'mac' | 'host' | 'name' | 'service'; readonly value: string }
  | { readonly kind: 'vni' | 'vlan' | 'number'; readonly value: string }
  | { readonly kind: 'interface'; readonly host: string; readonly value: string }

export type ParsedSearch = SearchQuery | { readonly kind: 'invalid'; readonly reason: string }

export const SEARCH_HINT = 'Host, interface, IP, MAC, prefix, VNI or VLAN'
const MAX_VLAN_ID = 4094
const MAX_VNI = 2 ** 24 - 1
const MAX_SEARCH_CHARS = 128

const refuse = (reason: string): ParsedSearch => ({ kind: 'invalid', reason })

export function parseSearch(input: string): ParsedSearch {
  const text = input.trim()
  if (text.length > MAX_SEARCH_CHARS) return refuse(`A search has at most ${MAX_SEARCH_CHARS} characters.`)
  if (isKubeServiceName(text) && !/^\d+\//.test(text)) return { kind: 'service', value: text }
  return parseAddress(text) ?? parseSegment(text) ?? parseNames(text)
}

function parseAddress(text: string): ParsedSearch | undefined {
  const ip = parseTypedIp(text)
  if (ip) {
    const { address, length } = ip
    if (address.startsWith('127.') || address === '::1')
      return refuse(`Every host has ${text}, so agents do not report it.`)
    return length !== undefined && clearHostBits(address, length) === address
      ? { kind: 'prefix', value: `${address}/${length}` }
      : { kind: 'ip', value: address }
  }
  const mac = parseTypedMac(text)
  if (mac) return { kind: 'mac', value: mac }
  const cause = explainInvalidIp(text)
  if (cause) return refuse(`${text} is not a valid address: ${cause}.`)
  if (/^\d{1,3}\.[\d./]*$/.test(text))
    return refuse(`${text} is not a valid IPv4 address or prefix. Examples: 10.1.2.3, 10.1.2.0/24`)
  if (
    /^[\da-f]*(:[\da-f.]*){2,}(\/\d*)?$|^[\da-f]{2}(-[\da-f]{0,2}){3,}$|^[\da-f]{4}\.[\da-f]{4}\.[\da-f]*$/i.test(
      text,
    )
  )
    return refuse(`${text} is not a valid MAC or IPv6 address. Examples: 00:02:00:00:00:1a, 2001:db8::1`)
  return undefined
}

function parseSegment(text: string): ParsedSearch | undefined {
  // Without a space, `vni10` is an interface. With a leading zero, `01` is part of a name.
  const [, keyword, digits] = /^(?:(vni|vlan)\s+|(?=[1-9]))(\d+)$/i.exec(text) ?? []
  if (digits === undefined) return undefined
  const kind = (keyword?.toLowerCase() ?? 'number') as 'vni' | 'vlan' | 'number'
  const label = kind === 'vlan' ? 'VLAN ID' : 'VNI'
  const max = kind === 'vlan' ? MAX_VLAN_ID : MAX_VNI
  const id = Number(digits)
  if (id < 1 || id > max) return refuse(`A ${label} is a number from 1 to ${max}.`)
  return { kind: kind === 'number' && id > MAX_VLAN_ID ? 'vni' : kind, value: String(id) }
}

function parseNames(text: string): ParsedSearch {
  const words = text
    .replace(/^([^\s:]+)\s*:/, '$1 ')
    .trim()
    .split(/\s+/)
  const [first = '', second] = words
  if (words.length > 2 || !words.every((word) => /^[\w*][\w*.:/@+-]*$/.test(word)))
    return refuse('Enter one host, interface, address, prefix, VNI or VLAN, or a host and its interface.')
  if (second === undefined) return { kind: 'name', value: first }
  if (first.toLowerCase() === 'host') return { kind: 'host', value: second }
  return { kind: 'interface', host: first, value: second }
}

/** Names what a query looks for, such as `MAC address 00:02:00:00:00:1a`. */
export function describeQuery(query: SearchQuery): string {
  if (query.kind === 'interface') return `Interface ${query.value} on ${query.host}`
  const labels = {
    ip: 'IP address',
    prefix: 'Prefix',
    mac: 'MAC address',
    host: 'Host',
    name: 'Host or interface',
    service: 'Kubernetes service',
    vni: 'VNI',
    vlan: 'VLAN',
    number: 'VNI or VLAN',
  }
  return `${labels[query.kind]} ${query.value}`
}

/** Returns the hostnames that contain the text in any case: exact, then prefix, then other matches. */
export function matchHostnames(hostnames: readonly string[], text: string): string[] {
  const needle = normalizeHostname(text)
  const matches = compileGlob(`*${needle}*`)
  const rank = (name: string) => (name === needle ? 0 : name.startsWith(needle) ? 1 : 2)
  return hostnames
    .filter((name) => matches(name.toLowerCase()))
    .sort((a, b) => rank(a) - rank(b) || naturalCompare(a, b))
}

/** Returns the search for one host. A hostname can look like a number or a MAC address. */
export const toHostSearch = (hostname: string) =>
  parseSearch(hostname).kind === 'name' ? hostname : `host ${hostname}`

export interface Suggestion {
  readonly label: string
  readonly search: string
}

const MAX_SUGGESTED_HOSTS = 7

/** Suggests the text as typed, then the hosts that match it. */
export function listSuggestions(input: string, hostnames: readonly string[]): Suggestion[] {
  const text = input.trim()
  const query = parseSearch(text)
  if (text === '' || query.kind === 'invalid') return []
  const hosts = matchHostnames(hostnames, query.kind === 'interface' ? query.host : text)
    .slice(0, MAX_SUGGESTED_HOSTS)
    .map((host) =>
      query.kind === 'interface'
        ? { label: describeQuery({ ...query, host }), search: `${host} ${query.value}` }
        : { label: `Host ${host}`, search: toHostSearch(host) },
    )
  const typed = query.kind === 'interface' ? `${query.host} ${query.value}` : text
  const isListed = hosts[0]?.search.toLowerCase() === typed.toLowerCase()
  return isListed ? hosts : [{ label: describeQuery(query), search: text }, ...hosts]
}
