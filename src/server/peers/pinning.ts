import { type UnreachableReason, unreachableReasons } from '../../model/messages/unreachable.ts'
import type { ClusterState } from './cluster-state.ts'

/** A server is not spoken with, for this reason. */
export class PeerUnreachableError extends Error {
  readonly reason: UnreachableReason

  constructor(reason: UnreachableReason) {
    super(unreachableReasons.format(reason))
    this.reason = reason
  }
}
/** A peer's certificate is not the one that was pinned, or it is a stranger. */
export class UntrustedPeerError extends PeerUnreachableError {}

/** The servers that changes under way would add. */
export type CandidateSource = () => readonly string[]

/**
 * Whom this server believes: only addresses of its own list (that `add server` on it is its operator's
 * consent), and of those only the certificate seen first. Another one is refused until an operator names it
 * by its fingerprint (server/api/cluster/trust.ts): whoever came knocking last must not be whom the next command
 * believes.
 */
export function verifyPeerCertificate(
  state: ClusterState,
  ip: string,
  fingerprint: string | undefined,
  candidates: CandidateSource,
): void {
  if (!fingerprint) throw new UntrustedPeerError(unreachableReasons.create('no-certificate', { server: ip }))
  const pinned = state.pin(ip)
  const { desired } = state
  if (!desired?.order.includes(ip) && !candidates().includes(ip)) {
    if (pinned === fingerprint && desired?.formed)
      throw new UntrustedPeerError(
        unreachableReasons.create('not-a-member', { server: ip, order: desired.order }),
      )
    if (pinned === fingerprint && state.left)
      throw new UntrustedPeerError(unreachableReasons.create('cluster-ended', { server: ip }))
    throw new UntrustedPeerError(unreachableReasons.create('not-told', { server: ip }))
  }
  if (pinned === undefined) state.setPin(ip, fingerprint)
  else if (pinned !== fingerprint)
    throw new UntrustedPeerError(
      unreachableReasons.create('other-certificate', { server: ip, pinned, shown: fingerprint }),
    )
}
