import { useMemo } from 'preact/hooks'
import { compileTextSearch } from '../../src/text/net/typed-address.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import { LoadingIndicator, PageLink, WarningBanner } from '../components/common.tsx'
import { DataTable, humanizeField } from '../components/table.tsx'
import { useFetch } from '../lib/api.ts'
import {
  type ApiResponse,
  chooseColumns,
  downloadFile,
  formatTableCsv,
  getResponseRows,
  getResponseWarnings,
  toLazyRows,
} from '../lib/api-rows.ts'
import { type ApiParameter, type ApiQuery, getQueryCatalog, toTimeParams } from '../lib/query-catalog.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../lib/router.ts'

const DEFAULT_QUERY = 'agents'
/** URL parameters that belong to the page and are not passed to the query. */
const PAGE_PARAMS = ['find', 'sort', 'columns', 'around']
/** Query parameters that need no form field: the page has a time picker and a row count. */
const HIDDEN_PARAMS = ['around', 'count']

const toPagePath = (name: string) => `/network/${name}`

/** Offers a parameter form and a result table for every query in the catalog. */
export function NetworkTablesPage() {
  const { path } = useLocation()
  // Checks have their own page.
  const queries = getQueryCatalog().filter(({ name }) => !name.startsWith('check-'))
  const name = path.split('/')[2] || DEFAULT_QUERY
  const query = queries.find((candidate) => candidate.name === name)
  const sorted = [...queries].sort(
    (a, b) => Number(b.name === DEFAULT_QUERY) - Number(a.name === DEFAULT_QUERY),
  )
  return (
    <div class="network">
      <a class="skip" href="#results">
        Skip to results
      </a>
      <nav class="query-list" aria-label="Queries">
        {sorted.map((candidate) => (
          <PageLink key={candidate.name} to={toPagePath(candidate.name)} current={candidate === query}>
            {candidate.title}
          </PageLink>
        ))}
      </nav>
      <label class="query-select">
        Query
        <select value={name} onChange={(event) => navigate(buildUrl(toPagePath(event.currentTarget.value)))}>
          {sorted.map((candidate) => (
            <option key={candidate.name} value={candidate.name}>
              {candidate.title}
            </option>
          ))}
        </select>
      </label>
      {query ? (
        <QueryView key={name} query={query} />
      ) : (
        <WarningBanner messages={[`Unknown query ${name}.`]} />
      )}
    </div>
  )
}

function QueryView({ query }: { readonly query: ApiQuery }) {
  const { path, search, around } = useLocation()
  const pageParams = Object.fromEntries(search)
  const { find = '', sort = '', columns = '' } = pageParams
  const params = Object.fromEntries(
    Object.entries(pageParams).filter(([name]) => !PAGE_PARAMS.includes(name)),
  )
  const missing = query.parameters.filter(({ name, required }) => required && !params[name])
  const [timeParams, timeWarning] = toTimeParams(query, params, around)
  const url = `/api/v1/${query.name}?${new URLSearchParams({ ...params, ...timeParams })}`
  const { data, error, loading } = useFetch<ApiResponse>(missing.length > 0 ? undefined : url)
  const update = (overrides: UrlParams) => navigate(buildUrl(path, { ...pageParams, ...overrides }), false)
  const missingMessages = missing.map(({ name, description }) => `${name} is required: ${description}.`)
  return (
    <section class="results" id="results" tabIndex={-1} aria-busy={loading}>
      <h1>{query.title}</h1>
      <p class="muted">{query.summary}</p>
      <ParameterForm
        key={search.toString()}
        query={query}
        params={params}
        onSubmit={(submitted) => navigate(buildUrl(path, { find, sort, columns, ...submitted }))}
      />
      <WarningBanner messages={[...missingMessages, ...(timeWarning === undefined ? [] : [timeWarning])]} />
      {error && !loading && <WarningBanner messages={[error.message]} level="bad" />}
      {loading && missing.length === 0 && <LoadingIndicator />}
      {data && <WarningBanner messages={getResponseWarnings(data, around)} />}
      {data && !error && missing.length === 0 && (
        <ResultTable
          query={query}
          response={data}
          find={find}
          sort={sort}
          columns={columns.split(',')}
          onChange={update}
        />
      )}
    </section>
  )
}

interface ParameterFormProps {
  readonly query: ApiQuery
  readonly params: UrlParams
  readonly onSubmit: (pageParams: UrlParams) => void
}

function ParameterForm({ query, params, onSubmit }: ParameterFormProps) {
  const visible = query.parameters.filter(({ name }) => !HIDDEN_PARAMS.includes(name))
  return (
    <form
      class="parameters"
      onSubmit={(event) => {
        event.preventDefault()
        onSubmit(Object.fromEntries(new FormData(event.currentTarget)) as UrlParams)
      }}
    >
      {visible.map((parameter) => (
        <ParameterInput key={parameter.name} parameter={parameter} value={params[parameter.name] ?? ''} />
      ))}
      <button type="submit">Search</button>
    </form>
  )
}

