import { setTimeout as delay } from 'node:timers/promises'
import { toVtyshScript } from '../designs/design.ts'
import type { DesignNetwork } from '../designs/network.ts'
import type { ApiServer } from './api-server.ts'
import { getNodeAddress, getPodAddress, KUBE_NODES, type KubeNode } from './layout.ts'
import { POD_PORT } from './node-programs.ts'
import { SERVICE_PORT, type Service } from './services.ts'

interface Pod {
  readonly name: string
  readonly service: Service
  readonly node: KubeNode
  readonly address: string
  isTerminating: boolean
}

const SERVICES_PATH = '/api/v1/namespaces/default/services'
const SLICES_PATH = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices'
/** How long a terminating pod still serves. */
const GRACE_PERIOD_MS = 3000

/**
 * Stands in for the controllers, the kubelets, and the BGP speaker of MetalLB or Calico: it starts pods,
 * writes their EndpointSlices, and has the FRR of each node announce the service addresses.
 */
export class KubeCluster {
  private readonly api: ApiServer
  private readonly network: DesignNetwork
  private readonly pods = new Set<Pod>()
  /** The nodes that announce each service that exists. */
  private readonly announcers = new Map<Service, Set<KubeNode>>()
  private readonly drainedNodes = new Set<KubeNode>()
  private podCount = 0

  constructor(api: ApiServer, network: DesignNetwork) {
    this.api = api
    this.network = network
  }

  get services(): Service[] {
    return [...this.announcers.keys()]
  }

  listPods(service: Service): Pod[] {
    return [...this.pods].filter((pod) => pod.service === service)
  }

  async run(node: KubeNode, script: string): Promise<void> {
    await this.network.run({ [node]: script })
  }

  async joinNode(node: KubeNode): Promise<void> {
    await this.api.request('POST', '/api/v1/nodes', {
      metadata: { name: node },
      status: { addresses: [{ type: 'InternalIP', address: getNodeAddress(node) }] },
    })
    await this.run(node, 'start-kube-proxy')
  }

  async createService(service: Service): Promise<void> {
    const { name, address, trafficPolicy } = service
    await this.api.request('POST', SERVICES_PATH, {
      metadata: { name },
      spec: {
        type: 'LoadBalancer',
        externalTrafficPolicy: trafficPolicy,
        ports: [{ name: 'http', port: SERVICE_PORT, targetPort: POD_PORT }],
      },
    })
    const status = { loadBalancer: { ingress: [{ ip: address }] } }
    await this.api.request('PATCH', `${SERVICES_PATH}/${name}/status`, { status })
    await this.api.request('POST', SLICES_PATH, {
      metadata: { name, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      ports: [{ name: 'http', port: POD_PORT }],
    })
    this.announcers.set(service, new Set())
    for (const node of service.nodes) await this.startPod(service, node)
  }

  /** The rules go before the announcements, because the speaker reacts to the same event as kube-proxy. */
  async deleteService(service: Service): Promise<void> {
    await this.api.request('DELETE', `${SERVICES_PATH}/${service.name}`)
    await this.api.request('DELETE', `${SLICES_PATH}/${service.name}`)
    await delay(GRACE_PERIOD_MS)
    for (const node of KUBE_NODES) await this.setAnnounced(service, node, false)
    for (const pod of this.listPods(service)) await this.removePod(pod)
    this.announcers.delete(service)
  }

  /** Replaces each pod by a new one on the node at the same index, and starts the new one first. */
  async rollOut(service: Service, nodes: readonly KubeNode[] = service.nodes): Promise<void> {
    for (const [i, pod] of this.listPods(service).entries()) await this.replacePod(pod, nodes[i]!)
  }

  /** Moves the pods of a node to another, and then withdraws all its service addresses. */
  async drain(node: KubeNode, target: KubeNode): Promise<void> {
    await this.api.request('PATCH', `/api/v1/nodes/${node}`, { spec: { unschedulable: true } })
    for (const pod of [...this.pods]) if (pod.node === node) await this.replacePod(pod, target)
    this.drainedNodes.add(node)
    for (const service of this.services) await this.publish(service)
  }

  /** Undoes `drain`, and moves the pods back. */
  async uncordon(node: KubeNode): Promise<void> {
    await this.api.request('PATCH', `/api/v1/nodes/${node}`, { spec: { unschedulable: false } })
    this.drainedNodes.delete(node)
    for (const service of this.services) await this.rollOut(service)
  }

  /** Like MetalLB, a node announces an address for which it has neither an interface nor a route. */
  async setAnnounced(service: Service, node: KubeNode, isAnnounced: boolean): Promise<void> {
    const announcers = this.announcers.get(service)!
    if (announcers.has(node) === isAnnounced) return
    const statement = `${isAnnounced ? '' : 'no '}network ${service.address}/32`
    await this.run(node, toVtyshScript('router bgp', 'address-family ipv4 unicast', statement))
    if (isAnnounced) announcers.add(node)
    else announcers.delete(node)
  }

  private async startPod(service: Service, node: KubeNode): Promise<void> {
    const number = ++this.podCount
    const name = `${service.name}-${number}`
    const address = getPodAddress(node, number)
    await this.run(node, `start-pod ${name} ${address}`)
    this.pods.add({ name, service, node, address, isTerminating: false })
    await this.publish(service)
  }

  private async replacePod(pod: Pod, node: KubeNode): Promise<void> {
    await this.startPod(pod.service, node)
    pod.isTerminating = true
    await this.publish(pod.service)
    await delay(GRACE_PERIOD_MS)
    await this.removePod(pod)
    await this.publish(pod.service)
  }

  private async removePod(pod: Pod): Promise<void> {
    await this.run(pod.node, `stop-pod ${pod.name}`)
    this.pods.delete(pod)
  }

  private async publish(service: Service): Promise<void> {
    const pods = this.listPods(service)
    const endpoints = pods.map(({ address, node, isTerminating }) => ({
      addresses: [address],
      nodeName: node,
      conditions: { ready: !isTerminating, serving: true, terminating: isTerminating },
    }))
    await this.api.request('PATCH', `${SLICES_PATH}/${service.name}`, { endpoints })
    for (const node of KUBE_NODES) {
      const hasReadyPod = pods.some((pod) => pod.node === node && !pod.isTerminating)
      const canServe = hasReadyPod || service.trafficPolicy === 'Cluster'
      await this.setAnnounced(service, node, canServe && !this.drainedNodes.has(node))
    }
  }
}
