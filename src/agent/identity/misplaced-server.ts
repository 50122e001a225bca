import { networkInterfaces } from 'node:os'
import { z } from 'zod'
import { findMisplacement } from '../../contracts/cluster/misplacement.ts'
import { readFileIfExists } from '../../platform/files.ts'
import { callDaemon } from '../../platform/net/rpc-client.ts'
import { isAddressMissing, readServerAddresses } from '../../platform/net/server-addresses.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import { parseJsonObject } from '../../text/parse/json.ts'

const memberStateSchema = z.object({
  desired: z.object({ formed: z.boolean(), order: z.array(z.string()) }),
  pins: z.record(z.string(), z.string()),
})

/**
 * True if this machine has the state of a cluster member but not its address. As a clone of that server, its
 * agent would report under the original's name, and perhaps with its secret.
 */
export async function isOnMisplacedServer(paths: InstallPaths): Promise<boolean> {
  try {
    const state = memberStateSchema.parse(parseJsonObject(readFileIfExists(paths.clusterState)))
    const configured = readServerAddresses(paths)
    const address = (await isAddressMissing(configured)) ? undefined : configured.address
    const local = Object.values(networkInterfaces()).flatMap((list = []) => list.map((one) => one.address))
    if ((address === undefined ? local : [address]).some((ip) => !findMisplacement(state, ip))) return false
  } catch {
    // This is not a server, or its files are damaged, which cts-auth reports.
    return false
  }
  // NETQ_ADDRESS may be set for cts-auth alone, which serves this only if it is not misplaced.
  return callDaemon(paths.ctsAuthSocket, '/v1/others').then(
    () => false,
    () => true,
  )
}
