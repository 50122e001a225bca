import { fetchProbeStatus } from '../../base/http/client/health-probe.ts'
import { HEALTH_PORT } from '../../base/protocol/local-api.ts'
import type { Route } from '../../base/protocol/route.ts'
import { primaryProbeRoute } from '../definitions/health-routes.ts'
import type { PeerClient } from './client.ts'
import type { ClusterState } from './cluster-state.ts'

const PROBE_TIMEOUT_MS = 1500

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
  /** True if a running member reports that it is the master and accepts writes. */
  readonly acceptsWrites: boolean
}

/** Finds the running members from a misplaced server. Their peer API would refuse its requests. */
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
  const acceptsWrites = (await Promise.all(running.map((ip) => probeMember(ip, primaryProbeRoute)))).includes(
    true,
  )
  return { running, absent: others.filter((ip) => !running.includes(ip)), original, acceptsWrites }
}

/** Returns true if the member passes this health probe. */
export async function probeMember(host: string, { path }: Route): Promise<boolean> {
  return (await fetchProbeStatus({ host, port: HEALTH_PORT, path }, PROBE_TIMEOUT_MS)) === 200
}
