import { type UnreachableReason, unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import type { ClusterState } from './cluster-state.ts'

/** Communication with a peer is not possible; `reason` says why. */
export class PeerUnreachableError extends Error {
  readonly reason: UnreachableReason

  constructor(reason: UnreachableReason, options?: ErrorOptions) {
    super(unreachableReasons.format(reason), options)
    this.reason = reason
  }
}
/** The peer is not in the server list, or its certificate does not match the pin. */
export class UntrustedPeerError extends PeerUnreachableError {}

/** Returns the servers that pending proposals would add. */
export type ProposedServerSource = () => readonly string[]

/**
 * Trust on first use, limited to addresses in this server's list: running `add server` here is the operator's
 * consent. A different certificate is rejected until an operator supplies its fingerprint
 * (admin/cluster/trust-server.ts), so that no command ever trusts whichever host connected last. So is
 * every certificate of an address that has a pending join line, until the line's token supplies it.
 * @param isAddressProven false if the peer only claims `ip`, as behind masquerading. Anyone can do that, so
 *   its certificate is not pinned until this server has connected to `ip` itself.
 */
export function verifyPeerCertificate(
  state: ClusterState,
  ip: string,
  fingerprint: string | undefined,
  candidates: ProposedServerSource,
  isAddressProven = true,
): void {
  const { create } = unreachableReasons
  if (!fingerprint) throw new UntrustedPeerError(create('no-certificate', { server: ip }))
  const pinned = state.pin(ip)
  const { desired } = state
  if (!desired?.order.includes(ip) && !candidates().includes(ip)) {
    if (pinned === fingerprint && desired?.formed)
      throw new UntrustedPeerError(create('not-a-member', { server: ip, order: desired.order }))
    const code = pinned === fingerprint && state.left ? 'cluster-ended' : 'not-told'
    throw new UntrustedPeerError(create(code, { server: ip }))
  }
  // A clone is never pinned, so that its address is free for the identity that it will get.
  const member = pinned === fingerprint ? undefined : state.findMemberByCertificate(fingerprint)
  if (member !== undefined) throw new UntrustedPeerError(create('member-identity', { server: ip, member }))
  if (state.needsJoinLine(ip)) throw new UntrustedPeerError(create('needs-join-line', { server: ip }))
  if (pinned === undefined && !isAddressProven)
    throw new UntrustedPeerError(create('not-called-back', { server: ip }))
  if (pinned === undefined) state.setPin(ip, fingerprint)
  else if (pinned !== fingerprint)
    throw new UntrustedPeerError(create('other-certificate', { server: ip, pinned, shown: fingerprint }))
}
