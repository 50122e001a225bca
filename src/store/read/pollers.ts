import { type DeviceAssignment, POLLER_TIMEOUT_MS } from '../../model/devices/poll-status.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** A poller that has reported to the master. Pollers report only while there are devices. */
export interface PollerRecord {
  readonly server: string
  /** The time for which the master has accepted writes since the last report, to within a second. */
  readonly silentMs: number
  readonly isAlive: boolean
}

/** Silence is counted in master heartbeats, so neither a write outage nor a clock step adds to it. */
export async function readPollers({ redis, keys }: StoreHandle): Promise<PollerRecord[]> {
  const [marker, heard] = await Promise.all([
    redis.hget(keys.cluster, 'marker-n'),
    redis.hgetall(keys.pollers),
  ])
  return Object.entries(heard).map(([server, heardAt]) => {
    // A restore can leave a count from another cluster.
    const silentMs = 1000 * Math.abs(Number(marker) - Number(heardAt))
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
