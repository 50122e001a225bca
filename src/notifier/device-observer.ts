import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { LOGIN_KEY, POLLERS_KEY } from '../protocol/events/device-events.ts'
import type { AgentRecord } from '../protocol/read-model.ts'
import type { PollerRecord } from '../store/read/pollers.ts'
import type { ObservedStatusRow } from './store/notifier-store.ts'

/** Longer than a restart of the pollers, and than the time that they take to notice the first device. */
const ALL_POLLERS_HOLD_MS = 30_000
const ONE_POLLER_HOLD_MS = 60_000
/** After a longer pause, such as a write outage or a term as a replica, silence is timed from the start. */
const MAX_PAUSE_MS = 10_000

type RowGetter = (table: string, host: string, key: string) => Readonly<Record<string, unknown>> | undefined

/**
 * Returns the rows of a device whose state has changed. Without a report from its poller they stay as they
 * are, so that an outage of the pollers neither raises nor resolves anything about the devices.
 * @param deviceState see network/state/agent-liveness.ts
 */
export function observeDevice(
  { hostname: host, info }: AgentRecord,
  { status, deviceState }: { readonly status: string; readonly deviceState?: string },
  getRow: RowGetter,
): ObservedStatusRow[] {
  if (status === 'Waiting' || getRow('agent', host, host)?.device === deviceState) return []
  const reason = info.device?.reason ?? ''
  const login =
    deviceState === 'login-refused'
      ? { state: 'refused', reason, ...(info.device?.isWithheld && { isWithheld: true }) }
      : getRow('agent', host, LOGIN_KEY) && { state: deviceState === 'ok' ? 'accepted' : 'unknown' }
  return [
    { table: 'agent', host, key: host, row: { status, device: deviceState, reason } },
    { table: 'agent', host, key: LOGIN_KEY, row: login },
  ]
}

/** Finds the pollers that are down. A row exists only for one that has been, and only while it is needed. */
export class PollerObserver {
  private readonly clusterHost: string
  /** By row key. A poller's own record cannot tell: it is silent for as long as there are no devices. */
  private silentSince = new Map<string, number>()
  private observedAt = 0

  /** @param clusterHost the hostname of the rows about the whole cluster */
  constructor(clusterHost: string) {
    this.clusterHost = clusterHost
  }

  /** @param pollers undefined if there are no devices */
  observe(
    pollers: readonly PollerRecord[] | undefined,
    { servers }: ClusterView,
    now: number,
    getRow: RowGetter,
  ): ObservedStatusRow[] {
    const earlier = Math.abs(now - this.observedAt) > MAX_PAUSE_MS ? undefined : this.silentSince
    this.silentSince = new Map()
    this.observedAt = now
    const alive = new Set(pollers?.flatMap(({ server, isAlive }) => (isAlive ? server : [])))
    const toRows = (host: string, key: string, isAlive: boolean, holdMs?: number): ObservedStatusRow[] => {
      const location = { table: 'cluster', host, key }
      if (!pollers) return [{ ...location, row: undefined }]
      if (isAlive) return getRow('cluster', host, key) ? [{ ...location, row: { state: 'ok' } }] : []
      if (holdMs === undefined) return []
      const since = earlier?.get(key) ?? now
      this.silentSince.set(key, since)
      return now - since >= holdMs ? [{ ...location, row: { state: 'down' } }] : []
    }
    return [
      ...toRows(this.clusterHost, POLLERS_KEY, alive.size > 0, ALL_POLLERS_HOLD_MS),
      ...servers.flatMap(({ server, status }) => {
        // A failed server, and the loss of all pollers, have alerts of their own.
        const isUnexplained = status.code === 'ok' && alive.size > 0
        return toRows(
          server,
          `poller ${server}`,
          alive.has(server),
          isUnexplained ? ONE_POLLER_HOLD_MS : undefined,
        )
      }),
    ]
  }
}
