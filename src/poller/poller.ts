import { z } from 'zod'
import type { Logger } from '../base/platform/log.ts'
import { isReplicaStale } from '../protocol/core/heartbeat-timing.ts'
import type { LocalRedisConnection } from '../store/client/local-connection.ts'
import { readDeviceReach, readPollers } from '../store/read/pollers.ts'
import { LocalStoreReader, readAgentRecord } from '../store/read/reader.ts'
import type { KeyReader } from '../store/secrets/records.ts'
import { linkTable } from '../tables/link/link.ts'
import { type AssignedDevice, DeviceDirectory } from './device-directory.ts'
import { DevicePusher } from './device-pusher.ts'
import type { SessionOpener } from './drivers.ts'
import type { MasterLink } from './master-link.ts'
import { SecondOpinions } from './second-opinions.ts'

/** While there are devices, each poller tells the master this often that it lives. */
const STEP_INTERVAL_MS = 1000
/** Between the first polls of devices that arrive together. */
const START_SPACING_MS = 20
/** However many arrive, the last one starts after this time. */
const MAX_START_SPREAD_MS = 5000
/** By then the master has given the devices to other pollers, or cannot store anything. */
const MAX_ISOLATION_MS = 10 * 60_000

const triggeredSchema = z.array(z.string())

export interface PollerDeps {
  readonly local: Pick<LocalRedisConnection, 'get'>
  readonly readSecretsKey: KeyReader
  readonly link: MasterLink
  readonly log: Logger
  readonly openSession: SessionOpener
  /** Starts no more logins. Resolves when the master has the results of the others, or after a time limit. */
  finishLogins(): Promise<void>
  /** Returns this server's address in the list, which is empty while HA is off. */
  findSelf(servers: readonly string[]): string
  /** Receives the devices of all pollers at each step. */
  onDevices(devices: readonly AssignedDevice[]): void
}

/** Reports to the master, and polls the devices that the local replica assigns to this server. */
export class Poller {
  /** True if the cluster had any device at the last step. */
  hasDevices = false
  private readonly deps: PollerDeps
  private readonly directory = new DeviceDirectory()
  private readonly pushers = new Map<string, DevicePusher>()
  /** Devices of other pollers that have sent a trap here. */
  private readonly foreignTraps = new Set<string>()
  private readonly opinions: SecondOpinions
  private reportedAt = performance.now()
  private marker: { readonly time: string | null | undefined; readonly seenAt: number } | undefined

  constructor(deps: PollerDeps) {
    this.deps = deps
    this.opinions = new SecondOpinions({
      openSession: deps.openSession,
      async report(self, name, outcome) {
        const master = deps.link.current
        if (!master) throw new Error('there is no master')
        await master.redis.call('FCALL', 'netq_poller_reach', 0, master.key, self, name, outcome)
      },
    })
  }

  /** Returns the delay until the next step, in milliseconds. */
  async step(): Promise<number> {
    const { local, link, findSelf, onDevices } = this.deps
    if (performance.now() - this.reportedAt > MAX_ISOLATION_MS) this.reconcile([])
    const store = await local.get()
    const { redis, keys } = store
    const [count, key] = await Promise.all([redis.hlen(keys.devices), redis.hget(keys.pollerKey, 'key')])
    this.hasDevices = count > 0
    if (count === 0 || key === null) {
      this.reconcile([])
      onDevices([])
      link.close()
      return Infinity
    }
    const [servers, markerTime] = await redis.hmget(keys.cluster, 'servers', 'marker-time')
    const self = findSelf(servers ? servers.split(' ') : [])
    const master = await link.follow(store, self, key)
    // A poller that cannot learn its assignments must not be given more.
    if (master.ip !== self && isReplicaStale({ markerTime: this.trackMarker(markerTime) }, performance.now()))
      throw new Error("this server's replica is stale")
    const traps = [...this.foreignTraps]
    this.foreignTraps.clear()
    const triggered = await master.redis.call('FCALL', 'netq_poller_beat', 0, key, self, ...traps)
    this.reportedAt = performance.now()
    const devices = await this.directory.read({ ...store, readKey: this.deps.readSecretsKey })
    this.reconcile(devices.filter(({ assignment }) => assignment.server === self))
    onDevices(devices)
    const [pollers, reach] = await Promise.all([readPollers(store), readDeviceReach(store)])
    const others = pollers.flatMap(({ server, isAlive }) => (isAlive && server !== self ? server : []))
    this.opinions.update({ self, others, reach }, devices, (name) => this.pushers.get(name)?.outcome)
    for (const name of triggeredSchema.parse(triggered)) this.pushers.get(name)?.trigger()
    return STEP_INTERVAL_MS
  }

  /** Has a device polled soon, by whichever poller has it. */
  trigger(name: string): void {
    const pusher = this.pushers.get(name)
    if (pusher) pusher.trigger()
    else this.foreignTraps.add(name)
  }

  async stop(): Promise<void> {
    // Closing a session or the link would lose the result of a login, which then counts as refused.
    await this.deps.finishLogins()
    this.opinions.stop()
    const stopping = [...this.pushers.values()].map((pusher) => pusher.stop())
    this.deps.link.close()
    await Promise.all(stopping)
  }

  /**
   * Returns when the master's heartbeat last advanced, in performance.now() time, whatever the clocks say.
   */
  private trackMarker(time: string | null | undefined): number {
    if (!this.marker || this.marker.time !== time) this.marker = { time, seenAt: performance.now() }
    return this.marker.seenAt
  }

  private reconcile(devices: readonly AssignedDevice[]): void {
    const { local, link, log, openSession } = this.deps
    const revisions = new Map(devices.map(({ name, revision }) => [name, revision]))
    for (const [name, pusher] of this.pushers) {
      if (revisions.get(name) === pusher.device.revision) continue
      this.pushers.delete(name)
      void pusher.stop()
    }
    const added = devices.filter(({ name }) => !this.pushers.has(name))
    const spacingMs = Math.min(START_SPACING_MS, MAX_START_SPREAD_MS / added.length)
    for (const [i, device] of added.entries()) {
      const pusher = new DevicePusher(device, {
        log,
        startDelayMs: i * spacingMs,
        getMaster: () => link.current,
        openSession: (standing) =>
          openSession({ ...device, standing, getProfiles: () => this.directory.profiles }),
        awaitsOtherServer: () => this.opinions.isAwaited(device.name),
        readPrevious: async () => (await readAgentRecord(await local.get(), device.name))?.info,
        readStoredLinks: async () =>
          (await new LocalStoreReader(local).rows([linkTable.name], [device.name]))
            .flat()
            .map(({ row }) => row),
      })
      this.pushers.set(device.name, pusher)
    }
    if (added.length > 0)
      log.info(`polling ${this.pushers.size} devices, ${added.length} of them from now on`)
  }
}
