import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { EndpointRow } from '../../lib/endpoints.ts'
import type { ApiNote } from '../../lib/notes.ts'

type Params = Readonly<Record<string, string>>

export interface InterfaceRef {
  readonly hostname: string
  readonly interface: string
}

export interface AddressRow extends InterfaceRef {
  readonly address: string
  readonly vrf: string
}

export interface NeighborRow extends InterfaceRef {
  readonly ipAddress: string
  readonly macAddress: string
  readonly vrf: string
  readonly remote: boolean
}

export interface RouteRow {
  readonly hostname: string
  readonly vrf: string
  readonly prefix: string
  readonly type: string
  readonly origin: boolean
  readonly protocol: string | null
  readonly nexthops: readonly string[]
}

export interface MacRow {
  readonly hostname: string
  readonly macAddress: string
  readonly vlan: number | null
  readonly bridge: string | null
  readonly origin: boolean
  readonly egressPort: string
  readonly vtep: string | null
  readonly remote: boolean
}

export interface LinkRow extends InterfaceRef {
  readonly state: string
  readonly adminState: string
  readonly mtu: number | null
  readonly macAddress: string | null
  readonly master: string | null
  readonly parent: string | null
  readonly vni: number | null
}

export interface LldpRow extends InterfaceRef {
  readonly peerHostname: string
  readonly peerInterface: string
  readonly peerPortId?: string | null
}

interface VxlanRow extends InterfaceRef {
  readonly vni: number
  readonly vtepIp: string | null
  readonly vlan: number | null
}

interface EvpnRow {
  readonly hostname: string
  readonly type: string
  readonly vrf: string | null
  readonly vtepIp: string | null
  readonly inKernel: boolean
}

interface VlanRow extends InterfaceRef {
  readonly ports: readonly string[]
}

export interface KubeServiceRow {
  readonly hostname: string
  readonly name: string
  readonly type: string
  readonly address: string | null
  readonly protocol: string
  readonly port: number
  readonly endpoints: readonly string[]
}

export interface AddressEventRow {
  /** Epoch seconds. */
  readonly time: number
  readonly what: 'was' | 'configured' | 'removed' | 'learned' | 'gone' | 'moved' | 'changed'
  readonly vlan: number | null
  /** `host interface`, followed by `(mac)` for an ARP or ND entry. */
  readonly from: string | null
  readonly to: string | null
}

export interface ChangeRow<T> {
  readonly hostname: string
  readonly before: T | null
  readonly after: T | null
  /** Epoch seconds. */
  readonly lastChanged: number
}

export interface AgentRow {
  readonly hostname: string
  readonly status: string
}

/** The rows of each REST query that the search uses. */
interface QueryRows {
  'ip-addresses': AddressRow
  'ipv6-addresses': AddressRow
  'ip-neighbors': NeighborRow
  'ipv6-neighbors': NeighborRow
  'ip-routes': RouteRow
  'ipv6-routes': RouteRow
  macs: MacRow
  interfaces: LinkRow
  'interfaces-type': LinkRow & { readonly members: readonly string[] }
  lldp: LldpRow
  vxlan: VxlanRow
  evpn: EvpnRow
  'vlan-ports': VlanRow
  resolve: InterfaceRef & { readonly service?: string; readonly role?: 'address' | 'endpoint' }
  'kube-services': KubeServiceRow
  endpoints: EndpointRow
  'mac-history': AddressEventRow
  'address-history': AddressEventRow
}

/** These notes do not mean that data is missing. The page itself reports the time range and unknown names. */
const HARMLESS_NOTE_CODES = [
  'as-of',
  'changes',
  'unknown-host',
  'unknown-value',
  'clocks-wrong',
  'clock-behind',
  ...['baseline-empty', 'prefixes-counted', 'discard-feed'],
]
const UNPAGED_QUERIES = ['resolve', 'endpoints', 'mac-history', 'address-history']
/** The largest page of the REST API. */
const MAX_ROWS = 10_000

/** Runs the queries of one search, each once, and records every reason why their rows may be incomplete. */
export class SearchReader {
  readonly errors = new Set<string>()
  isTruncated = false
  /** The start of the history in epoch milliseconds, if that is after the start of the range. */
  historyStart: number | undefined
  private readonly notesByKey = new Map<string, ApiNote>()
  private readonly responses = new Map<string, Promise<readonly unknown[]>>()
  private readonly fetchJson: (url: string) => Promise<unknown>
  private readonly timeParams: Params

  /** @param timeParams `around`, or `between` and `and`; they are added to every query */
  constructor(fetchJson: (url: string) => Promise<unknown>, timeParams: Params) {
    this.fetchJson = fetchJson
    this.timeParams = timeParams
  }

  /** The notes about stale or missing data. */
  get notes(): ApiNote[] {
    return [...this.notesByKey.values()]
  }

  /** True if a query failed or was cut short. */
  get isPartial(): boolean {
    return this.errors.size > 0 || this.isTruncated
  }

  /** Returns no rows if the query fails. */
  read<Q extends keyof QueryRows>(query: Q, params: Params = {}): Promise<readonly QueryRows[Q][]> {
    return this.request(query, UNPAGED_QUERIES.includes(query) ? params : { limit: `${MAX_ROWS}`, ...params })
  }

  readChanges<Q extends keyof QueryRows>(
    query: Q,
    params: Params,
  ): Promise<readonly ChangeRow<QueryRows[Q]>[]> {
    return this.request(query, { ...params, changes: 'true' })
  }

  addNotes(notes: readonly ApiNote[] = []): void {
    for (const note of notes) {
      // Each query repeats a note, with slightly different ages.
      const key = [note.code, note.facts?.table, note.facts?.from, note.facts?.why].join(' ')
      if (note.code === 'past-begins') this.historyStart = Date.parse(String(note.facts?.time))
      else if (!HARMLESS_NOTE_CODES.includes(note.code) && !this.notesByKey.has(key))
        this.notesByKey.set(key, note)
    }
  }

  private request<T>(query: string, params: Params): Promise<readonly T[]> {
    const url = `${toRestPath(query)}?${new URLSearchParams({ ...params, ...this.timeParams })}`
    if (!this.responses.has(url)) this.responses.set(url, this.fetchRows(query, url))
    return this.responses.get(url) as Promise<readonly T[]>
  }

  private async fetchRows(query: string, url: string): Promise<readonly unknown[]> {
    try {
      const response = (await this.fetchJson(url)) as { notes?: ApiNote[]; truncatedResult?: boolean }
      const { notes, truncatedResult, ...lists } = response
      this.addNotes(notes)
      if (truncatedResult) this.isTruncated = true
      return Object.values(lists).find(Array.isArray) ?? []
    } catch (error) {
      this.errors.add(`The ${query} query failed: ${(error as Error).message}`)
      return []
    }
  }
}

export const getIpFamily = (address: string) => (address.includes(':') ? 'ipv6' : 'ip')

/** Reads the IPv4 and then the IPv6 rows of a table. */
export const readBothFamilies = async <T>(read: (family: 'ip' | 'ipv6') => Promise<readonly T[]>) =>
  (await Promise.all([read('ip'), read('ipv6')])).flat()
