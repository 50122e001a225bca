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
const AGAIN_MS = 150

/** What all the servers say now. */
export async function pollCluster({
  controller,
}: {
  readonly controller: ClusterController
}): Promise<ClusterPoll> {
  const [mine, peers] = await Promise.all([controller.report(), controller.pollPeers()])
  return { mine, peers, reports: [...collectReports({ mine, peers }).values()] }
}

/** What all the servers say, again and again: once at least, and as long as `goesOn`. */
export async function* pollClusterWhile(
  parts: { readonly controller: ClusterController },
  goesOn: () => boolean,
): AsyncGenerator<ClusterPoll, void> {
  do {
    yield await pollCluster(parts)
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS))
  } while (goesOn())
}

/** Goes on for so many milliseconds from now. */
export function createDeadlineCheck(ms: number): () => boolean {
  const end = performance.now() + ms
  return () => performance.now() < end
}

/** The server that takes what is stored, as all of them see it: the master, or this one where HA is off. */
export const findWritableServer = ({ mine, reports }: ClusterPoll): ServerReport | undefined =>
  mine.desired?.formed ? findMasterReport(reports) : mine
