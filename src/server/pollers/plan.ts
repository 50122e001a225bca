/** Each move costs a login and a full sync, so a poller that returns gets its share gradually. */
const MAX_BALANCING_MOVES = 20

export interface PollerCandidate {
  readonly server: string
  /** False for a poller that has only just appeared. It gets no device that another poller is reading. */
  readonly isSettled: boolean
}

/**
 * Returns the new server of each device that has to move. A device without a live poller goes to the one
 * with the fewest. Other devices move only until the shares differ by at most one.
 * @param servers the current server of each device, if it has one
 */
export function planMoves(
  servers: ReadonlyMap<string, string | undefined>,
  pollers: readonly PollerCandidate[],
): Map<string, string> {
  const moves = new Map<string, string>()
  if (pollers.length === 0) return moves
  const shares = pollers.map((poller) => ({ ...poller, devices: [] as string[] }))
  const sortShares = () => shares.sort((a, b) => a.devices.length - b.devices.length)
  const move = (device: string, to: (typeof shares)[number]) => {
    to.devices.push(device)
    moves.set(device, to.server)
  }
  const orphans: string[] = []
  for (const [device, server] of servers)
    (shares.find((share) => share.server === server)?.devices ?? orphans).push(device)
  for (const device of orphans) move(device, sortShares()[0]!)
  for (let count = 0; count < MAX_BALANCING_MOVES; count++) {
    const [smallest, largest] = [sortShares().find(({ isSettled }) => isSettled), shares.at(-1)!]
    if (!smallest || largest.devices.length - smallest.devices.length <= 1) break
    move(largest.devices.pop()!, smallest)
  }
  return moves
}
