/** Derives events from the rows that the notifier writes about polled devices and their pollers. */

import { truncatePrintable } from '../../base/text/format/table.ts'
import { createEventBuilder, type EventBuilder } from '../../tables/core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../../tables/core/table.ts'
import { MAX_REASON_CHARS } from '../poller/poll-status.ts'

/** The key of the `agent` row that records whether a device accepts the login. It is not a valid hostname. */
export const LOGIN_KEY = 'device login'

/** The key of the `cluster` row that records whether any poller is alive. */
export const POLLERS_KEY = 'pollers'

const STALE_NOTICE = 'the data shown for this device is stale'

const createDeviceEventBuilder = (hostname: string, about: string) =>
  createEventBuilder('Agent', `DEVICE: ${truncatePrintable(hostname)}`, about)

function formatReason(row: Row | undefined): string {
  const reason = row?.reason
  return typeof reason === 'string' && reason !== '' ? `: ${truncatePrintable(reason, MAX_REASON_CHARS)}` : ''
}

/** A device may take the name of a node whose agent was Rotten. */
const isUnreachable = (row: Row | undefined) => row?.status === 'Rotten' && row.device !== 'login-refused'

/** Unlike that of an agent, the first row counts: a device can be unreachable from its first poll. */
export function toReachabilityEvent(
  hostname: string,
  { before, after }: TableChange,
): EventDraft | undefined {
  const buildEvent = createDeviceEventBuilder(hostname, truncatePrintable(hostname))
  if (isUnreachable(before) === isUnreachable(after)) return undefined
  if (!after) return buildEvent('INFO', 'is not polled any more; it was unreachable', true)
  if (!isUnreachable(after)) return buildEvent('INFO', 'answers again', true)
  const advice = `If it is gone for good: netq del device ${truncatePrintable(hostname)}`
  return buildEvent('ERROR', `is unreachable${formatReason(after)}; ${STALE_NOTICE}. ${advice}`)
}

export function toLoginEvent(hostname: string, { before, after }: TableChange): EventDraft | undefined {
  const buildEvent = createDeviceEventBuilder(hostname, 'login')
  const wasRefused = before?.state === 'refused'
  const isRefused = after?.state === 'refused'
  if (wasRefused === isRefused) return undefined
  if (after?.state === 'accepted') return buildEvent('INFO', 'accepts the login again', true)
  if (!isRefused) return buildEvent('INFO', 'no longer refuses the login, because it is not being read', true)
  // The reason says what to do.
  if (after?.isWithheld) return buildEvent('ERROR', `is not read${formatReason(after)}; ${STALE_NOTICE}`)
  const advice = 'Correct its credential; for the next attempt: netq show devices'
  return buildEvent('ERROR', `refuses the login${formatReason(after)}; ${STALE_NOTICE}. ${advice}`)
}

/** @param server undefined for the row about all pollers */
export function toPollerEvent(
  buildEvent: EventBuilder,
  server: string | undefined,
  { before, after }: TableChange,
): EventDraft | undefined {
  const wasDown = before?.state === 'down'
  const isDown = after?.state === 'down'
  if (wasDown === isDown) return undefined
  const subject = server === undefined ? 'a poller' : `the poller of server ${server}`
  if (!isDown)
    return buildEvent('INFO', `${subject} is ${after ? 'running again' : 'not needed any more'}`, true)
  if (server !== undefined)
    return buildEvent(
      'WARNING',
      `${subject} is down, and the others poll its devices; check netq-poller there`,
    )
  return buildEvent(
    'ERROR',
    'all pollers are down, so no device is monitored; check netq-poller on the servers',
  )
}
