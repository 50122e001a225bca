import { untilAborted } from '../base/platform/daemon/background-loop.ts'
import { ChangeSignal } from '../base/platform/daemon/trigger.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import { resolveName } from '../base/platform/net/resolver.ts'
import { listenOnServerAddress, type ServerAddresses } from '../base/platform/net/server-addresses.ts'
import { normalizeServerAddress } from '../base/text/net/ip.ts'
import { TRAP_PORT } from '../protocol/poller/poll-status.ts'
import { isSnmpLogin, type SnmpLogin } from '../settings/devices/credential.ts'
import type { AssignedDevice } from './device-directory.ts'
import { TrapReceiver } from './snmp/trap-receiver.ts'

/** Names are resolved again, and a port that was taken is tried again, after this time. */
const REFRESH_INTERVAL_MS = 5 * 60_000
/** While lookups are pending, the addresses found so far take effect this often. */
const UPDATE_INTERVAL_MS = 1000

type Sender = AssignedDevice & { readonly login: SnmpLogin }

/** Maps the sender of a trap to its devices. The port is open only while there is a device. */
export class TrapRouter {
  /** Fires when `step` has work. */
  readonly changed = new ChangeSignal()
  private senders: readonly Sender[] = []
  private version = ''
  private readonly addresses: ServerAddresses
  private readonly log: Logger
  private readonly trigger: (name: string) => void
  private receiver: TrapReceiver | undefined
  private readonly addressesByHost = new Map<string, readonly string[]>()
  private devicesByAddress: ReadonlyMap<string, readonly AssignedDevice[]> = new Map()
  private applied = { version: '', at: 0 }

  constructor(addresses: ServerAddresses, log: Logger, trigger: (name: string) => void) {
    this.addresses = addresses
    this.log = log
    this.trigger = trigger
  }

  /** Takes the devices of all pollers, because a device cannot know which one reads it. */
  setDevices(devices: readonly AssignedDevice[]): void {
    this.senders = devices.filter((device): device is Sender => !!device.login && isSnmpLogin(device.login))
    this.version = this.senders.map(({ name, configured }) => `${name} ${configured}`).join()
    if (this.version !== this.applied.version) this.changed.notify()
  }

  /** Returns the delay until the next step, in milliseconds. */
  async step(signal: AbortSignal): Promise<number> {
    const { senders, version } = this
    const untilRefreshMs = this.applied.at + REFRESH_INTERVAL_MS - performance.now()
    if (version === this.applied.version && untilRefreshMs > 0) return untilRefreshMs
    this.applied = { version, at: performance.now() }
    if (senders.length === 0) this.close()
    else await this.accept(senders, signal)
    return REFRESH_INTERVAL_MS
  }

  close(): void {
    this.receiver?.close()
    this.receiver = undefined
  }

  private async accept(senders: readonly Sender[], signal: AbortSignal): Promise<void> {
    if (!this.receiver)
      await listenOnServerAddress(this.addresses, (address) => this.listen(address)).catch((error: unknown) =>
        this.log.warning(
          `cannot receive traps on UDP port ${TRAP_PORT}; polls go on: ${errorMessage(error)}`,
        ),
      )
    const hosts = new Set(senders.map(({ endpoint }) => endpoint.address))
    for (const host of this.addressesByHost.keys()) if (!hosts.has(host)) this.addressesByHost.delete(host)
    const resolved = Promise.all([...hosts].map((host) => this.resolve(host)))
    // A name that hangs must not hold up the traps of the other devices.
    for (let isComplete = false; !isComplete && !signal.aborted; ) {
      isComplete = (await untilAborted(resolved, AbortSignal.timeout(UPDATE_INTERVAL_MS))) !== undefined
      this.updateSenders(senders)
    }
  }

  /** The poll reports a name that does not resolve. */
  private async resolve(host: string): Promise<void> {
    const addresses = await resolveName(host).catch(() => [])
    this.addressesByHost.set(host, addresses.map(normalizeServerAddress))
  }

  private updateSenders(senders: readonly Sender[]): void {
    const byAddress = new Map<string, Sender[]>()
    for (const device of senders)
      for (const address of this.addressesByHost.get(device.endpoint.address) ?? [])
        byAddress.set(address, [...(byAddress.get(address) ?? []), device])
    this.devicesByAddress = byAddress
    const logins = new Map<string, SnmpLogin>(
      [...byAddress].map(([address, [first]]) => [address, first!.login]),
    )
    this.receiver?.setSenders(logins)
  }

  private async listen(address: string): Promise<void> {
    const onTrap = (source: string) => {
      for (const { name } of this.devicesByAddress.get(source) ?? []) this.trigger(name)
    }
    const receiver = new TrapReceiver({ address, port: TRAP_PORT, log: this.log, onTrap })
    await receiver.listen()
    this.receiver = receiver
  }
}
