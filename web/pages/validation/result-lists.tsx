import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { Age } from '../../components/age.tsx'
import { PageLink, StatusIcon } from '../../components/common.tsx'
import { DataTable } from '../../components/table.tsx'
import { type ApiRow, toTableData } from '../../lib/api-rows.ts'
import { getDisplayValue } from '../../lib/display-value.ts'
import type { ApiQuery } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { humanizeField } from '../../lib/table/labels.ts'
import { useReferenceTime } from '../../lib/time.ts'
import { type CheckResponse, type FindingJson, isSet, toNodeParams } from './check-result.ts'

/** A list wraps, so that a phone shows each reason whole. The table has the remaining rows. */
const MAX_LISTED_FINDINGS = 10
const MAX_LISTED_CHANGES = 5

const FINDING_LISTS = {
  failedNodes: { title: 'Failures', level: 'bad' },
  unknownNodes: { title: 'Unknown results', level: 'unknown' },
  notedNodes: { title: 'Notes', level: 'unused' },
  suppressedNodes: { title: 'Suppressed failures', level: 'unused' },
  acceptedNodes: { title: 'Accepted failures', level: 'unused' },
} as const
/** The fields of a finding that have their own place in its list item. */
const PLACED_FIELDS = [
  ...['hostname', 'interface', 'peerHostname', 'peerInterface'],
  ...['reason', 'test', 'lastChanged', 'failingSince', 'suppressedBy', 'alertId'],
]
/** Fields of a change that do not fit in a table row. */
const HIDDEN_FIELDS = ['before', 'after', 'dbState']
const STATUS_NOTES = { active: '', undone: ' (since undone)', repair: ' (back to normal)' }

interface FindingSectionProps {
  readonly query: ApiQuery
  readonly list: keyof typeof FINDING_LISTS
  readonly rows: readonly FindingJson[]
}

export function FindingSection({ query, list, rows }: FindingSectionProps) {
  const { title, level } = FINDING_LISTS[list]
  const listed = rows.slice(0, MAX_LISTED_FINDINGS)
  return (
    <ResultSection query={query} list={list} title={title} rows={rows} unlisted={rows.length - listed.length}>
      {listed.map((row, i) => (
        <li key={i}>
          <StatusIcon level={level} />
          <FindingSubject row={row} />
          <p class="check-reason">{row.reason}</p>
          <p class="muted check-when">
            {row.suppressedBy === undefined ? row.test : `suppressed by ${row.suppressedBy}`}
            {row.alertId !== undefined && `, accepted with alert ${row.alertId}`}
            {typeof row.failingSince === 'number' ? (
              <>
                , began <Age time={row.failingSince * 1000} />
              </>
            ) : (
              row.lastChanged !== null && (
                <>
                  , changed <Age time={row.lastChanged * 1000} />
                </>
              )
            )}
          </p>
        </li>
      ))}
    </ResultSection>
  )
}

function FindingSubject({ row }: { readonly row: FindingJson }) {
  const others = Object.entries(row).filter(
    ([field, value]) => !PLACED_FIELDS.includes(field) && isSet(value),
  )
  const peer = [row.peerHostname, row.peerInterface].filter(isSet).join(' ')
  return (
    <p>
      <PageLink to={buildUrl('/node', toNodeParams(row.hostname, row))}>
        {[row.hostname, row.interface].filter(isSet).join(' ')}
      </PageLink>
      {peer !== '' && ` to ${peer}`}
      {others.length > 0 && (
        <span class="muted check-subject">
          {others.map(([field, value]) => `${humanizeField(field)} ${value}`).join(', ')}
        </span>
      )}
    </p>
  )
}

