import { ALERTS_DUTY, type DutyStatus, isUnreachable } from '../../protocol/alerts/duties.ts'
import { defineGauge, type MetricSet } from './metric-set.ts'

interface ChannelState {
  readonly duty: DutyStatus
  readonly now: number
}

export const listChannelStates = (duties: readonly DutyStatus[], now: number): ChannelState[] =>
  duties.filter(({ name }) => name !== ALERTS_DUTY).map((duty) => ({ duty, now }))

export const channelMetrics: MetricSet<ChannelState> = {
  labels: { channel: ({ duty }) => duty.name },
  metrics: [
    defineGauge(
      'channel_unreachable',
      'Whether a notification is overdue because no server can deliver to the channel.',
      ({ duty, now }) => isUnreachable(duty, now),
    ),
    defineGauge(
      'channel_failing_servers',
      'Number of servers whose latest attempt to deliver to the channel failed.',
      ({ duty }) => duty.failures.length,
    ),
    defineGauge(
      'channel_handed_over',
      'Whether a replica delivers to the channel in place of the master.',
      ({ duty }) => duty.cause !== undefined,
    ),
  ],
}
