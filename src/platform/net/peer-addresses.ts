import { z } from 'zod'
import { callDaemon } from './rpc-client.ts'

const responseSchema = z.object({ servers: z.array(z.string()) })

/** The addresses of the other servers of the cluster, by this server's cts-auth. Rejects with a sentence. */
export async function fetchPeerAddresses(ctsAuthSocket: string): Promise<readonly string[]> {
  return (await callDaemon(ctsAuthSocket, '/v1/others', {}, undefined, { schema: responseSchema })).servers
}
