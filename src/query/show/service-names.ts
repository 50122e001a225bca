import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { parseEndpoint } from '../../base/text/net/endpoint.ts'
import type { ScanOptions, StoreReader } from '../../protocol/read-model.ts'
import { toListItems } from '../../tables/core/table.ts'
import { KUBE_API_SERVICE, kubeServiceTable } from '../../tables/l3/kube-service.ts'

/** The nodes of a cluster have nearly the same rows, but one of them may be behind. */
const NODES_PER_CLUSTER = 3

export interface ServiceName {
  readonly service: string
  readonly role: 'address' | 'endpoint'
}

/** Finds the Kubernetes services that have each of these IP addresses, or an endpoint on it. */
export async function findServiceNames(
  store: StoreReader,
  hostnames: readonly string[],
  ips: ReadonlySet<string>,
  onMissing: ScanOptions['onMissing'],
): Promise<Map<string, ServiceName[]>> {
  const found = new Map<string, Map<string, ServiceName>>()
  const add = (ip: unknown, name: ServiceName) => {
    if (typeof ip === 'string' && ips.has(ip))
      found.set(ip, (found.get(ip) ?? new Map()).set(name.service, name))
  }
  const nodes = ips.size > 0 ? await sampleNodes(store, hostnames) : []
  for await (const { rows } of nodes.length > 0
    ? store.scan([kubeServiceTable.name], nodes, { onMissing })
    : [])
    for (const { row } of rows) {
      const service = String(row.name)
      for (const text of toListItems(row.endpoints))
        add(parseEndpoint(text)?.host, { service, role: 'endpoint' })
      add(row.address, { service, role: 'address' })
    }
  return new Map(
    [...found].map(([ip, names]) => [
      ip,
      [...names.values()].sort((a, b) => naturalCompare(a.service, b.service)),
    ]),
  )
}

async function sampleNodes(store: StoreReader, hostnames: readonly string[]): Promise<string[]> {
  const clusters = new Map<string, string>()
  const isWanted = (key: string) => key.startsWith(`${KUBE_API_SERVICE} `)
  for await (const { hostname, rows } of store.scan([kubeServiceTable.name], hostnames, { isWanted }))
    for (const { row } of rows) clusters.set(hostname, String(row.endpoints))
  const byCluster = Map.groupBy(clusters.keys(), (hostname) => clusters.get(hostname))
  return [...byCluster.values()].flatMap((nodes) => nodes.slice(0, NODES_PER_CLUSTER))
}
