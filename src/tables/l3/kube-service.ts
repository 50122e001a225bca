import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

/**
 * The Kubernetes services in kube-proxy's rules: one row per address of a service's port.
 *
 * - `name` is `namespace/service:port name`, or `namespace/service` for a port without a name.
 * - `type` is `cluster-ip`, `external-ip`, `load-balancer` or `node-port`. A load balancer counts as an
 *   `external-ip` if its rules are the same: without endpoints, and in nftables mode without source ranges.
 * - `family` is `ip` or `ip6`. `address` is null for a node port.
 * - `endpoints` has each `ip:port` that serves the whole cluster. If the internal policy is `local` and the
 *   service has no external address, the rules know only those on this node.
 * - `trafficPolicy` is `cluster` or `local`: the internal policy for a cluster IP, and the external one for
 *   the other types. It is null without endpoints.
 * - `localEndpoints` has those on this node. The rules tell that only under the policy `local`.
 * - `mode` is `iptables`, `iptables-legacy` or `nftables`.
 * - `shape` has what else it takes to write the rules again. It is null if they differ from those that
 *   kube-proxy is known to write, and so are in the `ruleset` table.
 */
export const kubeServiceTable: Table = {
  name: 'kube-service',
  fields: [
    ...['name', 'type', 'family', 'address', 'protocol', 'port'],
    ...['endpoints', 'trafficPolicy', 'localEndpoints', 'mode', 'shape'],
  ],
  types: { integer: ['port'], list: ['endpoints', 'localEndpoints'] },
  omittedFromSql: ['shape'],
  keys: ['name', 'family', 'address', 'mode'],
  isLarge: true,
  shows: [
    {
      name: 'kube-services',
      usage: `show kube-services [name <name>] ${COMMON_QUERY_USAGE}`,
      summary: "Kubernetes services and their endpoints, as each node's kube-proxy has them",
      columns: toColumns(
        ...['Hostname', 'Name', 'Type', 'Address?', 'Protocol', 'Port', 'Endpoints?', 'Traffic Policy?'],
        ...['Local Endpoints?', 'Last Changed'],
      ),
      filter: filterByName('name', 'name'),
    },
  ],
}

/** Its endpoints are the API servers, and so tell clusters apart. */
export const KUBE_API_SERVICE = 'default/kubernetes:https'
