import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { NetworkGraph } from './network-graph.ts'
import { getDiagnosis } from './tracked-condition.ts'

const formatOwnPort = ({ hostname, interface: port }: AlertCondition) => `${hostname} ${port}`

const listCarriers = (condition: AlertCondition) =>
  (getDiagnosis(condition).carriers ?? []).map((name) => `${condition.hostname} ${name}`)

/** True for a loss of carrier, as opposed to a port that is shut down, is gone, or is losing traffic. */
function isCarrierLoss(condition: AlertCondition): boolean {
  const { kind, linkState, shutPort, loss } = getDiagnosis(condition)
  return kind === 'link-flaps' || (kind === 'link-down' && !linkState && !shutPort && !loss)
}

/**
 * Returns the conditions that only show a host to be away which may be: those of its port, of the members of
 * its bond, and of the bridges and VLANs that have gone down with that port alone.
 */
export function findQuietConditions(
  conditions: readonly AlertCondition[],
  graph: NetworkGraph,
): ReadonlySet<AlertCondition> {
  const losses = conditions.filter(isCarrierLoss)
  const own = losses.filter((condition) => graph.isQuietPort(condition))
  const quiet = new Set([...own.map(formatOwnPort), ...own.flatMap(listCarriers)])
  const down = new Set(losses.map(formatOwnPort))
  const follows = (condition: AlertCondition) => {
    const failed = listCarriers(condition).filter((port) => down.has(port))
    return failed.length > 0 && failed.every((port) => quiet.has(port))
  }
  for (let count = 0; count < quiet.size; ) {
    count = quiet.size
    for (const condition of losses.filter(follows)) quiet.add(formatOwnPort(condition))
  }
  return new Set(losses.filter((condition) => quiet.has(formatOwnPort(condition))))
}
