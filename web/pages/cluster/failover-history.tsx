import { useEffect, useState } from 'preact/hooks'
import type { ConsoleMasterChanges } from '../../../src/model/protocol/console.ts'
import { formatAge } from '../../../src/text/format/duration.ts'
import { pluralize } from '../../../src/text/format/plural.ts'
import { formatIsoSeconds, parseTime } from '../../../src/text/parse/time.ts'
import { WarningBanner } from '../../components/common.tsx'
import { useFetch, usePolling } from '../../lib/api.ts'

/** How often the changes of master are looked for, which costs something, and after one; in milliseconds. */
const [POLL_INTERVAL_MS, FAST_POLL_INTERVAL_MS] = [30_000, 1000]

interface FailoverHistoryProps {
  /** Ms since the epoch; later changes than `until` are left out. */
  readonly now: number
  readonly until?: number
  /** Who is the master now: a new one writes its change down a moment later. */
  readonly master?: string | undefined
}

export function FailoverHistory({ now, until = now, master }: FailoverHistoryProps) {
  const [told, setTold] = useState<string>()
  const everyMs = master === undefined || told === master ? POLL_INTERVAL_MS : FAST_POLL_INTERVAL_MS
  const { data, error } = usePolling<ConsoleMasterChanges>('/console/changes', everyMs, POLL_INTERVAL_MS)
  useEffect(() => setTold(data?.changes[0]?.to), [data])
  if (error && !data) return <WarningBanner messages={[error.message]} level="bad" />
  const changes = data?.changes.filter(({ time }) => time * 1000 <= until).slice(0, 8) ?? []
  return (
    <section>
      <h2>Changes of master</h2>
      {data && changes.length === 0 && <p class="quiet">There was none.</p>}
      {changes.length > 0 && (
        <ol class="changes">
          {changes.map(({ time, from, to, why, gapSeconds, resent }) => (
            <li key={time}>
              <time dateTime={formatIsoSeconds(time * 1000)} title={formatIsoSeconds(time * 1000)}>
                {formatAge(now - time * 1000)} ago
              </time>
              <span class="way">
                {from !== '' && from !== to ? `${from} → ` : ''}
                <strong>{to}</strong>
              </span>
              <span class="quiet">{why}</span>
              <span class="gap">
                {gapSeconds === null ? '' : `${gapSeconds.toFixed(2)} s without writes`}
                {resent > 0 && (
                  <span class="quiet" title="Agents had seen no answer: each was applied once.">
                    {pluralize(resent, 'batch', 'batches')} sent again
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

/** Of the past of the servers themselves only the changes of master are kept. */
export function HistoricalCluster({ around }: { readonly around: string }) {
  const { data } = useFetch<ConsoleMasterChanges>('/console/changes')
  const now = Date.now()
  const until = parseTime(around, now)
  const last = until === undefined ? undefined : data?.changes.find(({ time }) => time * 1000 <= until)
  const said =
    until === undefined
      ? `${around} is not known here as a time: 2h, or 2026-11-23T15:00:00Z. These are all changes.`
      : last
        ? `${last.to} was the master on ${formatIsoSeconds(until)}.`
        : `Who was the master on ${formatIsoSeconds(until)} is not known.`
  return (
    <>
      <div class="title">
        <h1>Cluster</h1>
        <span class="live off">the past</span>
      </div>
      {data && <WarningBanner messages={[`${said} How the servers were otherwise is not kept.`]} />}
      <FailoverHistory now={now} {...(until === undefined ? {} : { until })} />
    </>
  )
}
