import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { Backlog } from '../channel.ts'
import type { ReceiverSender } from './receiver-sender.ts'

/** A backlog and the damper keep their own deadlines, which are checked this often while they hold events. */
export const HELD_RECHECK_MS = 1000

export const isHolding = (backlog: Backlog | undefined): boolean =>
  backlog !== undefined && (backlog.problem !== undefined || backlog.serialize() !== '')

/** Returns the records of the events that have left a backlog, once. */
export function takeSettledRecords(sender: ReceiverSender, backlog: Backlog | undefined): DeliveryRecord[] {
  return (backlog?.takeSettled() ?? []).map(({ notification, problem }) => {
    if (problem !== undefined) return sender.giveUp(notification, 1, problem)
    sender.lastSent = Date.now()
    return sender.toRecord(notification, 'sent', 1)
  })
}
