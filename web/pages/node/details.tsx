import type { ComponentChildren } from 'preact'
import { formatAge } from '../../../src/base/text/format/duration.ts'
import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import { HostLink, WarningBanner } from '../../components/common.tsx'
import { getResponseRows } from '../../lib/api-rows.ts'
import { useReferenceTime } from '../../lib/time.ts'
import { NodeAddresses, NodeLabels, NodeRole } from '../nodes/node-facts.tsx'
import type { NodeRow } from '../nodes/node-rows.ts'
import type { LinkBundle } from '../topology/graph.ts'
import { useNodeQuery } from './use-node-query.ts'

const INVENTORY_INTERVAL_MS = 300_000
/** The table of links has them all. */
const MAX_NEIGHBORS = 12

type Entries = Readonly<Record<string, ComponentChildren>>

interface NodeDetailsProps {
  readonly node: NodeRow
  /** Undefined until the topology has loaded. */
  readonly bundles: readonly LinkBundle[] | undefined
}

/** Shows what a node is and where: as in the list of nodes, with its neighbors, hardware and agent. */
export function NodeDetails({ node, bundles }: NodeDetailsProps) {
  const { hostname, role, addresses, device, sysUptime } = node
  const now = useReferenceTime()
  const inventory = useNodeQuery('inventory-brief', { hostname }, INVENTORY_INTERVAL_MS)
  const [system = {}] = inventory.data ? getResponseRows(inventory.data, 'inventory') : []
  const labels = Object.entries(node.labels)
  // A silent node may be powered off.
  const isFresh = node.status === 'Fresh'
  const identity: Entries = {
    Role: role && <NodeRole row={node} />,
    Addresses: addresses.length > 0 && <NodeAddresses addresses={addresses} />,
    OS: node.os,
    Model: node.model,
    Labels: labels.length > 0 && <NodeLabels labels={labels} />,
    Neighbors: bundles && <Neighbors hostname={hostname} bundles={bundles} />,
  }
  const reporter: Entries = device
    ? {
        Polled: device.driver && `${device.address} by ${device.driver.toUpperCase()}`,
        Poller: device.poller,
        Times: 'sampled: ~ marks the poll that found a change',
        'Not provided': device.notProvided.join(', '),
      }
    : { Agent: node.version, 'NTP sync': isFresh ? node.ntpSync : 'unknown' }
  const internals: Entries = {
    Uptime: isFresh && sysUptime !== null ? formatAge(now - sysUptime * 1000) : 'unknown',
    CPU: String(system.cpu ?? ''),
    ASIC: String(system.asic ?? ''),
    Ports: String(system.ports ?? ''),
    ...reporter,
  }
  return (
    <div class="card">
      <dl class="node-system" aria-label="System information">
        {[identity, internals].flatMap((entries, group) =>
          Object.entries(entries)
            .filter(([, value]) => value)
            .map(([label, value], i) => (
              <div key={label} class={group > 0 && i === 0 ? 'node-group' : undefined}>
                <dt>{label}</dt>
                <dd>{value}</dd>
              </div>
            )),
        )}
      </dl>
      <WarningBanner messages={inventory.error ? [inventory.error.message] : []} level="bad" />
    </div>
  )
}

function Neighbors({
  hostname,
  bundles,
}: {
  readonly hostname: string
  readonly bundles: readonly LinkBundle[]
}) {
  const names = bundles
    .filter(({ hosts }) => hosts.includes(hostname))
    .flatMap(({ hosts }) => hosts.filter((name) => name !== hostname))
    .sort(naturalCompare)
  if (names.length === 0) return <span class="muted">none known</span>
  return (
    <ul class="node-neighbors">
      {names.slice(0, MAX_NEIGHBORS).map((name) => (
        <li key={name}>
          <HostLink name={name} />
        </li>
      ))}
      {names.length > MAX_NEIGHBORS && <li class="muted">and {names.length - MAX_NEIGHBORS} more</li>}
    </ul>
  )
}
