import type { KubeNode } from './layout.ts'

/** A LoadBalancer service in the namespace `default`, with the port `http`. */
export interface Service {
  readonly name: string
  readonly address: string
  readonly trafficPolicy: 'Cluster' | 'Local'
  /** The nodes that have a pod at the start of each case. */
  readonly nodes: readonly KubeNode[]
}

export const SERVICE_PORT = 80

export const web: Service = {
  name: 'web',
  address: '192.0.2.10',
  trafficPolicy: 'Cluster',
  nodes: ['node1', 'node2'],
}
export const shop: Service = {
  name: 'shop',
  address: '192.0.2.11',
  trafficPolicy: 'Local',
  nodes: ['node1', 'node3'],
}
export const wiki: Service = { name: 'wiki', address: '192.0.2.12', trafficPolicy: 'Local', nodes: ['node3'] }

export const SERVICES = [web, shop, wiki]
