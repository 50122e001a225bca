import { join } from 'node:path'
import { LabNetwork } from '../cluster/netns.ts'
import { Machine, type MachineOptions } from './machine.ts'

/** The hosts of the NetQ HA guide: three telemetry servers, a replacement server and a switch. */
export const GUIDE_HOSTS = [
  { name: 'ts01', address: '10.0.0.5' },
  { name: 'ts02', address: '10.0.0.6' },
  { name: 'ts03', address: '10.0.0.7' },
  { name: 'ts04', address: '10.0.0.8' },
  { name: 'switch', address: '10.0.0.20' },
] as const

/** A bare namespace on the same network, for processes started from the host. */
export const EXTERNAL_HOST = { name: 'outside', address: '10.0.0.30' } as const

type Host = Pick<MachineOptions, 'name' | 'address' | 'netAdmin'> & Partial<Pick<MachineOptions, 'base'>>

/** Machines on an isolated network. */
export class MachineSet {
  readonly machines: readonly Machine[]
  private readonly network: LabNetwork

  /**
   * @param prefix see LabNetwork
   * @param folder directory of their disks
   * @param base the image of hosts that name none; see ensureBaseImage
   */
  constructor(prefix: string, folder: string, base: string, hosts: readonly Host[] = GUIDE_HOSTS) {
    this.network = new LabNetwork(prefix, [...hosts, EXTERNAL_HOST])
    this.machines = hosts.map(
      (host) =>
        new Machine({
          base,
          hosts,
          ...host,
          network: this.network.namespacePath(host.address),
          folder: join(folder, host.name),
        }),
    )
  }

  /** Creates the network and the disks. Needs root. */
  create(): void {
    this.network.create()
    for (const machine of this.machines) machine.create()
  }

  getMachine(name: string): Machine {
    const machine = this.machines.find((one) => one.name === name)
    if (!machine) throw new Error(`unknown machine ${name}`)
    return machine
  }

  /** The command prefix that enters `EXTERNAL_HOST`. */
  get outside(): string[] {
    return this.network.inside(EXTERNAL_HOST.address)
  }

  /** Returns the command prefix that enters a machine's network namespace with the host's privileges. */
  enterNetwork(name: string): string[] {
    return this.network.inside(this.getMachine(name).address)
  }

  /** The network namespace of the bridge `br0`, which carries all traffic between the machines. */
  get bridgeNamespace(): string {
    return this.network.locatePort(EXTERNAL_HOST.address).namespace
  }

  remove(): void {
    for (const machine of this.machines) machine.remove()
    this.network.remove()
  }
}
