import { useEffect, useState } from 'preact/hooks'
import type { ConsoleMasterChanges } from '../../../src/model/protocol/console.ts'
import { formatAge } from '../../../src/text/format/duration.ts'
import { pluralize } from '../../../src/text/format/plural.ts'
import { formatIsoSeconds, parseTime } from '../../../src/text/parse/time.ts'
import { Notes } from '../../components/common.tsx'
import { useAnswer, useLive } from '../../lib/api.ts'

/** How often the changes of master are looked for, which costs something, and after one; in milliseconds. */
const [CHANGES_MS, SOON_MS] = [30_000, 1000]

interface ChangesProps {
  /** Ms since the epoch; later changes than `until` are left out. */
  readonly now: number
  readonly until?: number
  /** Who is the master now: a new one writes its change down a moment later. */
  readonly master?: string | undefined
}

export function Changes({ now, until = now, master }: ChangesProps) {
  const [told, setTold] = useState<string>()
  const everyMs = master === undefined || told === master ? CHANGES_MS : SOON_MS
  const { answer, refusal } = useLive<ConsoleMasterChanges>('/console/changes', everyMs, CHANGES_MS)
  useEffect(() => setTold(answer?.changes[0]?.to), [answer])
  if (refusal && !answer) return <Notes notes={[refusal.message]} grade="bad" />
  const changes = answer?.changes.filter(({ time }) => time * 1000 <= until).slice(0, 8) ?? []
  return (
    <section>
      <h2>Changes of master</h2>
      {answer && changes.length === 0 && <p class="quiet">There was none.</p>}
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
export function Then({ around }: { readonly around: string }) {
  const { answer } = useAnswer<ConsoleMasterChanges>('/console/changes')
  const now = Date.now()
  const until = parseTime(around, now)
  const last = until === undefined ? undefined : answer?.changes.find(({ time }) => time * 1000 <= until)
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
      {answer && <Notes notes={[`${said} How the servers were otherwise is not kept.`]} />}
      <Changes now={now} {...(until === undefined ? {} : { until })} />
    </>
  )
}
