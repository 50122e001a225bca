import {
  type HistoryPeerRequest,
  MAX_HISTORY_BODY_BYTES,
  peerResponseSchemas,
} from '../../model/protocol/peer.ts'
import { fetchPeerAddresses } from '../../platform/net/peer-addresses.ts'
import { callDaemon } from '../../platform/net/rpc-client.ts'
import type { Others } from './backfill.ts'

/** How long a portion may take, in milliseconds: two servers hand it on. */
const ANSWER_MS = 15_000

/** The other servers, asked by way of this server's cts-auth: it alone has the key by which they know it. */
export function othersBy(ctsAuthSocket: string): Others {
  const asked = (server: string, question: HistoryPeerRequest) =>
    callDaemon(ctsAuthSocket, '/v1/past/ask', { server, ...question }, ANSWER_MS, {
      maxBytes: MAX_HISTORY_BODY_BYTES,
      schema: peerResponseSchemas.past,
    })
  return {
    servers: () => fetchPeerAddresses(ctsAuthSocket),
    async span(server) {
      const answer = await asked(server, { what: 'span' })
      if ('parts' in answer) throw new Error('it answered another question')
      return answer
    },
    async excerpt(server, question) {
      const answer = await asked(server, question)
      if (!('parts' in answer)) throw new Error('it answered another question')
      const { parts, damages, next } = answer
      return {
        parts: parts.map((part) => ({ ...part, bytes: Buffer.from(part.bytes, 'base64') })),
        damages,
        ...(next ? { next } : {}),
      }
    },
  }
}
