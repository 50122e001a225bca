/** Keeps track of the addresses that join only by a join line. cluster.json stores them. */

import type { Clock } from '../../base/platform/clock.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { PeerPollResult } from '../../protocol/cluster/server-report.ts'
import type { ClusterState } from './cluster-state.ts'

interface InvitationDeps {
  readonly state: ClusterState
  readonly clock: Pick<Clock, 'now'>
  readonly log: Pick<Logger, 'warning'>
}

/** Lists the addresses for which this server has issued a line that is still pending. */
export const listIssuedInvitations = ({ invited }: ClusterState): string[] =>
  Object.keys(invited).filter((ip) => invited[ip]?.until !== undefined)

/** Follows the lines that the peers have issued, and withdraws what this server's expired lines allowed. */
export function updateInvitations(deps: InvitationDeps, peers: ReadonlyMap<string, PeerPollResult>): void {
  const { state, clock } = deps
  const reports = [...peers.values()].flatMap((result) => ('report' in result ? result.report : []))
  // A peer's last report stands while it is silent, so that a missed poll opens no address.
  for (const { ip, invited = [] } of reports) state.invitedByPeers.set(ip, invited)
  for (const ip of state.invitedByPeers.keys()) if (!peers.has(ip)) state.invitedByPeers.delete(ip)
  const reported = reports.flatMap(({ invited = [] }) => invited)
  for (const [ip, { until }] of Object.entries(state.invited)) {
    if (until === undefined && reports.length > 0 && !reported.includes(ip)) state.dropInvitations([ip])
    if (until !== undefined && until <= clock.now()) withdraw(deps, ip)
  }
}

function withdraw({ state, log }: InvitationDeps, ip: string): void {
  const { desired, proposal } = state
  log.warning(`the join line for ${ip} has expired unused; withdrawing what it allowed`)
  if (desired?.formed === false) state.leave()
  else if (proposal?.order.includes(ip)) state.dropProposal()
  else state.dropInvitations([ip])
}
