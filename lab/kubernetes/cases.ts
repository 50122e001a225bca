import type { KubeCluster } from './cluster.ts'
import type { KubeNode } from './layout.ts'
import type { ProxyMode } from './node-programs.ts'
import { type Service, shop, web, wiki } from './services.ts'

export interface Operation {
  readonly name: string
  apply(cluster: KubeCluster, mode: ProxyMode): Promise<void>
  undo(cluster: KubeCluster, mode: ProxyMode): Promise<void>
}

/** An operation after which connections to one service fail. Its page must name the node and the service. */
export interface Fault extends Operation {
  readonly node: KubeNode
  readonly service: Service
}

const FLUSH_RULES = { iptables: 'iptables -t nat -F', nftables: 'nft flush table ip kube-proxy' }
/** In nftables mode, a restarted kube-proxy does not refill the endpoint chains that exist. */
const RESTORE_RULES = {
  iptables: 'start-kube-proxy',
  nftables: 'nft delete table ip kube-proxy; start-kube-proxy',
}
const DROP_RULE = `PREROUTING -t raw -d ${web.address} -j DROP`
const DROP_CHAIN = `type filter hook prerouting priority raw; ip daddr ${web.address} drop;`
const ADD_DROP = {
  iptables: `iptables -A ${DROP_RULE}`,
  nftables: `nft 'table ip guard { chain early { ${DROP_CHAIN} }; }'`,
}
const DELETE_DROP = { iptables: `iptables -D ${DROP_RULE}`, nftables: 'nft delete table ip guard' }

function changePodRoute(cluster: KubeCluster, verb: 'add' | 'delete'): Promise<void> {
  const { address, name } = cluster.listPods(web).find(({ node }) => node === 'node2')!
  return cluster.run('node2', `ip route ${verb} ${address}/32 dev cali-${name}`)
}

export const FAULTS: readonly Fault[] = [
  {
    name: 'a node without an endpoint announces a Local service',
    node: 'node2',
    service: shop,
    apply: (cluster) => cluster.setAnnounced(shop, 'node2', true),
    undo: (cluster) => cluster.setAnnounced(shop, 'node2', false),
  },
  {
    name: 'an address with endpoints is no longer announced',
    node: 'node3',
    service: wiki,
    apply: (cluster) => cluster.setAnnounced(wiki, 'node3', false),
    undo: (cluster) => cluster.setAnnounced(wiki, 'node3', true),
  },
  {
    name: 'kube-proxy stops, and misses a rollout',
    node: 'node3',
    service: web,
    async apply(cluster) {
      await cluster.run('node3', 'stop-kube-proxy')
      await cluster.rollOut(web)
    },
    undo: (cluster) => cluster.run('node3', 'start-kube-proxy'),
  },
  {
    name: 'the rules of kube-proxy are flushed',
    node: 'node2',
    service: web,
    // A running kube-proxy would repair them at a time of its own choice.
    apply: (cluster, mode) => cluster.run('node2', `stop-kube-proxy; ${FLUSH_RULES[mode]}`),
    undo: (cluster, mode) => cluster.run('node2', RESTORE_RULES[mode]),
  },
  {
    name: 'a firewall rule drops the address on one node',
    node: 'node1',
    service: web,
    apply: (cluster, mode) => cluster.run('node1', ADD_DROP[mode]),
    undo: (cluster, mode) => cluster.run('node1', DELETE_DROP[mode]),
  },
  {
    name: 'the route to a pod is lost',
    node: 'node2',
    service: web,
    apply: (cluster) => changePodRoute(cluster, 'delete'),
    undo: (cluster) => changePodRoute(cluster, 'add'),
  },
]

export const HARMLESS_OPERATIONS: readonly Operation[] = [
  {
    name: 'a rollout',
    apply: (cluster) => cluster.rollOut(web, ['node3', 'node1']),
    undo: (cluster) => cluster.rollOut(web),
  },
  {
    name: 'a rollout of a Local service',
    apply: (cluster) => cluster.rollOut(shop, ['node2', 'node2']),
    undo: (cluster) => cluster.rollOut(shop),
  },
  {
    name: 'deleting a service',
    apply: (cluster) => cluster.deleteService(wiki),
    undo: (cluster) => cluster.createService(wiki),
  },
  {
    name: 'draining a node',
    apply: (cluster) => cluster.drain('node3', 'node2'),
    undo: (cluster) => cluster.uncordon('node3'),
  },
]
