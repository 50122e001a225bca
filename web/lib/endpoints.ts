import type { ApiResponse } from './api-rows.ts'

/** A record of `show endpoints`. */
export interface EndpointRow {
  readonly name: string
  readonly kind: 'loopback' | 'host' | 'host without agent' | 'outside'
  readonly address: string
  /** Each a hostname and, if it has one, a port. */
  readonly attachedTo: readonly string[]
  readonly state: 'lost' | 'partly lost' | 'unknown' | 'not verified' | 'partly verified' | 'off' | 'verified'
  readonly paths: number
  readonly verifiedPaths: number
  readonly reason: string | null
}

export interface EndpointsResponse extends ApiResponse {
  /** The worst state first. */
  readonly endpoints: readonly EndpointRow[]
  readonly endpointCount: number
  readonly verifiedEndpointCount: number
  readonly pathCount: number
  readonly verifiedPathCount: number
}

/** The other states are shown as unknown. */
export const ENDPOINT_LEVELS: Partial<Record<EndpointRow['state'], 'bad' | 'warning' | 'good'>> = {
  lost: 'bad',
  'partly lost': 'warning',
  verified: 'good',
}

/** The query evaluates every pair, so a larger network is asked less often. */
export const getEndpointsIntervalMs = (nodeCount: number): number => Math.max(30_000, 600 * nodeCount)

export function parseAttachment(text: string): { readonly hostname: string; readonly interface: string } {
  const [hostname = '', ...port] = text.split(' ')
  return { hostname, interface: port.join(' ') }
}
