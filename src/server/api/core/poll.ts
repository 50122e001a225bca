import type { PeerObservation, ServerReport } from '../../../model/cluster/report.ts'
import type { ClusterController } from '../../control/controller.ts'
import { collectReports, findMasterReport } from '../../control/decide/cluster-facts.ts'

/**
 * What all the servers say: this one, the others or why they do not answer, and the reports of all that did.
 */
export interface ClusterPoll {
  readonly mine: ServerReport
  readonly peers: Map<string, PeerObservation>
  readonly reports: ServerReport[]
}

/** How long it takes until they are looked at again, in milliseconds. */
const POLL_INTERVAL_MS = 150

/** What all the servers say now. */
export async function pollCluster({
  controller,
}: {
  readonly controller: ClusterController
}): Promise<ClusterPoll> {
  const [localReport, peers] = await Promise.all([controller.report(), controller.pollPeers()])
  return { mine: localReport, peers, reports: [...collectReports({ mine: localReport, peers }).values()] }
}

/** What all the servers say, again and again: once at least, and as long as `goesOn`. */
export async function* pollClusterWhile(
  deps: { readonly controller: ClusterController },
  shouldContinue: () => boolean,
): AsyncGenerator<ClusterPoll, void> {
  do {
    yield await pollCluster(deps)
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS))
  } while (shouldContinue())
}

/** Goes on for so many milliseconds from now. */
export function createDeadlineCheck(ms: number): () => boolean {
  const deadlineMs = performance.now() + ms
  return () => performance.now() < deadlineMs
}

/** The server that takes what is stored, as all of them see it: the master, or this one where HA is off. */
export const findWritableServer = ({ mine: localReport, reports }: ClusterPoll): ServerReport | undefined =>
  localReport.desired?.formed ? findMasterReport(reports) : localReport
