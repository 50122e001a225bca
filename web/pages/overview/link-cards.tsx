import { useEffect } from 'preact/hooks'
import { useLocation } from '../../lib/router.ts'
import { TopologySummary } from '../topology/topology-summary.tsx'
import { useTopologySummary } from '../topology/use-topology.ts'
import { WorstLinks } from '../topology/worst-links.tsx'
import { OverviewCard } from './overview-card.tsx'

/** Shows the small map and the worst links, from one query. */
export function LinkCards({ onLoaded }: { readonly onLoaded: () => void }) {
  const summary = useTopologySummary(useLocation().around)
  const isLoaded = Boolean(summary.data ?? summary.error)
  useEffect(() => {
    if (isLoaded) onLoaded()
  }, [isLoaded, onLoaded])
  return (
    <div class="overview-pair">
      <OverviewCard title="Topology" to="/topology" linkText="Full map">
        <TopologySummary summary={summary} />
      </OverviewCard>
      <OverviewCard title="Worst links" to="/topology" linkText="All links">
        <WorstLinks summary={summary} />
      </OverviewCard>
    </div>
  )
}
