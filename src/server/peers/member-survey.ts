import type { PeerClient } from './client.ts'
import type { ClusterState } from './cluster-state.ts'

export interface MemberSurveyDeps {
  readonly self: string
  readonly state: ClusterState
  readonly peers: Pick<PeerClient, 'fingerprint'> | undefined
  readonly identity: { readonly fingerprint: string }
}

interface MemberSurvey {
  /** The members that present their pinned certificate, and the original. */
  readonly running: readonly string[]
  readonly absent: readonly string[]
  /** The member that presents this server's certificate. */
  readonly original: string | undefined
}

/** Finds the running members from a misplaced server. It sends no request, which they would refuse. */
export async function surveyMembers({
  self,
  state,
  peers,
  identity,
}: MemberSurveyDeps): Promise<MemberSurvey> {
  const others = state.requireMember().order.filter((ip) => ip !== self)
  const shown = await Promise.all(others.map((ip) => peers?.fingerprint(ip).catch(() => undefined)))
  const original = others.find((_, i) => shown[i] === identity.fingerprint)
  const running = others.filter(
    (ip, i) => ip === original || (shown[i] !== undefined && shown[i] === state.pin(ip)),
  )
  return { running, absent: others.filter((ip) => !running.includes(ip)), original }
}
