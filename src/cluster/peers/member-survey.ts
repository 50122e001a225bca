import type { PeerClient } from './client.ts'
import type { ClusterState } from './cluster-state.ts'

export interface MemberSurveyDeps {
  readonly self: string
  readonly state: ClusterState
  readonly peers: Pick<PeerClient, 'fingerprint' | 'fetchHealth'> | undefined
  readonly identity: { readonly fingerprint: string }
}

interface MemberSurvey {
  /** The members that present their pinned certificate, and the original. */
  readonly running: readonly string[]
  readonly absent: readonly string[]
  /** The member that presents this server's certificate. */
  readonly original: string | undefined
  readonly hasOriginalLoaded: boolean
  /** True if a running member reports that it is the master and accepts writes. */
  readonly acceptsWrites: boolean
}

/** Finds the running members from a misplaced server, to which their peer API reports only their health. */
export async function surveyMembers({
  self,
  state,
  peers,
  identity,
}: MemberSurveyDeps): Promise<MemberSurvey> {
  const others = state.requireMember().order.filter((ip) => ip !== self)
  const surveyed = await Promise.all(
    others.map(async (ip) => {
      const shown = await peers?.fingerprint(ip).catch(() => undefined)
      if (shown === undefined || (shown !== identity.fingerprint && shown !== state.pin(ip))) return []
      const health = await peers?.fetchHealth(ip, shown).catch(() => undefined)
      return [{ ip, isOriginal: shown === identity.fingerprint, ...health }]
    }),
  )
  const members = surveyed.flat()
  const running = members.map(({ ip }) => ip)
  const original = members.find(({ isOriginal }) => isOriginal)
  return {
    running,
    absent: others.filter((ip) => !running.includes(ip)),
    original: original?.ip,
    hasOriginalLoaded: original?.isLoaded === true,
    acceptsWrites: members.some(({ acceptsWrites }) => acceptsWrites),
  }
}
