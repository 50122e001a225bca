/** Describes the failing rows of tables as subjects of alerts. */

import type { ExamplePath } from '../../../src/protocol/alerts/condition.ts'
import type { AlertSubject, PathSubject } from '../../lib/alert-subjects.ts'
import type { EndpointRow } from '../../lib/endpoints.ts'
import type { ApiRow } from '../../lib/table/columns.ts'
import { findProblemLevel } from '../../lib/table/status.ts'

const toPort = (row: ApiRow) =>
  ({ kind: 'port', hostname: String(row.hostname), interface: String(row.interface) }) as const

const toSession = ({ hostname, peerName, vrf }: ApiRow) =>
  ({ kind: 'bgp', hostname: String(hostname), peerName: String(peerName), vrf: String(vrf) }) as const

const SUBJECTS_BY_QUERY = new Map<string, (row: ApiRow) => AlertSubject>([
  ['flows', (row) => ({ kind: 'flow', name: String(row.name), path: toFlowPath(row) })],
  ['probes', toProbePath],
  ['endpoints', toEndpoint],
  ['bgp', toSession],
  ...['interfaces', 'interfaces-type', 'interfaces-physical', 'ospf', 'bfd'].map(
    (name) => [name, toPort] as const,
  ),
])

/** `path` has the nodes on the way of the example. `to` has names only if the flow was declared with them. */
function toFlowPath(row: ApiRow): PathSubject | undefined {
  const example = row.examplePath as ExamplePath | null
  const [source] = row.path as readonly string[]
  if (!example || source === undefined) return undefined
  const names = (row.to as readonly string[]).filter((name) => !isAddress(name))
  return {
    kind: 'path',
    from: { hostnames: isAddress(source) ? [] : [source], address: example.from },
    to: { hostnames: names, address: example.to },
    verdict: row.state === 'dropped' ? 'dropped' : 'delivered',
    protocol: example.protocol,
  }
}

const isAddress = (name: string): boolean => /^[\d./]+$|:/.test(name)

function toProbePath({ hostname, source, target, targetHostname, state }: ApiRow): PathSubject {
  return {
    kind: 'path',
    from: { hostnames: [String(hostname)], address: String(source) },
    to: { hostnames: targetHostname ? [String(targetHostname)] : [], address: String(target) },
    verdict: state === 'down' ? 'dropped' : 'delivered',
  }
}

function toEndpoint(row: ApiRow): AlertSubject {
  const { name, kind, address } = row as unknown as EndpointRow
  return { kind: 'address', address, hostnames: kind === 'host' || kind === 'loopback' ? [name] : [] }
}

export function toRowSubject(query: string, row: ApiRow): AlertSubject | undefined {
  const toSubject = SUBJECTS_BY_QUERY.get(query)
  // A row of `changes` is not the present state.
  if (!toSubject || row.dbState !== undefined) return undefined
  const level = findProblemLevel(row)
  return level === 'bad' || level === 'warning' ? toSubject(row) : undefined
}