function ParameterInput({ parameter, value }: { readonly parameter: ApiParameter; readonly value: string }) {
  const { name, schema, required, description } = parameter
  const id = `parameter-${name}`
  return (
    <label title={description} htmlFor={id}>
      {name}
      {schema.type === 'boolean' ? (
        <input id={id} type="checkbox" name={name} value="true" defaultChecked={value === 'true'} />
      ) : schema.enum ? (
        <select id={id} name={name} required={required}>
          <option value="">{required ? '' : 'any'}</option>
          {schema.enum.map((word) => (
            <option key={word} value={word} selected={word === value}>
              {word}
            </option>
          ))}
        </select>
      ) : (
        <input
          id={id}
          name={name}
          defaultValue={value}
          autocapitalize="none"
          spellcheck={false}
          required={required}
        />
      )}
    </label>
  )
}

interface ResultTableProps {
  readonly query: ApiQuery
  readonly response: ApiResponse
  /** Filter text. */
  readonly find: string
  readonly sort: string
  /** The visible fields; empty shows all. */
  readonly columns: readonly string[]
  readonly onChange: (pageParams: UrlParams) => void
}

function ResultTable({ query, response, find, sort, columns, onChange }: ResultTableProps) {
  const [[list = '', fields = {}] = []] = query.lists
  const records = getResponseRows(response, list)
  const allHeaders = useMemo(() => chooseColumns(fields, records), [fields, records])
  const selectedColumns = columns.join()
  const { headers, rows } = useMemo(() => {
    const selected = allHeaders.filter((header) => selectedColumns.split(',').includes(header))
    const headers = selected.length > 0 ? selected : allHeaders
    return { headers, rows: toLazyRows(fields, headers, records, Date.now()) }
  }, [fields, records, allHeaders, selectedColumns])
  const isFiltering = find !== ''
  // Build the searchable text of all rows once, when filtering starts.
  const texts = useMemo(
    () => isFiltering && rows.map((row) => headers.map((_, i) => row(i).text.toLowerCase()).join('\n')),
    [headers, rows, isFiltering],
  )
  const matching = useMemo(() => {
    const matches = compileTextSearch(find)
    return texts ? rows.filter((_, i) => matches(texts[i]!)) : rows
  }, [rows, texts, find])
  const file = `${query.name}-${formatIsoSeconds(Date.now()).replaceAll(':', '')}`
  return (
    <>
      <div class="tools">
        <input
          type="search"
          aria-label="Filter rows"
          placeholder="Filter rows"
          value={find}
          onInput={(event) => onChange({ find: event.currentTarget.value })}
        />
        <span class="muted" role="status">
          {matching.length === rows.length ? rows.length : `${matching.length} of ${rows.length}`} rows
        </span>
        <ColumnPicker
          allHeaders={allHeaders}
          shown={headers}
          onChange={(selected) => onChange({ columns: selected.join() })}
        />
        <button
          type="button"
          onClick={() => downloadFile(`${file}.csv`, 'text/csv', formatTableCsv(headers, matching))}
        >
          CSV
        </button>
        <button
          type="button"
          onClick={() => downloadFile(`${file}.json`, 'application/json', JSON.stringify(response, null, 2))}
        >
          JSON
        </button>
      </div>
      {matching.length > 0 && (
        <DataTable
          name={query.title}
          headers={headers}
          rows={matching}
          sort={sort}
          onSort={(value) => onChange({ sort: value })}
        />
      )}
    </>
  )
}

interface ColumnPickerProps {
  readonly allHeaders: readonly string[]
  readonly shown: readonly string[]
  /** Receives the fields to show, or an empty list for all. */
  readonly onChange: (shown: readonly string[]) => void
}

/** Selects the columns of the table and the CSV export. At least one stays selected. */
function ColumnPicker({ allHeaders, shown, onChange }: ColumnPickerProps) {
  const toggle = (header: string, isShown: boolean) => {
    const selected = allHeaders.filter((candidate) =>
      candidate === header ? isShown : shown.includes(candidate),
    )
    onChange(selected.length === allHeaders.length ? [] : selected)
  }
  return (
    <details class="columns">
      <summary>Columns</summary>
      <fieldset>
        <legend>Columns</legend>
        {allHeaders.map((header) => {
          const isShown = shown.includes(header)
          return (
            <label key={header}>
              <input
                type="checkbox"
                checked={isShown}
                disabled={isShown && shown.length === 1}
                onChange={(event) => toggle(header, event.currentTarget.checked)}
              />
              {humanizeField(header)}
            </label>
          )
        })}
      </fieldset>
    </details>
  )
}
