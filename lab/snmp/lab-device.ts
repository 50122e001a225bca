import { execFileSync } from 'node:child_process'
import { basename } from 'node:path'
import { expectSuccess } from '../cluster/form.ts'
import type { LabNetwork } from '../cluster/netns.ts'
import type { NetqRunner } from '../fabric/compare.ts'
import { until } from '../util/until.ts'
import { addLabCredential, LAB_CREDENTIAL, waitUntilPolled } from './device-commands.ts'
import { sendTrapsTo } from './link-traps.ts'
import { LabSnmpd } from './snmpd.ts'

export interface DeviceHost {
  readonly name: string
  readonly address: string
}

/** Returns the hosts that a lab network needs for this many devices, at most 99. */
export const listDeviceHosts = (count: number): DeviceHost[] =>
  Array.from({ length: count }, (_, i) => ({
    name: `sw${String(i + 1).padStart(2, '0')}`,
    address: `10.99.1.${101 + i}`,
  }))

export interface LabDeviceOptions {
  /** The default is 2. */
  readonly ports?: number
  /** The servers that get its traps. */
  readonly trapTargets?: readonly string[]
}

/** A host of a lab network with snmpd, and with routed ports whose far ends nothing monitors. */
export class LabDevice {
  readonly name: string
  readonly address: string
  readonly snmpd: LabSnmpd
  private readonly network: LabNetwork
  private readonly ports: number

  constructor(network: LabNetwork, { name, address }: DeviceHost, options: LabDeviceOptions = {}) {
    this.name = name
    this.address = address
    this.network = network
    this.ports = options.ports ?? 2
    const traps = options.trapTargets && sendTrapsTo(options.trapTargets)
    const lines = [`sysName ${name}`, ...(traps?.lines ?? [])]
    this.snmpd = new LabSnmpd({ ...traps, lines }, ['0.0.0.0'], network.inside(address))
    this.snmpd.port = 161
  }

  /** Call it after the network is created. Removing the network removes the ports. */
  async start(): Promise<void> {
    const { name, address, network } = this
    const own = basename(network.namespacePath(address))
    const far = network.locatePort(address).namespace
    const numbers = Array.from({ length: this.ports }, (_, i) => i + 1)
    const near = numbers.flatMap((n) => [
      `link add swp${n} type veth peer name ${name}p${n} netns ${far}`,
      `addr add 172.20.${address.split('.')[3]}.${2 * n}/31 dev swp${n}`,
      `link set swp${n} up`,
    ])
    runIp(own, near)
    runIp(
      far,
      numbers.map((n) => `link set ${name}p${n} up`),
    )
    await this.snmpd.start()
  }

  /** Plugs or pulls the cable of swp1. */
  setCarrier(isUp: boolean): void {
    runIp(this.network.locatePort(this.address).namespace, [
      `link set ${this.name}p1 ${isUp ? 'up' : 'down'}`,
    ])
  }
}

/** Adds running devices with `netq add device`, and waits until they are polled. */
export async function addDevices(netq: NetqRunner, devices: readonly DeviceHost[]): Promise<void> {
  await addLabCredential(netq)
  // The poller, which tests the device, may still be starting.
  for (const { name, address } of devices)
    await until(`${name} is added`, async () => {
      await expectSuccess(netq('add', 'device', address, 'credential', LAB_CREDENTIAL))
      return true
    })
  await waitUntilPolled(netq, devices.length)
}

function runIp(namespace: string, commands: readonly string[]): void {
  execFileSync('ip', ['-n', namespace, '-batch', '-'], { input: `${commands.join('\n')}\n` })
}
