import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LabNetwork } from '../cluster/netns.ts'
import { DesignNetwork } from '../designs/network.ts'
import { DesignServer, SERVER } from '../designs/server.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import { ApiServer } from './api-server.ts'
import { KubeCluster } from './cluster.ts'
import { type ConnectionResult, openConnections } from './connections.ts'
import { CLIENT, createLayout, KUBE_NODES, OTHER_NODES } from './layout.ts'
import { buildNodePrograms, type ProxyMode } from './node-programs.ts'
import { SERVICES, type Service } from './services.ts'

const API_HOST = { name: 'api', address: '10.99.1.6' }

interface TestbedOptions {
  readonly mode: ProxyMode
  /** The directory with the files of the agent image. */
  readonly image: string
  /** The directory that contains `bin/netq` and `dist`. */
  readonly checkout: string
  /** The prefix of the namespace names. */
  readonly prefix: string
}

/** A Kubernetes cluster behind FRR switches, with a client and one telemetry server. */
export class KubeTestbed {
  readonly mode: ProxyMode
  readonly management: LabNetwork
  readonly server: DesignServer
  readonly network: DesignNetwork
  readonly cluster: KubeCluster
  private readonly folder = mkdtempSync(join(tmpdir(), 'u-'))
  private readonly api: ApiServer

  constructor({ mode, image, checkout, prefix }: TestbedOptions) {
    this.mode = mode
    this.management = new LabNetwork(prefix, [SERVER, API_HOST])
    this.server = new DesignServer(this.folder, this.management, true)
    const { name, address } = API_HOST
    this.api = new ApiServer(join(this.folder, name), address, this.management.inside(address))
    const layout = createLayout({ ...buildNodePrograms(mode, image), kubeconfig: this.api.kubeconfig })
    const management = { network: this.management, servers: [SERVER.address], checkout }
    this.network = new DesignNetwork(layout, join(this.folder, 'nodes'), management)
    this.cluster = new KubeCluster(this.api, this.network)
  }

  /** Resolves once every service answers and every agent reports. */
  async start(): Promise<void> {
    this.management.create()
    await Promise.all([this.server.start(), this.api.start(), this.network.create()])
    await Promise.all(KUBE_NODES.map((node) => this.cluster.joinNode(node)))
    await Promise.all(SERVICES.map((service) => this.cluster.createService(service)))
    await this.waitUntilServed()
    await Promise.all([
      this.network.run(Object.fromEntries(KUBE_NODES.map((node) => [node, 'start-agent']))),
      ...OTHER_NODES.map((node) => this.network.startAgent(node)),
    ])
    await this.server.waitForAgents(KUBE_NODES.length + OTHER_NODES.length)
  }

  connect({ address }: Service): Promise<ConnectionResult> {
    return openConnections(this.network.getNode(CLIENT), address)
  }

  /** Waits until no connection to these services is lost, and each of their pods answers. */
  async waitUntilServed(services: readonly Service[] = this.cluster.services): Promise<void> {
    for (const service of services) {
      const expected = this.cluster.listPods(service).map(({ name }) => name)
      await until(`${expected.join(' and ')} answer every connection`, async () => {
        const { pods, lostCount } = await this.connect(service)
        if (lostCount === 0 && pods.join() === expected.toSorted().join()) return true
        throw new Error(`${lostCount} connections were lost; answers came from [${pods}]`)
      })
    }
  }

  async remove(): Promise<void> {
    await runCleanups(
      () => this.network.remove(),
      () => this.api.stop(),
      () => this.server.stop(),
      () => this.management.remove(),
      () => removeFolder(this.folder),
    )
  }
}
