import { once } from 'node:events'
import { createServer } from 'node:https'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { isAddressMissing, listenOnServerAddress } from '../../base/platform/net/server-addresses.ts'
import { AddressChangeDetector } from '../../cluster/peers/address-change.ts'
import { listLocalAddresses } from '../../cluster/peers/local-address.ts'
import { limitConnections } from '../../http/connection-limiter.ts'
import type { Misplacement } from '../../protocol/cluster/misplacement.ts'
import { PEER_PORT } from '../../protocol/cluster/peer.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../../protocol/messages/problem.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

const ADDRESS_POLL_INTERVAL_MS = 1000
/** Only the members' polls are expected. */
const CONNECTION_LIMITS = {
  maxConnections: 50,
  maxConnectionsPerClient: 16,
  connectsPerClientPerSecond: 30,
  anonymousConnectsPerSecond: 60,
  requestsPerSecond: 100,
}
const IDLE_TIMEOUT_MS = 5000

/**
 * Runs in place of the control loop and the peer API on a server that has a member's state at another
 * address. Without Redis and Sentinel, it cannot replicate, vote, notify or poll.
 */
export async function isolateMisplacedServer(
  deps: ClusterDaemonDeps,
  { identity, addresses, services, state }: ControlLoop,
  misplacement: Misplacement,
): Promise<void> {
  const { log, systemd, shutdownHooks, configuredAddress, bindAddress } = deps
  const reason = unreachableReasons.create('member-identity', misplacement)
  const message = unreachableReasons.format(reason)
  log.error(message)
  await services.stop('sentinel')
  await services.stop('redis')

  const problem = JSON.stringify(createProblem(403, reason.code, message, reason.facts))
  const tls = { key: identity.key, cert: identity.certificate, handshakeTimeout: IDLE_TIMEOUT_MS }
  const server = createServer(tls, (_, response) =>
    response.writeHead(403, { 'content-type': PROBLEM_CONTENT_TYPE }).end(problem),
  ).setTimeout(IDLE_TIMEOUT_MS)
  limitConnections(server, CONNECTION_LIMITS)
  shutdownHooks.add('peer server', async () => server.close().closeAllConnections())
  // The operator must get this server's status even without the port.
  await listenOnServerAddress(addresses, (host) => once(server.listen(PEER_PORT, host), 'listening')).catch(
    (error: unknown) => log.warning(`cannot open port ${PEER_PORT}: ${errorMessage(error)}`),
  )

  // The member's address may only have been slow to appear.
  const isOwnAddress = (ip: string) => state.desired?.order.includes(ip) && !state.findMisplacement(ip)
  startLoop(deps, 'address check', async () => {
    systemd.alive(message)
    const candidates = configuredAddress === undefined ? listLocalAddresses() : [configuredAddress]
    const address = candidates.find(isOwnAddress)
    if (address !== undefined && !(await isAddressMissing({ address, bindAddress }))) {
      log.info('restarting: this server has its address again')
      deps.restart()
    }
    return ADDRESS_POLL_INTERVAL_MS
  })
}

/** Restarts cts-auth once a member's address has changed. The next process finds that it is misplaced. */
export function startAddressChangeCheck(
  deps: ClusterDaemonDeps,
  { addresses, state, controller }: ControlLoop,
): void {
  const detector = new AddressChangeDetector(addresses, state)
  const step = async () => {
    const address = await detector.findNewAddress(performance.now())
    if (address !== undefined) {
      deps.log.warning(`restarting: this server has lost its address, and now has ${address}`)
      deps.restart()
    }
    return detector.isMissing ? ADDRESS_POLL_INTERVAL_MS : Infinity
  }
  // A server without its address loses its peers.
  startLoop(deps, 'address change check', step, { triggers: [controller.changed] })
}
