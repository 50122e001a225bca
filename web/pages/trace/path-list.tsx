import { useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { StatusBadge } from '../../components/common.tsx'
import { getStopReason, type TracedPath, type TraceHopJson, toStopLevel } from './trace-result.ts'

/** Lists every path as text, with the next hops and the nodes that the diagram leaves out. */
export function PathList({
  paths,
  label,
}: {
  readonly paths: readonly TracedPath[]
  readonly label: string
}) {
  // There may be 1,000 paths, so they are rendered on demand.
  const [isOpen, setIsOpen] = useState(false)
  return (
    <details class="trace-paths" onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>{pluralize(paths.length, 'path')}, hop by hop</summary>
      <ol aria-label={`${label}: hops`}>
        {isOpen &&
          paths.map((path) => (
            <li key={path.id}>
              <p>
                <StatusBadge
                  level={
                    path.unverified ? 'warning' : path.verdict === 'delivered' ? 'good' : toStopLevel(path)
                  }
                >
                  Path {path.id}: {path.unverified ? 'delivered, not verified' : path.verdict}
                </StatusBadge>
                {path.mtu !== null && <span class="muted">, MTU {path.mtu}</span>}
              </p>
              <div>
                {path.hops.map((hop, i) => (
                  <p key={i}>
                    <strong>{hop.hostname}</strong> {describeHop(hop)}
                  </p>
                ))}
                {[getStopReason(path), ...path.warnings].map(
                  (message) =>
                    message && (
                      <p key={message.sentence} class="muted">
                        {message.sentence}
                      </p>
                    ),
                )}
              </div>
            </li>
          ))}
      </ol>
    </details>
  )
}

function describeHop(hop: TraceHopJson): string {
  const steps = [
    ['in', hop.inPort],
    ['VLAN', hop.inVlan],
    ['from VNI', hop.inTunnel],
    ['VRF', hop.outVrf === 'default' ? null : hop.outVrf],
    ['route', hop.route],
    ['via', hop.via],
    ['on', hop.outRouterIf === hop.outPort ? null : hop.outRouterIf],
    ['into VNI', hop.outTunnel],
    ['out', hop.outPort],
    ['VLAN', hop.outVlan],
    ['MTU', hop.mtu],
  ]
  return steps.flatMap(([word, value]) => (value === null ? [] : `${word} ${value}`)).join(', ')
}
