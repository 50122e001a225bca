import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ServiceName } from '../../src/base/platform/daemon/supervisor.ts'
import { LabNetwork } from '../cluster/netns.ts'
import { runNetqInProcess } from '../cluster/run-cli.ts'
import { LabServer } from '../cluster/server.ts'
import type { NetqRunner } from '../fabric/compare.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { LabDevice, listDeviceHosts } from './lab-device.ts'

const SERVER = { name: 'ts01', address: '10.99.1.5' }

export interface SiteDevice {
  readonly ports?: number
  readonly sendsTraps?: boolean
}

/** One telemetry server and some devices without an agent, on their own network. */
export class DeviceSite {
  readonly network: LabNetwork
  readonly server: LabServer
  readonly devices: readonly LabDevice[]
  private readonly folder = mkdtempSync(join(tmpdir(), 'site-'))

  /** @param prefix see LabNetwork */
  constructor(prefix: string, devices: readonly SiteDevice[]) {
    const { name, address } = SERVER
    const hosts = listDeviceHosts(devices.length)
    this.network = new LabNetwork(prefix, [SERVER, ...hosts])
    this.server = new LabServer(name, address, join(this.folder, name), this.network.inside(address))
    this.devices = devices.map(
      ({ ports = 2, sendsTraps }, i) =>
        new LabDevice(this.network, hosts[i]!, { ports, ...(sendsTraps && { trapTargets: [address] }) }),
    )
  }

  readonly netq: NetqRunner = (...words) =>
    runNetqInProcess(words, { ...process.env, NETQ_ROOT: this.server.paths.root })

  /** Starts the server, with its poller and these services, and the devices. It does not add them. */
  async start(...services: ServiceName[]): Promise<void> {
    this.network.create()
    this.server.extras = ['netq-poller', ...services]
    await Promise.all([this.server.start(), ...this.devices.map((device) => device.start())])
  }

  remove(): Promise<void> {
    return runCleanups(
      () => this.server.stop(),
      ...this.devices.map(
        ({ snmpd }) =>
          () =>
            snmpd.remove(),
      ),
      () => this.network.remove(),
      () => removeFolder(this.folder),
    )
  }
}
