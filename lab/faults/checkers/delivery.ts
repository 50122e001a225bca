import { STABLE_MS } from '../../../src/protocol/alerts/timing.ts'
import type { LabSwitch } from '../testbed/lab-switch.ts'
import { dropRepeats, isAboutPort, type ReceivedEvent, type Receiver } from '../testbed/receiver.ts'
import { isReached } from './is-reached.ts'
import { PROMISE_MS } from './tally.ts'

/** A port's page is due once it has been down for STABLE_MS. */
export const DELIVERY_DEADLINE_MS = STABLE_MS + PROMISE_MS
/** A second page for one fault would follow the first within this time. */
export const SECOND_PAGE_WAIT_MS = 10_000

/** Lists the arrival of each distinct page for a port since a time. Those of other ports may arrive late. */
export function listPageTimes(events: readonly ReceivedEvent[], port: string, since: number): number[] {
  return dropRepeats(events)
    .filter((event) => !event.recovers && event.processedTime >= since && isAboutPort(event, port))
    .map(({ processedTime }) => processedTime)
}

/** Resolves to false unless each receiver has been told of the port within `ms`. */
export function isPagedWithin(receivers: readonly Receiver[], port: string, ms: number): Promise<boolean> {
  const hasPage = ({ events }: Receiver) => events.some((event) => isAboutPort(event, port))
  return isReached(() => receivers.every(hasPage), ms)
}

/** Takes a port down until it has paged. @returns the port, if some receiver was not told in time */
export async function findUnpagedPort(
  node: LabSwitch,
  receivers: readonly Receiver[],
): Promise<string | undefined> {
  const { ports, repair } = node.failPorts()
  const isPaged = await isPagedWithin(receivers, ports[0]!, DELIVERY_DEADLINE_MS)
  repair()
  return isPaged ? undefined : ports[0]
}

/**
 * Requires one page for a port that went down during a fault.
 * @param pages the arrival of each distinct notification since then, in ms after the agents could write
 */
export function findDeliveryViolation(kind: string, pages: readonly number[]): string | undefined {
  const fault = `a port that went down during "${kind}"`
  if (pages.length > 1) return `${fault} paged ${pages.length} times`
  if (pages[0]! <= DELIVERY_DEADLINE_MS) return undefined
  return `${fault} did not page within ${DELIVERY_DEADLINE_MS / 1000} s, although a server reaches the receiver`
}
