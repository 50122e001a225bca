import { callRoute } from '../../http/client/call-route.ts'
import { fetchPeerAddresses } from '../../http/client/peer-addresses.ts'
import {
  type HistoryPeerRequest,
  MAX_HISTORY_BODY_BYTES,
  peerResponseSchemas,
} from '../../protocol/cluster/peer.ts'
import { relayHistoryRoute } from '../../protocol/query/relay-routes.ts'
import type { HistoryPeers } from './backfill.ts'

/** Allows for the request being relayed by both servers' cts-auth. */
const REQUEST_TIMEOUT_MS = 15_000

/** Reaches peers through the local cts-auth, which alone holds this server's TLS key. */
export function createHistoryPeers(ctsAuthSocket: string): HistoryPeers {
  const send = (server: string, request: HistoryPeerRequest) =>
    callRoute(ctsAuthSocket, relayHistoryRoute, { server, ...request }, REQUEST_TIMEOUT_MS, {
      maxBytes: MAX_HISTORY_BODY_BYTES,
      schema: peerResponseSchemas.past,
    })
  return {
    listServers: () => fetchPeerAddresses(ctsAuthSocket),
    async fetchAvailability(server) {
      const response = await send(server, { what: 'span' })
      if ('parts' in response) throw new Error('the response does not match the request')
      return response
    },
    async fetchPage(server, request) {
      const response = await send(server, request)
      if (!('parts' in response)) throw new Error('the response does not match the request')
      const { parts, damages, next } = response
      const chunks = parts.map((part) => ({ ...part, bytes: Buffer.from(part.bytes, 'base64') }))
      return { parts: chunks, damages, ...(next && { next }) }
    },
  }
}
