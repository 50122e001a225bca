import {
  createEventBuilder,
  fieldChange,
  fieldText,
  formatVrfSuffix,
  truncatePrintable,
} from '../core/event-builder.ts'
import type { EventDraft, TableChange } from '../core/table.ts'

/** What a status means to whoever is woken by it. */
const meanings: Readonly<Record<string, string>> = {
  warning: 'the service is starting or stopping',
  error: 'the service should be running but is not',
  fail: 'the service crashed and was not restarted',
}

/** Services that stop or begin to be as they were configured, and those that were restarted. */
export function toServiceEvent(change: TableChange): EventDraft | undefined {
  const name = fieldText(change.after ?? change.before, 'service')
  const was = fieldText(change.before, 'status')
  if (name === undefined || was === undefined) return undefined
  const vrf = fieldText(change.after ?? change.before, 'vrf') ?? 'default'
  const tell = createEventBuilder(
    'Services',
    `SERVICES: ${truncatePrintable(change.hostname)} ${name}${formatVrfSuffix(vrf)}`,
    `${vrf} ${name}`,
  )
  if (!change.after) return tell('INFO', `is not there any more; its status was ${was}`, was !== 'ok')
  const status = fieldChange(change, 'status')
  if (status) {
    const meaning = meanings[status.to]
    const what = `status changed from ${status.from} to ${status.to}${meaning ? `: ${meaning}` : ''}`
    if (status.to === 'ok') return tell('INFO', what, true)
    return tell(status.to === 'warning' ? 'WARNING' : 'ERROR', what)
  }
  // It may have died and been started again between two readings: without this nobody would learn of it.
  const pid = fieldChange(change, 'pid')
  return pid && was === 'ok' ? tell('INFO', `was restarted (PID ${pid.from}, now ${pid.to})`) : undefined
}
