import type { TopologyFault } from '../../../src/protocol/query/topology.ts'
import { PageLink, StatusIcon } from '../../components/common.tsx'
import { buildUrl, navigate } from '../../lib/router.ts'

const MAX_OPTION_CHARS = 90

interface FaultPickerProps {
  readonly faults: readonly TopologyFault[]
  readonly selected: TopologyFault | undefined
}

/** Limits the map's marks to one fault. */
export function FaultPicker({ faults, selected }: FaultPickerProps) {
  if (faults.length === 0) return null
  return (
    <select
      aria-label="Fault"
      value={selected?.alertId ?? ''}
      onChange={(event) => navigate(buildUrl('/topology', { alert: event.currentTarget.value }))}
    >
      <option value="">All faults ({faults.length})</option>
      {faults.map(({ alertId, summary }) => (
        <option key={alertId} value={alertId}>
          Alert {alertId}:{' '}
          {summary.length > MAX_OPTION_CHARS ? `${summary.slice(0, MAX_OPTION_CHARS)}…` : summary}
        </option>
      ))}
    </select>
  )
}

/** Names the alert of a fault and its probable cause. */
export function FaultSummary({ fault: { alertId, summary, cause } }: { readonly fault: TopologyFault }) {
  return (
    <div>
      <PageLink to={`/alerts/${encodeURIComponent(alertId)}`} class="alert-summary">
        Alert {alertId}: {summary}
      </PageLink>
      {cause !== null && (
        <p>
          <span class="muted">Probable cause:</span> {cause}
        </p>
      )}
    </div>
  )
}

export function SelectedFault({ fault }: { readonly fault: TopologyFault }) {
  const level = fault.isSevere ? 'bad' : 'warning'
  return (
    <section class={`card explaining-alert ${level}`} aria-label="Selected fault">
      <StatusIcon level={level} />
      <FaultSummary fault={fault} />
    </section>
  )
}
