import { dropRepeats, type ReceivedEvent } from '../testbed/receiver.ts'

/** One request may time out before the batches are small enough, and another may be in progress. */
const OVERTAKING_MS = 25_000

/**
 * Requires the failure and then the recovery of each port as plain events, in the order of the log.
 * @param events what the receiver got since the storm began
 * @param isRepaired false to require only the failures
 */
export function findStormViolation(
  events: readonly ReceivedEvent[],
  ports: readonly string[],
  isRepaired: boolean,
): string | undefined {
  const subjects = ports.map((port) => `Link ${port}`)
  const linkEvents = dropRepeats(events).filter(({ subject }) => subjects.includes(subject))
  const bySubject = Map.groupBy(linkEvents, ({ subject }) => subject)
  const format = (subject: string) =>
    bySubject
      .get(subject)
      ?.map(({ recovers }) => (recovers ? 'up' : 'down'))
      .join(', ') ?? 'nothing'
  const expected = isRepaired ? 'down, up' : 'down'
  const wrong = subjects.filter((subject) => format(subject) !== expected)
  if (wrong.length > 0)
    return `${wrong.length} of ${ports.length} links did not arrive as "${expected}", such as ${wrong[0]}: ${format(wrong[0]!)}`
  const firstRecovery = linkEvents.findIndex(({ recovers }) => recovers)
  if (isRepaired && firstRecovery < ports.length) return 'a recovery overtook the failure of another link'
  return undefined
}

/**
 * Requires that the first page of a storm does not wait behind its plain events.
 * @param fast what a fast receiver got since the storm began, and `slow` likewise
 */
export function findOvertakingViolation(
  fast: readonly ReceivedEvent[],
  slow: readonly ReceivedEvent[],
  host: string,
): string | undefined {
  const findFirstPage = (events: readonly ReceivedEvent[]) =>
    events.find(({ alert, hostname, recovers }) => alert && hostname === host && !recovers)?.processedTime
  const dueTime = findFirstPage(fast)
  // Ports that keep failing are flapping, and page no more.
  if (dueTime === undefined || (findFirstPage(slow) ?? Infinity) <= dueTime + OVERTAKING_MS) return undefined
  return `the first page did not overtake the plain events within ${OVERTAKING_MS / 1000} s`
}
