import { useCallback } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import type { ConsoleMasterChanges } from '../../../src/protocol/console/console-api.ts'
import { consoleMasterChangesRoute } from '../../../src/protocol/console/routes.ts'
import { Age } from '../../components/age.tsx'
import { WarningBanner } from '../../components/common.tsx'
import { type PollState, usePolling } from '../../lib/api.ts'
import { formatAbsoluteTime, useReferenceTime, useTimeZone } from '../../lib/time.ts'

const POLL_INTERVAL_MS = 30_000
/** The history is costly to fetch, so it is polled this often only while the page lacks what it needs. */
const FAST_POLL_INTERVAL_MS = 1000

/** Polls the changes of master. A new master records its failover shortly after promotion. */
function useMasterChanges(master?: string): PollState<ConsoleMasterChanges> {
  const chooseIntervalMs = useCallback(
    (latest: ConsoleMasterChanges | undefined) => {
      const isComplete = latest !== undefined && (master === undefined || latest.changes[0]?.to === master)
      return isComplete ? POLL_INTERVAL_MS : FAST_POLL_INTERVAL_MS
    },
    [master],
  )
  return usePolling<ConsoleMasterChanges>(consoleMasterChangesRoute.path, chooseIntervalMs, POLL_INTERVAL_MS)
}

/** The failovers that led to the current master. */
export function FailoverHistory({ master }: { readonly master: string | undefined }) {
  return <FailoverList poll={useMasterChanges(master)} until={Number.POSITIVE_INFINITY} />
}

interface FailoverListProps {
  readonly poll: PollState<ConsoleMasterChanges>
  /** Epoch milliseconds. Failovers after `until` are hidden. */
  readonly until: number
}

function FailoverList({ poll: { data, error }, until }: FailoverListProps) {
  if (error && !data) return <WarningBanner messages={[error.message]} level="bad" />
  const changes = data?.changes.filter(({ time }) => time * 1000 <= until).slice(0, 8) ?? []
  return (
    <section>
      <h2>Failover history</h2>
      {data && changes.length === 0 && <p class="muted">No failovers recorded.</p>}
      {changes.length > 0 && (
        <ol class="changes">
          {changes.map(({ time, from, to, why, gapSeconds, resent }) => (
            <li key={time}>
              <Age time={time * 1000} />
              <span class="transition">
                {from !== '' && from !== to ? `${from} → ` : ''}
                <strong>{to}</strong>
              </span>
              <span class="muted">{why}</span>
              <span class="gap">
                {gapSeconds === null ? '' : `${gapSeconds.toFixed(2)} s write outage`}
                {resent > 0 && (
                  <span
                    class="muted"
                    title="Agents resent unacknowledged batches. Each batch was applied exactly once."
                  >
                    {pluralize(resent, 'batch', 'batches')} resent
                  </span>
                )}
              </span>
            </li>
          ))}
        </ol>
      )}
    </section>
  )
}

/** The cluster page for a past time. Only failovers are recorded, not the status of the servers. */
export function PastClusterView() {
  const poll = useMasterChanges()
  const { data } = poll
  const until = useReferenceTime()
  const when = formatAbsoluteTime(until, useTimeZone())
  const last = data?.changes.find(({ time }) => time * 1000 <= until)
  const summary = last ? `${last.to} was the master at ${when}.` : `The master at ${when} is unknown.`
  return (
    <>
      <h1>Cluster</h1>
      {data && <WarningBanner messages={[`${summary} No other cluster state is kept in history.`]} />}
      <FailoverList poll={poll} until={until} />
    </>
  )
}
