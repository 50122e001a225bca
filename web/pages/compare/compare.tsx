import { useMemo, useState } from 'preact/hooks'
import { formatDuration } from '../../../src/base/text/format/duration.ts'
import { formatNames } from '../../../src/base/text/format/names.ts'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, resolveSelectedTime, type UrlParams, useLocation } from '../../lib/router.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { describeTimeError } from '../../lib/time-lookup.ts'
import { CompareForm } from './compare-form.tsx'
import { ConfigDiff } from './config-diff.tsx'
import { Counts, DifferenceList } from './difference-list.tsx'
import {
  countChanges,
  type DifferenceGroup,
  getSectionTitle,
  groupDifferences,
  sortDifferences,
} from './differences.ts'
import { type DiffResponse, useComparison } from './use-comparison.ts'

const HOUR_MS = 3_600_000

function getDefaultFrom(to: string): string {
  const end = to === 'now' ? undefined : resolveSelectedTime(to)
  return end === undefined ? '1h' : formatIsoSeconds(end - HOUR_MS)
}

/** Shows the differences between two points in time. The URL holds both, so it can be shared. */
export function CompareTimesPage() {
  const { path, search, around } = useLocation()
  const zone = useTimeZone()
  const { hostname = '', table = '', sort = '', first = '' } = Object.fromEntries(search)
  const to = search.get('to') || (around ?? 'now')
  const from = search.get('from') || getDefaultFrom(to)
  const { data, error, loading, historyStart, unlistedTables } = useComparison({
    from,
    to,
    hostname,
    table,
    first,
  })
  const toUrl = (overrides: UrlParams) =>
    buildUrl(path, { from, to, hostname, table, sort, first, ...overrides })
  const format = (time: number) => formatAbsoluteTime(time, zone)
  return (
    <section class="compare" aria-busy={loading}>
      <div class="title">
        <h1>Compare two points in time</h1>
        <PageLink to="/changes">Planned changes</PageLink>
      </div>
      <CompareForm
        key={search.toString()}
        from={historyStart === undefined ? from : formatIsoSeconds(historyStart)}
        to={to}
        hostname={hostname}
        onSubmit={(params) => navigate(toUrl(params))}
      />
      {error && !loading && <RequestFailure error={error} message={describeTimeError(error, zone)} />}
      {loading && !data && <LoadingIndicator />}
      {data && (
        <>
          <p class="remarks">
            From {format(data.from * 1000)} to {format(data.to * 1000)} (
            {formatDuration((data.to - data.from) * 1000)}).{' '}
            {historyStart !== undefined && 'This is as far back as history reaches.'}
            {around !== undefined && to !== around && ' The selected time does not apply to this range.'}
          </p>
          {data.newNodes.length > 0 && (
            <p class="remarks">
              {formatNames(data.newNodes, 3)} began to report in this range. What a node reported in its first
              minute is left out. <PageLink to={toUrl({ first: 'true' })}>Include first reports</PageLink>
            </p>
          )}
          <WarningBanner messages={getResponseWarnings(data)} />
          {(data.tables.length > 1 || table !== '') && (
            <ul class="compare-tables" aria-label="Tables">
              <li>
                <PageLink to={toUrl({ table: '' })} current={table === ''}>
                  All tables
                </PageLink>
              </li>
              {data.tables.map((counts) => (
                <li key={counts.table}>
                  <PageLink to={toUrl({ table: counts.table })} current={table === counts.table}>
                    {getSectionTitle(counts.table)}
                    <Counts counts={counts} />
                  </PageLink>
                </li>
              ))}
            </ul>
          )}
          <Differences
            key={`${data.from} ${hostname} ${table}`}
            data={data}
            sort={sort}
            canFold={table === ''}
          />
          {data.tables
            .filter((counts) => unlistedTables.includes(counts.table))
            .map((counts) => (
              <p key={counts.table} class="compare-group compare-unlisted">
                <PageLink to={toUrl({ table: counts.table })}>{getSectionTitle(counts.table)}</PageLink>
                <Counts counts={counts} />
                <span class="muted">Listed separately, because the result is large.</span>
              </p>
            ))}
        </>
      )}
    </section>
  )
}

interface DifferencesProps {
  readonly data: DiffResponse
  readonly sort: string
  readonly canFold: boolean
}

function Differences({ data, sort, canFold }: DifferencesProps) {
  const { differences, complete, tables, truncatedResult } = data
  const { sections, folds } = useMemo(
    () => groupDifferences(sortDifferences(differences, sort), canFold),
    [differences, sort, canFold],
  )
  const qualifier = complete ? '' : ' in the available history, which is incomplete'
  if (tables.length === 0) return <p class="card">No differences{qualifier}.</p>
  const truncation = `Showing the first ${differences.length} differences. Select a host or a table to see the rest.`
  return (
    <>
      {truncatedResult && <WarningBanner messages={[truncation]} />}
      {sections.map(({ title, rows }) => (
        <section key={title} class="compare-group">
          <h2>
            {title}
            <Counts counts={countChanges(rows)} />
          </h2>
          {rows[0]!.table === 'config' ? (
            <ConfigDiff rows={rows} range={data} />
          ) : (
            <DifferenceList title={title} rows={rows} />
          )}
        </section>
      ))}
      {folds.map((fold) => (
        <Fold key={fold.title} {...fold} />
      ))}
    </>
  )
}

function Fold({ title, rows }: DifferenceGroup) {
  const [isOpen, setIsOpen] = useState(false)
  const hosts = new Set(rows.map(({ hostname }) => hostname))
  return (
    <details class="compare-group" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        {title}
        <Counts counts={countChanges(rows)} />{' '}
        <span class="muted">on {hosts.size === 1 ? rows[0]!.hostname : `${hosts.size} hosts`}</span>
      </summary>
      {isOpen && <DifferenceList title={title} rows={rows} />}
    </details>
  )
}
