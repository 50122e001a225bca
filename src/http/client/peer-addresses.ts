import { z } from 'zod'
import { callDaemon } from './rpc-client.ts'

const responseSchema = z.object({ servers: z.array(z.string()) })

/** Fetches the addresses of the cluster's other servers from the local cts-auth. */
export async function fetchPeerAddresses(ctsAuthSocket: string): Promise<readonly string[]> {
  return (await callDaemon(ctsAuthSocket, '/v1/others', {}, undefined, { schema: responseSchema })).servers
}
