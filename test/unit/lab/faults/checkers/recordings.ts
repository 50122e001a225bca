import type { ReceivedEvent } from '../../../../../lab/faults/testbed/receiver.ts'

/** An event that was raised and received at this second. The monotonic clock begins at the epoch. */
export function received(second: number, fields: Partial<ReceivedEvent> = {}): ReceivedEvent {
  const time = second * 1000
  return {
    id: `event-${second}`,
    time: new Date(time).toISOString(),
    hostname: 'canary',
    type: 'Cluster',
    severity: 'ERROR',
    subject: '',
    message: '',
    recovers: false,
    requestTime: time,
    processedTime: time,
    isWithRecovery: false,
    ...fields,
  }
}

/** The page of an alert, which is about the port with the same number. */
export function page(second: number, alertId: string, fields: Partial<ReceivedEvent> = {}): ReceivedEvent {
  return received(second, {
    id: `p${alertId}`,
    type: 'Alert',
    subject: `Alert canary ${alertId}`,
    message: `canary swp${alertId} is down`,
    alert: { id: alertId, conditions: [] },
    ...fields,
  })
}

export const resolution = (second: number, alertId: string, fields: Partial<ReceivedEvent> = {}) =>
  page(second, alertId, { id: `r${alertId}`, severity: 'INFO', recovers: true, ...fields })
