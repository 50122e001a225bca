import { networkInterfaces } from 'node:os'
import {
  getBoundAddress,
  isAddressMissing,
  readServerAddresses,
} from '../../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { findMisplacement } from '../../protocol/cluster/misplacement.ts'
import { otherServersRoute, showServersRoute } from '../../protocol/cluster/routes.ts'
import { readMemberState } from './local-membership.ts'

/**
 * True if this machine has the state of a cluster member but not its address. As a clone of that server, its
 * agent would report under the original's name, and perhaps with its secret.
 */
export async function isOnMisplacedServer(paths: InstallPaths): Promise<boolean> {
  const state = readMemberState(paths)
  if (!state) return false
  try {
    const configured = readServerAddresses(paths)
    const address = (await isAddressMissing(configured)) ? undefined : configured.address
    const local = Object.values(networkInterfaces()).flatMap((list = []) => list.map((one) => one.address))
    if ((address === undefined ? local : [address]).some((ip) => !findMisplacement(state, ip)))
      return address !== undefined && address !== getBoundAddress(configured) && isDuplicate(paths)
  } catch {
    // The server's addresses are invalid, which cts-auth reports.
    return false
  }
  // NETQ_ADDRESS may be set for cts-auth alone, which serves this only if it is not misplaced.
  return callRoute(paths.ctsAuthSocket, otherServersRoute, {}).then(
    () => false,
    () => true,
  )
}

/** A clone that does not bind its announced address has it too. Only cts-auth finds its original. */
function isDuplicate(paths: InstallPaths): Promise<boolean> {
  return callRoute<object>(paths.ctsAuthSocket, showServersRoute, { json: true }).then(
    (servers) => 'misplaced' in servers,
    () => false,
  )
}
