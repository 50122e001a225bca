import { LoadingIndicator, PageLink, WarningBanner } from '../components/common.tsx'
import { DataTable } from '../components/table.tsx'
import { useFetch } from '../lib/api.ts'
import {
  type ApiResponse,
  getResponseRows,
  getResponseWarnings,
  listNonEmptyFields,
  toLazyRows,
} from '../lib/api-rows.ts'
import { type FieldSchemas, getQueryCatalog } from '../lib/query-catalog.ts'
import { buildUrl, navigate, toAbsoluteTime, type UrlParams, useLocation } from '../lib/router.ts'

/** Labels for the `dbState` values of the REST API. The sign conveys the change without color. */
const CHANGE_LABELS: Readonly<Record<string, string>> = {
  Add: '+ added',
  Del: '− removed',
  Update: '~ changed',
}
const SIGNS = [
  ['added', '+'],
  ['removed', '−'],
  ['changed', '~'],
] as const
const COLUMNS = ['difference', 'table', 'hostname', 'what', 'change', 'lastChanged']
const DEFAULT_FROM = '1h'

/** Shows the differences between two points in time. The URL holds both, so it can be shared. */
export function CompareTimesPage() {
  const { path, search, around } = useLocation()
  const {
    from = DEFAULT_FROM,
    to = around ?? 'now',
    hostname = '',
    table = '',
    sort = '',
  } = Object.fromEntries(search)
  const fields = getQueryCatalog()
    .find(({ name }) => name === 'diff')
    ?.lists.get('differences')
  const params = {
    'text-time': from,
    'text-endtime': to,
    hostname,
    ...(table === '' ? {} : { [table]: 'true' }),
  }
  const { data, error, loading } = useFetch<ApiResponse>(buildUrl('/api/v1/diff', params, ''))
  const update = (overrides: UrlParams) =>
    navigate(buildUrl(path, { from, to, hostname, table, sort, ...overrides }))
  const tables = data ? getResponseRows(data, 'tables') : []
  const rows = (data ? getResponseRows(data, 'differences') : []).map((row) => ({
    ...row,
    difference: CHANGE_LABELS[String(row.dbState)],
  }))
  const columnSchemas: FieldSchemas = Object.fromEntries(
    COLUMNS.map((field) => [field, fields?.[field] ?? {}]),
  )
  const headers = listNonEmptyFields(columnSchemas, rows)
  return (
    <section class="results" aria-busy={loading}>
      <h1>Compare two points in time</h1>
      <CompareForm key={search.toString()} from={from} to={to} hostname={hostname} onSubmit={update} />
      {error && !loading && <WarningBanner messages={[error.message]} level="bad" />}
      {data && <WarningBanner messages={getResponseWarnings(data, around)} />}
      {loading && <LoadingIndicator />}
      {data && !error && tables.length === 0 && (
        <p>No differences{data.complete ? '' : ' in the available history, which is incomplete'}.</p>
      )}
      {table !== '' && <PageLink to={buildUrl(path, { from, to, hostname })}>All tables</PageLink>}
      <ul class="table-counts" aria-label="Tables">
        {tables.map((summary) => (
          <li key={summary.table}>
            <PageLink to={buildUrl(path, { from, to, hostname, table: String(summary.table) })}>
              <strong>{String(summary.table)}</strong>
              {SIGNS.filter(([count]) => summary[count] !== 0).map(([count, sign]) => (
                <span key={count}>
                  {sign} {String(summary[count])}
                </span>
              ))}
            </PageLink>
          </li>
        ))}
      </ul>
      {data?.truncatedResult === true && (
        <p>Showing the first {rows.length} differences. Filter by host or table to narrow the result.</p>
      )}
      {rows.length > 0 && (
        <DataTable
          name="Differences"
          headers={headers}
          rows={toLazyRows(columnSchemas, headers, rows, Date.now())}
          sort={sort}
          onSort={(newSort) => navigate(buildUrl(path, { from, to, hostname, table, sort: newSort }), false)}
        />
      )}
    </section>
  )
}

interface CompareFormProps {
  readonly from: string
  readonly to: string
  readonly hostname: string
  readonly onSubmit: (overrides: UrlParams) => void
}

function CompareForm({ onSubmit, ...defaults }: CompareFormProps) {
  const fields = [
    { name: 'from', label: 'From', list: 'common-times' },
    { name: 'to', label: 'To', list: 'common-times' },
    { name: 'hostname', label: 'Host', placeholder: 'all' },
  ] as const
  return (
    <form
      class="parameters time-range"
      onSubmit={(event) => {
        event.preventDefault()
        const form = Object.fromEntries(new FormData(event.currentTarget)) as Record<'from' | 'to', string>
        onSubmit({ ...form, from: toAbsoluteTime(form.from), to: toAbsoluteTime(form.to) })
      }}
    >
      {fields.map(({ name, label, ...attributes }) => (
        <label key={name}>
          {label}
          <input
            name={name}
            defaultValue={defaults[name]}
            autocapitalize="none"
            spellcheck={false}
            {...attributes}
          />
        </label>
      ))}
      <button type="submit" class="primary">
        Compare
      </button>
    </form>
  )
}
