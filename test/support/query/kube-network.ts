import { leafSpine } from '../../unit/query/trace/helpers.ts'
import { type FakeNetwork, linkLocal } from './fake-network.ts'
import { putChain } from './fake-rulesets.ts'

export const VIP = '192.0.2.10'
export const NODES = [1, 2, 3]

/** A fake service. Its rules stand in for kube-proxy's, and a pod's third byte is the number of its node. */
interface FakeService {
  name?: string
  ip?: string
  pods?: string[]
  isLocal?: boolean
  /** By default all nodes, or under the local policy those with a pod. */
  announcers?: number[]
}

export interface FakeCluster {
  services?: FakeService[]
  /** By node, the services in its rules if they are others. */
  stale?: Record<number, FakeService[]>
  /** The nodes that have withdrawn their pod prefix. */
  drained?: number[]
}

const getLeaf = (node: number) => (node === 1 ? 1 : 2)
const isOn = (node: number) => (pod: string) => pod.startsWith(`10.244.${node}.`)

function complete(service: FakeService): Required<FakeService> {
  const {
    name = 'default/web:http',
    ip = VIP,
    pods = ['10.244.1.5', '10.244.2.5'],
    isLocal = false,
  } = service
  const { announcers = NODES.filter((node) => !isLocal || pods.some(isOn(node))) } = service
  return { name, ip, pods, isLocal, announcers }
}

/** The leaf-spine network, with node1 behind leaf01, and node2 and node3 behind leaf02. */
export function createKubeNetwork({
  services = [{}],
  stale = {},
  drained = [],
}: FakeCluster = {}): FakeNetwork {
  const network = leafSpine()
  for (const node of NODES) {
    addNode(network, node)
    if (!drained.includes(node)) announce(network, `10.244.${node}.0/24`, [node])
    const pods = new Set(services.flatMap((one) => complete(one).pods.filter(isOn(node))))
    const state = drained.includes(node) ? 'down' : 'up'
    network.link(`node${node}`, 'cni0', { type: 'bridge', state, macAddress: `02:cc:00:00:00:0${node}` })
    network.address(`node${node}`, 'cni0', `10.244.${node}.1/24`)
    for (const pod of pods) {
      const suffix = `${node}:${Number(pod.split('.')[3]).toString(16).padStart(2, '0')}`
      network.link(`node${node}`, `veth${pod}`, {
        type: 'veth',
        master: 'cni0',
        macAddress: `02:dd:00:00:0${suffix}`,
      })
      network.neighbor(`node${node}`, 'cni0', pod, `02:ee:00:00:0${suffix}`)
      network.learned(`node${node}`, `02:ee:00:00:0${suffix}`, `veth${pod}`, { vlan: null, bridge: 'cni0' })
    }
    putServices(network, node, (stale[node] ?? services).map(complete))
  }
  for (const { ip, announcers } of services.map(complete)) announce(network, `${ip}/32`, announcers)
  return network
}

function addNode(network: FakeNetwork, node: number): void {
  const name = `node${node}`
  const leaf = `leaf0${getLeaf(node)}`
  const port = `swp1${node}`
  const subnet = `10.2.${node}`
  const portMac = `02:aa:00:00:00:0${node}`
  const nicMac = `02:bb:00:00:00:0${node}`
  network.node(name).link(name, 'eth1', { type: 'eth', macAddress: nicMac })
  network.link(leaf, port, { macAddress: portMac })
  network.address(leaf, port, `${subnet}.1/24`).address(name, 'eth1', `${subnet}.2/24`)
  network.neighbor(leaf, port, `${subnet}.2`, nicMac).neighbor(name, 'eth1', `${subnet}.1`, portMac)
  network
    .cable(leaf, port, name, 'eth1')
    .route(name, '0.0.0.0/0', [`${subnet}.1: eth1`], { protocol: 'boot' })
  announce(network, `${subnet}.0/24`, [node], false)
}

/** Gives each pod a host route instead of a bridge port, and discards the rest of a node's prefix. */
export function routePods(network: FakeNetwork): FakeNetwork {
  for (const { hostname, row } of network.rows('neighbor').filter((one) => one.row.interface === 'cni0')) {
    const port = `veth${row.ipAddress}`
    network.change(hostname, port, { master: null }).route(hostname, `${row.ipAddress}/32`, [port])
  }
  for (const node of NODES) network.route(`node${node}`, `10.244.${node}.0/24`, [], { type: 'blackhole' })
  for (const table of ['link', 'address', 'neighbor', 'mac', 'route'])
    network.drop(table, ({ row }) => [row.interface, row.bridge, String(row.nexthops)].includes('cni0'))
  return network
}

/** Adds the routes that BGP would spread. */
export function announce(network: FakeNetwork, prefix: string, nodes: number[], isFromNode = true): void {
  const leaves = [...new Set(nodes.map(getLeaf))]
  for (const i of nodes.length > 0 ? [1, 2] : []) {
    const own = nodes.filter((node) => getLeaf(node) === i).map((node) => `10.2.${node}.2: swp1${node}`)
    const up = [1, 2].map((j) => `${linkLocal(`spine0${j}`, `swp${i}`)}: swp5${j}`)
    if (isFromNode || own.length === 0) network.route(`leaf0${i}`, prefix, own.length > 0 ? own : up)
    const down = leaves.map((j) => `${linkLocal(`leaf0${j}`, `swp5${i}`)}: swp${j}`)
    network.route(`spine0${i}`, prefix, down)
  }
}

function putServices(network: FakeNetwork, node: number, services: Required<FakeService>[]): void {
  const put = (row) =>
    network.put('kube-service', `node${node}`, {
      ...{ type: 'cluster-ip', family: 'ip', protocol: 'tcp', port: 80, trafficPolicy: 'cluster' },
      ...{ localEndpoints: null, shape: null, ...row },
    })
  put({ name: 'default/kubernetes:https', address: '10.96.0.1', port: 443, endpoints: ['10.9.0.1:6443'] })
  const rules = services.map(({ name, ip, pods, isLocal }) => {
    const endpoints = pods.map((pod) => `${pod}:8080`)
    const local = pods.filter(isOn(node)).map((pod) => `${pod}:8080`)
    const common = { name, endpoints, ...(pods.length === 0 && { trafficPolicy: null }) }
    put({ ...common, address: ip.replace('192.0.2', '10.96.0') })
    const policy = isLocal && { trafficPolicy: 'local', localEndpoints: local }
    put({ type: 'load-balancer', address: ip, ...policy, ...common })
    const [target] = isLocal ? local : [...local, ...endpoints]
    return `ip daddr ${ip} tcp dport 80 ${target ? `dnat ip to ${target}` : 'drop'}`
  })
  putChain(network, `node${node}`, 'prerouting', rules, 'nat')
}
