import { useEffect, useState } from 'preact/hooks'
import type { ConsoleMasterChanges } from '../../../src/contracts/protocol/console-api.ts'
import { pluralize } from '../../../src/text/format/plurals-and-periods.ts'
import { Age } from '../../components/age.tsx'
import { WarningBanner } from '../../components/common.tsx'
import { useFetch, usePolling } from '../../lib/api.ts'
import { formatAbsoluteTime, useReferenceTime, useTimeZone } from '../../lib/time.ts'

/** The history is costly to fetch, so it is polled quickly only until it includes the current master. */
const [POLL_INTERVAL_MS, FAST_POLL_INTERVAL_MS] = [30_000, 1000]

interface FailoverHistoryProps {
  /** Epoch milliseconds. Failovers after `until` are hidden. */
  readonly until?: number
  /** The current master. A new master records its failover shortly after promotion. */
  readonly master?: string | undefined
}

export function FailoverHistory({ until = Number.POSITIVE_INFINITY, master }: FailoverHistoryProps) {
  const [recordedMaster, setRecordedMaster] = useState<string>()
  const intervalMs =
    master === undefined || recordedMaster === master ? POLL_INTERVAL_MS : FAST_POLL_INTERVAL_MS
  const { data, error } = usePolling<ConsoleMasterChanges>('/console/changes', intervalMs, POLL_INTERVAL_MS)
  useEffect(() => setRecordedMaster(data?.changes[0]?.to), [data])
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
  const { data } = useFetch<ConsoleMasterChanges>('/console/changes')
  const until = useReferenceTime()
  const when = formatAbsoluteTime(until, useTimeZone())
  const last = data?.changes.find(({ time }) => time * 1000 <= until)
  const summary = last ? `${last.to} was the master at ${when}.` : `The master at ${when} is unknown.`
  return (
    <>
      <h1>Cluster</h1>
      {data && <WarningBanner messages={[`${summary} No other cluster state is kept in history.`]} />}
      <FailoverHistory until={until} />
    </>
  )
}
