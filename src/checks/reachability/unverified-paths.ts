/** Alerts for the expected and declared paths that are neither delivered nor dropped for certain. */

import type { PathStop } from '../../network/forwarding/path.ts'
import { getFact, getTraits, isMissingData } from '../../network/forwarding/stop-traits.ts'
import type { PortName, TrafficLoss } from '../../protocol/alerts/diagnosis.ts'
import type { FindingPart } from '../engine/types.ts'

/** True if a silent agent, an unreadable table or a limit ends the path, which have alerts of their own. */
export const isAwaitingData = (stop: PathStop | undefined): boolean =>
  stop !== undefined && (isMissingData(stop) || getTraits(stop).awaitsPoll === true)

/** Returns the ports by which packets leave to an unknown device, if every path ends in that way. */
export function listExits(stops: readonly PathStop[]): PortName[] {
  const exits = new Map<string, PortName>()
  for (const stop of stops) {
    const hostname = stop.exit?.hostname ?? getFact(stop, 'hostname')
    const port = stop.exit?.interface ?? getFact(stop, 'interface')
    if (port === '' || !(getTraits(stop).isLeaving || stop.reason.code === 'no-neighbor')) return []
    exits.set(`${hostname} ${port}`, { hostname, interface: port })
  }
  return [...exits.values()]
}

/**
 * @param what the paths or the rule, and the reason
 * @param doubt absent if no traffic is expected, as for a `never` rule
 */
export function toUnverifiedPart(subject: string, what: string, doubt?: TrafficLoss): FindingPart {
  return {
    subject: `unverified ${subject}`,
    diagnosis: { kind: 'unverified', title: `cannot verify ${what}`, ...(doubt && { doubt }) },
  }
}