/** Lists the changes around the start of the failure, most likely cause first, with similar ones folded. */
export function ChangeSection({
  query,
  response,
}: {
  readonly query: ApiQuery
  readonly response: CheckResponse
}) {
  const { changes = [], changesComplete } = response
  const groups = [...Map.groupBy(changes, ({ rank }) => rank).values()].slice(0, MAX_LISTED_CHANGES)
  return (
    <ResultSection
      query={query}
      list="changes"
      rows={changes}
      unlisted={changes.length - groups.flat().length}
      title="Related changes"
      note={changesComplete ? undefined : 'Incomplete: there were too many changes to read them all.'}
    >
      {groups.map((group) => {
        const { hostname, table, what, status, before, after, lastChanged, rank } = group[0]!
        return (
          <li key={rank}>
            <span class="muted">{rank}</span>
            <p>
              <PageLink to={buildUrl('/node', toNodeParams(hostname, after ?? before))}>{hostname}</PageLink>{' '}
              {table} {what}
            </p>
            <p class="check-reason">
              {String(getDisplayValue(group[0]!, 'change'))}
              <span class="muted">
                {STATUS_NOTES[status]}
                {group.length > 1 && `, and ${pluralize(group.length - 1, 'similar change')}`}
              </span>
            </p>
            <p class="muted check-when">
              <Age time={lastChanged * 1000} />
            </p>
          </li>
        )
      })}
    </ResultSection>
  )
}

export function SinglePointSection({
  query,
  response,
}: {
  readonly query: ApiQuery
  readonly response: CheckResponse
}) {
  const { singlePoints: rows = [], truncatedResult } = response
  const listed = rows.slice(0, MAX_LISTED_FINDINGS)
  return (
    <ResultSection
      query={query}
      list="singlePoints"
      title="Single points of failure"
      rows={rows}
      unlisted={rows.length - listed.length}
      note={truncatedResult ? 'Incomplete: only those with the most dependents are listed.' : undefined}
    >
      {listed.map((row, i) => (
        <li key={i}>
          <StatusIcon level="warning" />
          <p>
            <PageLink to={buildUrl('/impact', toNodeParams(String(row.hostname), row))}>
              {[row.hostname, row.interface].filter(isSet).join(' ')}
            </PageLink>
            {isSet(row.peer) && ` to ${row.peer}`}
          </p>
          <p class="check-reason">
            {row.result === 'cut' ? 'Would cut off' : 'Would need reconvergence for'} {String(row.dependents)}
          </p>
        </li>
      ))}
    </ResultSection>
  )
}

interface ResultSectionProps {
  readonly query: ApiQuery
  /** The array in the response, and the URL parameter that sorts its table. */
  readonly list: string
  readonly title: string
  readonly note?: string | undefined
  readonly rows: readonly ApiRow[]
  /** The number of rows that the list items in `children` do not show. */
  readonly unlisted: number
  readonly children: ComponentChildren
}

/** Shows the first rows as a list, or all of them as a sortable table. */
function ResultSection({ query, list, title, note, rows, unlisted, children }: ResultSectionProps) {
  const { search } = useLocation()
  const [isTable, setIsTable] = useState(search.has(list))
  if (rows.length === 0) return null
  return (
    <section aria-label={title}>
      <div class="check-heading">
        <h2>{title}</h2>
        <button type="button" class="plain" onClick={() => setIsTable(!isTable)}>
          {isTable ? 'Show as a list' : unlisted > 0 ? `Show all ${rows.length}` : 'Show as a table'}
        </button>
      </div>
      {note && <p class="muted">{note}</p>}
      {isTable ? (
        <ResultTable query={query} list={list} title={title} rows={rows} />
      ) : (
        <ul class="check-results">
          {children}
          {unlisted > 0 && <li class="muted check-more">and {unlisted} more</li>}
        </ul>
      )}
    </section>
  )
}

function ResultTable({
  query,
  list,
  title,
  rows,
}: Pick<ResultSectionProps, 'query' | 'list' | 'title' | 'rows'>) {
  const { path, search } = useLocation()
  const now = useReferenceTime()
  const table = useMemo(() => {
    const fields = Object.entries(query.lists.get(list) ?? {})
    return toTableData(
      Object.fromEntries(fields.filter(([field]) => !HIDDEN_FIELDS.includes(field))),
      rows,
      now,
    )
  }, [rows, now])
  const params = Object.fromEntries(search)
  return (
    <DataTable
      {...table}
      name={`${title}: table`}
      sort={params[list] ?? ''}
      onSort={(sort) => navigate(buildUrl(path, { ...params, [list]: sort }), false)}
    />
  )
}
