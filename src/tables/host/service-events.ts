import { truncatePrintable } from '../../text/format/table.ts'
import { createEventBuilder, fieldChange, fieldText, formatVrfSuffix } from '../core/event-builder.ts'
import type { EventDraft, TableChange } from '../core/table.ts'

const STATUS_EXPLANATIONS: Readonly<Record<string, string>> = {
  warning: 'the service is starting or stopping',
  error: 'the service should be running but is not',
  fail: 'the service crashed and was not restarted',
}

/** Reports status changes, removals and restarts. */
export function toServiceEvent(change: TableChange): EventDraft | undefined {
  const name = fieldText(change.after ?? change.before, 'service')
  const previous = fieldText(change.before, 'status')
  if (name === undefined || previous === undefined) return undefined
  const vrf = fieldText(change.after ?? change.before, 'vrf') ?? 'default'
  const event = createEventBuilder(
    'Services',
    `SERVICES: ${truncatePrintable(change.hostname)} ${name}${formatVrfSuffix(vrf)}`,
    `${vrf} ${name}`,
  )
  if (!change.after)
    return event('INFO', `is not there any more; its status was ${previous}`, previous !== 'ok')
  const status = fieldChange(change, 'status')
  if (status) {
    const explanation = STATUS_EXPLANATIONS[status.to]
    const text = `status changed from ${status.from} to ${status.to}${explanation ? `: ${explanation}` : ''}`
    if (status.to === 'ok') return event('INFO', text, true)
    return event(status.to === 'warning' ? 'WARNING' : 'ERROR', text)
  }
  // A crash and restart between two polls shows up only as a new PID.
  const pid = fieldChange(change, 'pid')
  return pid && previous === 'ok'
    ? event('INFO', `was restarted (PID ${pid.from}, now ${pid.to})`)
    : undefined
}
