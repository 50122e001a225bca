import { type ComponentChildren, createContext } from 'preact'
import { useContext, useState } from 'preact/hooks'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, PageLink, StatusIcon, WarningBanner } from '../../components/common.tsx'
import { listNoteTexts } from '../../lib/notes.ts'
import { buildUrl } from '../../lib/router.ts'
import { useTimeZone } from '../../lib/time.ts'
import { formatAbsoluteTime } from '../../lib/time-text.ts'
import type { SearchHistory } from './find.ts'
import { type Answer, type Evidence, type HistoryEntry, type Link, type Phrase, toPhrase } from './finding.ts'

const EVIDENCE_ROWS = 10
const HISTORY_ROWS = 15
/** How many more rows each click on "Show more" adds. */
const MORE_ROWS = 100

/** The hosts whose agents are not fresh. */
export const StaleHostsContext = createContext<ReadonlySet<string>>(new Set())

function PhraseText({ text }: { readonly text: Phrase }) {
  return (
    <>
      {text.map((part, i) =>
        typeof part === 'string' ? (
          part
        ) : part.origin ? (
          <a key={i} href={part.origin + buildUrl(part.path, part.params)}>
            {part.text}
          </a>
        ) : (
          <PageLink key={i} to={buildUrl(part.path, part.params)}>
            {part.text}
          </PageLink>
        ),
      )}
    </>
  )
}

interface AnswerCardProps {
  readonly answers: readonly Answer[]
  readonly links: readonly Link[]
  /** The latest trace of something that no longer exists. */
  readonly lastEntry: HistoryEntry | undefined
  readonly text: string
}

export function AnswerCard({ answers, links, lastEntry, text }: AnswerCardProps) {
  return (
    <section class="card search-answer" aria-label="Answer" aria-live="polite">
      {answers.map(({ level, headline, details }, i) => (
        <div key={i}>
          <h2>
            {level && <StatusIcon level={level} />}
            <span>
              <PhraseText text={headline} />
            </span>
          </h2>
          {details.map((detail, j) => (
            <p key={j}>
              <PhraseText text={detail} />
            </p>
          ))}
          {lastEntry && (
            <p>
              Latest record in the history, <Age time={lastEntry.time} />:{' '}
              <PhraseText text={lastEntry.text} />. <MomentLinks entry={lastEntry} text={text} />
            </p>
          )}
        </div>
      ))}
      {links.length > 0 && (
        <p class="search-links">
          <PhraseText text={links} />
        </p>
      )}
    </section>
  )
}

/** Shows the first rows of a list, and returns a footer that adds more. */
function useRowLimit(total: number, initial: number) {
  const [limit, setLimit] = useState(initial)
  const footer = total > limit && (
    <p class="search-more muted">
      {limit} of {total.toLocaleString('en')}
      <button type="button" onClick={() => setLimit(limit + MORE_ROWS)}>
        Show more
      </button>
    </p>
  )
  return { limit, footer }
}

export function EvidenceTable({
  evidence: { title, headers, rows, source },
}: {
  readonly evidence: Evidence
}) {
  const { limit, footer } = useRowLimit(rows.length, EVIDENCE_ROWS)
  const staleHosts = useContext(StaleHostsContext)
  const isStale = ([part]: Phrase) => typeof part === 'object' && staleHosts.has(part.params.hostname ?? '')
  const columns = [...headers.keys()].filter((i) => rows.some((row) => row[i] !== ''))
  return (
    <section class="card search-card">
      <div class="search-heading">
        <h2>{title}</h2>
        {source && <PhraseText text={[source]} />}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable by keyboard */}
      <section class="search-rows" tabIndex={0} aria-label={title}>
        <table>
          <thead>
            <tr>
              {columns.map((i) => (
                <th key={i} scope="col">
                  {headers[i]}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, limit).map((row, index) => (
              <tr key={index}>
                {columns.map((i) => (
                  <td key={i}>
                    <PhraseText text={toPhrase(row[i]!)} />
                    {i === 0 && isStale(toPhrase(row[0]!)) && <span class="search-stale"> (stale)</span>}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
      {footer}
    </section>
  )
}

/** Links to the same search just before and just after an entry. */
function MomentLinks({
  entry: { time, kind },
  text,
}: {
  readonly entry: HistoryEntry
  readonly text: string
}) {
  const toUrl = (at: number) => buildUrl('/search', { q: text }, formatIsoSeconds(at))
  // An entry has the time at which the agent saw the change. The server stores it slightly later.
  const after = Math.ceil(time / 1000 + (kind === 'initial' ? 0 : 1)) * 1000
  return (
    <span class="search-moments">
      {kind === 'replaced' && <PageLink to={toUrl(time - 1)}>Before</PageLink>}
      <PageLink to={toUrl(after)}>{kind === 'initial' ? 'Then' : 'After'}</PageLink>
    </span>
  )
}

interface HistoryListProps {
  /** Undefined while it loads. */
  readonly history: SearchHistory | undefined
  readonly text: string
  readonly children: ComponentChildren
}

export function HistoryList({ history, text, children }: HistoryListProps) {
  const zone = useTimeZone()
  const { entries = [], reader } = history ?? {}
  const { limit, footer } = useRowLimit(entries.length, HISTORY_ROWS)

  return (
    <section class="card search-card search-history" aria-label="Where it was">
      <div class="search-heading">
        <h2>Where it was</h2>
        {children}
      </div>
      {!reader && <LoadingIndicator />}
      <WarningBanner messages={[...(reader?.errors ?? [])]} level="bad" />
      <WarningBanner messages={listNoteTexts(reader?.notes ?? [])} />
      {entries.length > 0 && (
        <ol>
          {entries.slice(0, limit).map((entry, i) => (
            <li key={i}>
              <span class="muted">
                <Age time={entry.time} />
              </span>
              <span>
                <PhraseText text={entry.text} />
              </span>
              <MomentLinks entry={entry} text={text} />
            </li>
          ))}
        </ol>
      )}
      {footer}
      {reader && !reader.isPartial && entries.length === 0 && (
        <p class="muted">No changes are recorded in this period.</p>
      )}
      {reader?.historyStart !== undefined && (
        <p class="muted">
          The history starts at {formatAbsoluteTime(reader.historyStart, zone)}. Earlier changes are unknown.
        </p>
      )}
    </section>
  )
}
