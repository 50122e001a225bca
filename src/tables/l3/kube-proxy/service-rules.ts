import { hash } from 'node:crypto'
import { type Row, toListItems } from '../../core/table.ts'

/** The settings of kube-proxy and of a service that show in its rules, besides addresses and endpoints. */
export interface ServiceShape {
  /** What tells the traffic of pods: a prefix, or an interface name. */
  readonly pods?: string | undefined
  /** `all` if every connection to the cluster IP is masqueraded. */
  readonly masquerade?: string | undefined
  /** Set for session affinity. In iptables, it is the timeout in seconds. */
  readonly affinity?: string | undefined
  /** The source ranges of a load balancer, separated by commas. */
  readonly sources?: string | undefined
  /** `counted` if a node port has a rule of its own for the loopback addresses. */
  readonly localhost?: string | undefined
}

/** A row of the `kube-service` table. */
export interface ServiceAddress {
  readonly name: string
  readonly type: string
  readonly family: string
  readonly address: string | null
  readonly protocol: string
  readonly port: number
  readonly endpoints: readonly string[]
  readonly trafficPolicy: string | null
  readonly localEndpoints: readonly string[] | null
  readonly shape: ServiceShape
}

/** The rules that a packet to one address of a service can meet. */
export interface ServiceRules {
  /** What it adds to the lists that all services share: rules of a chain, or elements of a map or a set. */
  readonly entries: (readonly [list: string, text: string])[]
  /** Its own chains. */
  readonly chains: Map<string, readonly string[]>
}

/**
 * Stands in a shared list for the entries that became rows. No chain has this name, so a release that knows
 * no such rows leaves the packet undecided.
 */
const PLACEHOLDER_CHAIN = 'netq-kube-services'
export const PLACEHOLDER_RULE = `-j ${PLACEHOLDER_CHAIN}`
export const PLACEHOLDER_ELEMENT = `* : goto ${PLACEHOLDER_CHAIN}`

export const formatShape = (shape: ServiceShape): string =>
  Object.entries(shape)
    .flatMap(([key, value]) => (value === undefined ? [] : `${key}=${value}`))
    .join(' ')

export const parseShape = (text: string): ServiceShape =>
  Object.fromEntries(text.split(' ').map((word) => word.split('=')))

export const toServiceAddress = (row: Row): ServiceAddress => ({
  name: String(row.name),
  type: String(row.type),
  family: String(row.family),
  address: typeof row.address === 'string' ? row.address : null,
  protocol: String(row.protocol),
  port: Number(row.port),
  endpoints: toListItems(row.endpoints),
  trafficPolicy: typeof row.trafficPolicy === 'string' ? row.trafficPolicy : null,
  localEndpoints: row.localEndpoints ? toListItems(row.localEndpoints) : null,
  shape: parseShape(String(row.shape)),
})

/** Returns the address of `10.0.0.1:80` or `[fd00::1]:80`. */
export const getEndpointIp = (endpoint: string): string => endpoint.replace(/^\[|\]?:\d+$/g, '')

const BASE32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'

/** Returns the start of a text's SHA-256 digest in base 32, from which kube-proxy names its chains. */
export function hashName(text: string, length: number): string {
  const digest = hash('sha256', text, 'buffer')
  let name = ''
  for (let bit = 0; name.length < length; bit += 5)
    name += BASE32[(digest.readUInt16BE(bit >> 3) >> (11 - (bit & 7))) & 31]
  return name
}
