import {
  type DeviceAssignment,
  type DeviceReach,
  POLLER_TIMEOUT_MS,
} from '../../protocol/poller/poll-status.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** A poller that has reported to the master. Pollers report only while there are devices. */
export interface PollerRecord {
  readonly server: string
  /** The time for which the master has accepted writes since the last report, to within a second. */
  readonly silentMs: number
  readonly isAlive: boolean
}

/** Silence ends at the master's last heartbeat, and starts no earlier than the end of a write outage. */
export async function readPollers({ redis, keys }: StoreHandle): Promise<PollerRecord[]> {
  const [[markerTime, writableSince], heard] = await Promise.all([
    redis.hmget(keys.cluster, 'marker-time', 'writable-since'),
    redis.hgetall(keys.pollers),
  ])
  return Object.entries(heard).map(([server, heardAt]) => {
    // After the master's clock is set back, a dead poller's last report is in the future.
    const silentMs = Math.abs(Number(markerTime) - Math.max(Number(heardAt), Number(writableSince)))
    return { server, silentMs, isAlive: silentMs <= POLLER_TIMEOUT_MS }
  })
}

/** Returns the assignment of each device, by name. It stays as it is while no poller is alive. */
export async function readAssignments({ redis, keys }: StoreHandle): Promise<Map<string, DeviceAssignment>> {
  const entries = Object.entries(await redis.hgetall(keys.assignments))
  return new Map(
    entries.map(([name, text]) => {
      const [epoch, server = ''] = text.split(' ')
      return [name, { epoch: Number(epoch), server }]
    }),
  )
}

export async function readDeviceReach({ redis, keys }: StoreHandle): Promise<Map<string, DeviceReach>> {
  return new Map(
    Object.entries(await redis.hgetall(keys.reach)).map(([name, text]) => [name, JSON.parse(text)]),
  )
}
