import { correctClockSkew, getLastContact } from '../../network/state/agent-liveness.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import type { DeviceState } from '../../protocol/poller/device-state.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'
import { defineGauge, type MetricSet, toTimestampSeconds } from './metric-set.ts'

export const stateMetrics: MetricSet<{ readonly health: StoreHealth; readonly now: number }> = {
  labels: {},
  metrics: [
    defineGauge(
      'state_stale',
      'Whether the copy of the network state on this server is out of date. It then exports no other network metrics.',
      ({ health, now }) => isReplicaStale(health, now),
    ),
    defineGauge(
      'state_timestamp_seconds',
      'Time up to which this server has the network state, by the clock of the master.',
      ({ health }) => toTimestampSeconds(health.markerTime),
    ),
  ],
}

export interface HostStatus {
  readonly agent: AgentRecord
  readonly isStale: boolean
}

export const hostMetrics: MetricSet<HostStatus> = {
  labels: { hostname: ({ agent }) => agent.hostname },
  metrics: [
    defineGauge(
      'host_stale',
      'Whether the agent or the polled device is silent, or a quota rejects its updates. The state and samples of the host are then omitted.',
      ({ isStale }) => isStale,
    ),
    defineGauge(
      'host_heartbeat_timestamp_seconds',
      'Time of the last contact with the agent or the polled device.',
      ({ agent }) => toTimestampSeconds(getLastContact(agent)),
    ),
    defineGauge('host_boot_timestamp_seconds', 'Time at which the host booted.', ({ agent, isStale }) =>
      isStale || !agent.info.systemStart ? undefined : correctClockSkew(agent.info.systemStart, agent) / 1000,
    ),
  ],
}

export const agentInfoMetrics: MetricSet<AgentRecord> = {
  labels: { hostname: ({ hostname }) => hostname, version: ({ info }) => info.version },
  metrics: [defineGauge('host_info', 'Always 1; the version label holds the version of the agent.', () => 1)],
}

export const deviceMetrics: MetricSet<{
  readonly hostname: string
  readonly state: DeviceState
  readonly isCurrent: boolean
}> = {
  labels: { hostname: ({ hostname }) => hostname, state: ({ state }) => state },
  metrics: [
    defineGauge(
      'device_state',
      'For a polled device, 1 for its state and 0 for the others: ok, unreachable, login-refused, poller-down, pending or unknown.',
      ({ isCurrent }) => isCurrent,
    ),
  ],
}

/** One series per label, so that nodes cannot add label names to the metric. */
export const hostLabelMetrics: MetricSet<Readonly<Record<'hostname' | 'key' | 'value', string>>> = {
  labels: { hostname: ({ hostname }) => hostname, key: ({ key }) => key, value: ({ value }) => value },
  metrics: [
    defineGauge('host_label', 'Always 1, for each label of the host, such as its role or site.', () => 1),
  ],
}

export interface TableProblem {
  readonly hostname: string
  readonly table: string
  readonly isUnreadable: boolean
  readonly omittedRows: number
}

export const tableProblemMetrics: MetricSet<TableProblem> = {
  labels: { hostname: ({ hostname }) => hostname, table: ({ table }) => table },
  metrics: [
    defineGauge(
      'host_table_unreadable',
      'Present, as 1, while the agent cannot collect the table. The metrics from that table are then omitted.',
      ({ isUnreadable }) => isUnreadable || undefined,
    ),
    defineGauge(
      'host_table_omitted_rows',
      'Number of rows that exceed the row limit of the agent or are malformed; present only if there are any.',
      ({ omittedRows }) => omittedRows || undefined,
    ),
  ],
}
