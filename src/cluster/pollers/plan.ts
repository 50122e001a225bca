import type { DeviceReach } from '../../protocol/poller/poll-status.ts'

/** Each move costs a login and a full sync, so a poller that returns gets its share gradually. */
const MAX_BALANCING_MOVES = 20

export interface PollerCandidate {
  readonly server: string
  /** False for a poller that has only just appeared. It gets no device that another poller is reading. */
  readonly isSettled: boolean
}

/**
 * Returns the new server of each device that has to move. A device without a live poller goes to the one
 * with the fewest. So does one that is silent at its poller, among those that it answers. Other devices move
 * only until the shares differ by at most one, and never to a server at which they were silent.
 * @param servers the current server of each device, if it has one
 */
export function planMoves(
  servers: ReadonlyMap<string, string | undefined>,
  pollers: readonly PollerCandidate[],
  reach: ReadonlyMap<string, DeviceReach> = new Map(),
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
  const isSilentAt = (device: string, server = '') => reach.get(device)?.[server] === 'silent'
  const findAnswered = (device: string) =>
    sortShares().find(({ server }) => reach.get(device)?.[server] === 'answered')
  for (const [device, server] of servers) {
    const isStranded = isSilentAt(device, server) && findAnswered(device)
    const list = shares.find((share) => share.server === server && !isStranded)?.devices ?? orphans
    list.push(device)
  }
  for (const device of orphans) move(device, findAnswered(device) ?? sortShares()[0]!)
  const moveOne = () =>
    [...sortShares()].some((to) =>
      shares.toReversed().some(({ devices }) => {
        if (!to.isSettled || devices.length - to.devices.length <= 1) return false
        const position = devices.findLastIndex((device) => !isSilentAt(device, to.server))
        if (position >= 0) move(devices.splice(position, 1)[0]!, to)
        return position >= 0
      }),
    )
  for (let count = 0; count < MAX_BALANCING_MOVES; count++) if (!moveOne()) break
  return moves
}
