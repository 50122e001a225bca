import { readSecrets } from '../../../src/base/config/secrets.ts'
import { BackgroundLoop } from '../../../src/base/platform/daemon/background-loop.ts'
import { createLog, errorMessage } from '../../../src/base/platform/log.ts'
import { isRowChange, parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import type { PollStatus } from '../../../src/protocol/poller/poll-status.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { openAdminConnection } from '../../cluster/admin-connection.ts'
import type { LabCluster } from '../../cluster/cluster.ts'
import type { LabServer } from '../../cluster/server.ts'
import { listSentAlerts } from '../../snmp/device-commands.ts'
import type { LabDevice } from '../../snmp/lab-device.ts'
import { until } from '../../util/until.ts'
import { iterateLog } from '../../verify/read-log.ts'

export const TAKEOVER_TARGET_MS = 15_000
const SAMPLE_INTERVAL_MS = 250
const SAMPLE_TIMEOUTS = { connectMs: 2000, commandMs: 2000 }
const POLL_TIMEOUT_MS = 60_000

/** A device in one server's store, at one instant. */
export interface DeviceSample {
  /** `<epoch> <server>` */
  readonly assignment: string
  /** From the last heartbeat. */
  readonly status: PollStatus
  /** The last applied batch. Each poll sends at least one, with the counters. */
  readonly seq: number
}

/** Judges two consecutive samples of a healthy device. Returns the violation, if any. */
export function judgeSamples(before: DeviceSample, after: DeviceSample): string | undefined {
  const { state, reason, poller } = after.status
  if (state !== 'ok') return `was reported as ${state} by ${poller}: ${reason}`
  const hasWritten = after.seq > before.seq || JSON.stringify(after.status) !== JSON.stringify(before.status)
  // The previous poller's heartbeat stays until the new one writes, which begins with a heartbeat.
  if (hasWritten && after.assignment === before.assignment && !after.assignment.endsWith(` ${poller}`))
    return `had two writers: ${poller} wrote under the assignment ${after.assignment}`
  return undefined
}

/**
 * Watches devices that always answer. Their only changes are those of `toggleLinks`, so any other link
 * change, repeated row or alert is a violation.
 */
export class DeviceChecker {
  private readonly cluster: LabCluster
  private readonly devices: readonly LabDevice[]
  private readonly loops: readonly BackgroundLoop[]
  /** By server, then by device. */
  private readonly samples = new Map<LabServer, ReadonlyMap<string, DeviceSample>>()
  private readonly violations = new Set<string>()
  /** By device: the states that swp1 has had since the last check, and those of the log. */
  private readonly links: ReadonlyMap<string, { actual: string[]; logged: string[] }>
  /** The last logged text of each row. */
  private readonly rows = new Map<string, string | undefined>()
  private cursor = ''

  /** The devices must be polled already, with all links up. */
  constructor(cluster: LabCluster, devices: readonly LabDevice[]) {
    this.cluster = cluster
    this.devices = devices
    this.links = new Map(devices.map(({ name }) => [name, { actual: ['up'], logged: [] }]))
    this.loops = cluster.servers.map(
      (server) => new BackgroundLoop('device sampling', createLog('lab'), () => this.sample(server)),
    )
  }

  async stop(): Promise<void> {
    await Promise.all(this.loops.map((loop) => loop.stop()))
  }

  /** Pulls or plugs a cable of each device. Call it at most once between checks: a poll misses a flap. */
  toggleLinks(): void {
    for (const device of this.devices) {
      const { actual } = this.links.get(device.name)!
      actual.push(actual.at(-1) === 'up' ? 'down' : 'up')
      device.setCarrier(actual.at(-1) === 'up')
    }
  }

  recordViolation(message: string): void {
    this.violations.add(message)
  }

  /** Waits until the server polls its share of the devices. Returns their names. */
  async waitForShare(server: LabServer): Promise<string[]> {
    const share = Math.max(1, Math.floor(this.devices.length / 3))
    let names: string[] = []
    await until(`${server.name} polls its share of the devices`, async () => {
      const own = [...(await this.read(server))].filter(([, one]) => findPoller(one) === server.address)
      names = own.map(([name]) => name)
      return names.length >= share
    })
    return names
  }

  /**
   * Injects a fault, and waits until another poller has stored a poll of each device that the server had.
   * Returns that time in milliseconds.
   */
  async measureTakeover(server: LabServer, inject: () => Promise<unknown> | undefined): Promise<number> {
    const names = await this.waitForShare(server)
    const startedAt = performance.now()
    await inject()
    const others = this.cluster.servers.filter((one) => one !== server)
    // The last batch of the old poller: the store refuses all later ones, and the new poller starts with
    // none.
    const lastSeqs = new Map<string, number>()
    const isPolled = (name: string) =>
      others.some((other) => {
        const sample = this.samples.get(other)?.get(name)
        if (!sample) return false
        if (sample.status.poller === server.address) lastSeqs.set(name, sample.seq)
        return sample.status.poller !== server.address && sample.seq > (lastSeqs.get(name) ?? sample.seq)
      })
    const isDone = () => names.map(isPolled).every(Boolean)
    await until(`the devices of ${server.name} are polled again`, isDone, POLL_TIMEOUT_MS)
    return Math.round(performance.now() - startedAt)
  }

  /**
   * Waits until the log has the last change of each device, and returns the violations since the last call.
   * @param isRestored a restore has rolled the rows back, so changes may be logged again
   */
  async findViolations(isRestored = false): Promise<string[]> {
    const master = await this.cluster.master()
    const isCurrent = async () => {
      await this.readChanges(master, isRestored)
      const behind = [...this.links].filter(([, { actual, logged }]) => logged.at(-1) !== actual.at(-1))
      if (behind.length > 0) throw new Error(`not of ${behind.map(([name]) => name).join(', ')}`)
      return true
    }
    await until('the log has the state of each link', isCurrent, POLL_TIMEOUT_MS).catch((error: unknown) =>
      this.violations.add(errorMessage(error)),
    )
    for (const [name, { actual, logged }] of this.links) {
      if (!isRestored && logged.join() !== actual.join())
        this.violations.add(`swp1 of ${name} was ${actual.join(', ')}, but the log has ${logged.join(', ')}`)
      for (const states of [actual, logged]) states.splice(0, states.length - 1)
      const alerts = await listSentAlerts((...words) => this.cluster.netq(master.name, ...words), name)
      for (const { summary } of alerts)
        if (!/\bswp1\b/.test(summary)) this.violations.add(`false alert about ${name}: ${summary}`)
    }
    const violations = [...this.violations]
    this.violations.clear()
    return violations
  }

  private async readChanges(server: LabServer, isRestored: boolean): Promise<void> {
    const redis = await openAdminConnection(server)
    try {
      const keys = buildStoreKeys(readSecrets(server.paths)!.prefix)
      for await (const { id, host, seq, text } of iterateLog(redis, keys.log, this.cursor)) {
        this.cursor = id
        const link = seq === 0 ? undefined : this.links.get(host)
        for (const change of link ? parseBatchPayload(text).filter(isRowChange) : []) {
          const place = `${host} ${change.table} ${change.key}`
          const row = 'row' in change ? change.row : undefined
          const isPort = change.table === 'link' && change.key === 'swp1'
          if (!isRestored && this.rows.get(place) === row)
            this.violations.add(`${place} is logged twice: ${row}`)
          this.rows.set(place, row)
          if (isPort) link!.logged.push(row === undefined ? 'deleted' : JSON.parse(row).state)
        }
      }
    } finally {
      redis.disconnect()
    }
  }

  private async sample(server: LabServer): Promise<number> {
    // A server that is down shows nothing.
    const current = await this.read(server).catch(() => undefined)
    for (const [name, after] of current ?? []) {
      const violation = judgeSamples(this.samples.get(server)?.get(name) ?? after, after)
      if (violation !== undefined) this.violations.add(`${name} ${violation}`)
    }
    if (current) this.samples.set(server, current)
    else this.samples.delete(server)
    return SAMPLE_INTERVAL_MS
  }

  private async read(server: LabServer): Promise<Map<string, DeviceSample>> {
    const keys = buildStoreKeys(readSecrets(server.paths)!.prefix)
    const redis = await openAdminConnection(server, 'redis', SAMPLE_TIMEOUTS)
    try {
      const transaction = redis.multi().hgetall(keys.assignments)
      for (const { name } of this.devices) transaction.hgetall(keys.agent(name))
      const [assignments, ...records] = (await transaction.exec())!.map(
        ([, hash]) => hash as Record<string, string>,
      )
      return new Map(
        this.devices.flatMap(({ name }, i) => {
          const assignment = assignments![name]
          const { info = '{}', mark = 0 } = records[i]!
          const status = (JSON.parse(info) as { device?: PollStatus }).device
          return assignment && status ? [[name, { assignment, status, seq: Number(mark) }]] : []
        }),
      )
    } finally {
      redis.disconnect()
    }
  }
}

/** Undefined while the device is moving. */
function findPoller({ assignment, status }: DeviceSample): string | undefined {
  return assignment.endsWith(` ${status.poller}`) ? status.poller : undefined
}
