import type { Seen, ServerReport } from '../../../model/cluster/report.ts'
import type { Controller } from '../../control/controller.ts'
import { masterOf, reportsOf } from '../../control/decide/cluster-facts.ts'

/**
 * What all the servers say: this one, the others or why they do not answer, and the reports of all that did.
 */
export interface Looked {
  readonly mine: ServerReport
  readonly peers: Map<string, Seen>
  readonly reports: ServerReport[]
}

/** How long it takes until they are looked at again, in milliseconds. */
const AGAIN_MS = 150

/** What all the servers say now. */
export async function look({ controller }: { readonly controller: Controller }): Promise<Looked> {
  const [mine, peers] = await Promise.all([controller.report(), controller.askPeers()])
  return { mine, peers, reports: [...reportsOf({ mine, peers }).values()] }
}

/** What all the servers say, again and again: once at least, and as long as `goesOn`. */
export async function* looks(
  parts: { readonly controller: Controller },
  goesOn: () => boolean,
): AsyncGenerator<Looked, void> {
  do {
    yield await look(parts)
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS))
  } while (goesOn())
}

/** Goes on for so many milliseconds from now. */
export function within(ms: number): () => boolean {
  const end = performance.now() + ms
  return () => performance.now() < end
}

/** The server that takes what is stored, as all of them see it: the master, or this one where HA is off. */
export const writerIn = ({ mine, reports }: Looked): ServerReport | undefined =>
  mine.desired?.formed ? masterOf(reports) : mine
