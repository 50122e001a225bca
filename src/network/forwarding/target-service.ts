import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { parseEndpoint } from '../../base/text/net/endpoint.ts'
import { parsePrefix } from '../../base/text/net/ip.ts'
import { toListItems } from '../../tables/core/table.ts'
import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { preferAccepted } from '../state/address-claims.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { type UntraceableReason, untraceableReasons } from './path-outcomes.ts'

interface ServiceTarget {
  readonly ip: string
  readonly protocol: string
  readonly port: number
}

/**
 * Selects the address that the name of a Kubernetes service stands for as a destination: its cluster IP for a
 * node of its cluster, and else an external address if it has one.
 * @param from the source, as a hostname or an address
 */
export function selectServiceAddress(
  network: ForwardingView,
  name: string,
  from: string,
): ServiceTarget | UntraceableReason {
  const all = network.searchRows(kubeServiceTable, 'name', name) ?? []
  const source = parsePrefix(from)
  const node = source
    ? preferAccepted(network.findPortsByIp(from), network)[0]?.hostname
    : network.resolveHost(from)
  const own = all.filter(({ hostname }) => hostname === node)
  // A node that is behind may have an address that the service has given up.
  const byAddress = Map.groupBy(own.length > 0 ? own : all, ({ row }) => String(row.address))
  const candidates = [...byAddress].flatMap(([ip, rows]) => {
    const { type, protocol, port } = rows[0]!.row
    const version = parsePrefix(ip)?.version
    if (version === undefined || version !== (source?.version ?? version)) return []
    const drawbacks = [(type === 'cluster-ip') !== own.length > 0, version === 6]
    const rank = drawbacks.map(Number).join('')
    return { ip, protocol: String(protocol), port: Number(port), rank, holders: rows.length }
  })
  candidates.sort(
    (a, b) => a.rank.localeCompare(b.rank) || b.holders - a.holders || naturalCompare(a.ip, b.ip),
  )
  return candidates[0] ?? untraceableReasons.create('no-service', { name })
}

/** Lists the addresses to which any node sends the packets of a service. */
export function listServiceEndpoints(network: ForwardingView, name: string): string[] {
  const rows = network.searchRows(kubeServiceTable, 'name', name) ?? []
  const texts = rows.flatMap(({ row }) => [...toListItems(row.endpoints), ...toListItems(row.localEndpoints)])
  return [...new Set(texts)]
    .flatMap((text) => parseEndpoint(text)?.host ?? [])
    .filter((ip) => parsePrefix(ip))
}
