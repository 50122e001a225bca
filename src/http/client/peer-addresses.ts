import { z } from 'zod'
import { otherServersRoute } from '../../protocol/cluster/routes.ts'
import { callRoute } from './call-route.ts'

const responseSchema = z.object({ servers: z.array(z.string()) })

/** Fetches the addresses of the cluster's other servers from the local cts-auth. */
export async function fetchPeerAddresses(ctsAuthSocket: string): Promise<readonly string[]> {
  return (await callRoute(ctsAuthSocket, otherServersRoute, {}, undefined, { schema: responseSchema }))
    .servers
}
