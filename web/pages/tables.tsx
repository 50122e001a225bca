import { useMemo } from 'preact/hooks'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import { LoadingIndicator, PageLink, WarningBanner } from '../components/common.tsx'
import { DataTable, humanizeField } from '../components/table.tsx'
import { useFetch } from '../lib/api.ts'
import { type ApiParameter, type ApiQuery, getQueryCatalog, toTimeParams } from '../lib/openapi.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../lib/router.ts'
import {
  type ApiResponse,
  chooseColumns,
  downloadFile,
  formatTableCsv,
  getResponseRows,
  getResponseWarnings,
  toLazyRows,
} from '../lib/rows.ts'

/** What is shown where no question is named. */
const DEFAULT_QUERY = 'agents'
/** Of the page, and no parameter of a question. */
const PAGE_PARAMS = ['find', 'sort', 'columns', 'around']
/** Those that the page asks for itself, or has another way for. */
const HIDDEN_PARAMS = ['around', 'count']

const toPagePath = (question: string) => `/network/${question}`

/** A table for every question that the server answers about the network. */
export function NetworkPage() {
  const { path } = useLocation()
  // A check has a page of its own.
  const questions = getQueryCatalog().filter(({ name }) => !name.startsWith('check-'))
  const name = path.split('/')[2] || DEFAULT_QUERY
  const question = questions.find((one) => one.name === name)
  const inOrder = [...questions].sort(
    (a, b) => Number(b.name === DEFAULT_QUERY) - Number(a.name === DEFAULT_QUERY),
  )
  return (
    <div class="network">
      <a class="skip" href="#answer">
        Skip to results
      </a>
      <nav class="questions" aria-label="Queries">
        {inOrder.map((one) => (
          <PageLink key={one.name} to={toPagePath(one.name)} current={one === question}>
            {one.title}
          </PageLink>
        ))}
      </nav>
      <label class="question">
        Query
        <select value={name} onChange={(event) => navigate(buildUrl(toPagePath(event.currentTarget.value)))}>
          {inOrder.map((one) => (
            <option key={one.name} value={one.name}>
              {one.title}
            </option>
          ))}
        </select>
      </label>
      {question ? (
        <QueryView key={name} query={question} />
      ) : (
        <WarningBanner messages={[`Unknown query ${name}.`]} />
      )}
    </div>
  )
}

function QueryView({ query }: { readonly query: ApiQuery }) {
  const { path, search, around } = useLocation()
  const words = Object.fromEntries(search)
  const { find = '', sort = '', columns = '' } = words
  const given = Object.fromEntries(Object.entries(words).filter(([name]) => !PAGE_PARAMS.includes(name)))
  const missing = query.parameters.filter(({ name, required }) => required && !given[name])
  const [moment, note] = toTimeParams(query, given, around)
  const asked = `/api/v1/${query.name}?${new URLSearchParams({ ...given, ...moment })}`
  const { data, error, loading } = useFetch<ApiResponse>(missing.length > 0 ? undefined : asked)
  const change = (more: UrlParams) => navigate(buildUrl(path, { ...words, ...more }), false)
  const missed = missing.map(({ name, description }) => `${name} is required: ${description}.`)
  return (
    <section class="answered" id="answer" tabIndex={-1} aria-busy={loading}>
      <h1>{query.title}</h1>
      <p class="quiet">{query.summary}</p>
      <ParameterForm
        key={search.toString()}
        query={query}
        params={given}
        onSubmit={(asking) => navigate(buildUrl(path, { find, sort, columns, ...asking }))}
      />
      <WarningBanner messages={[...missed, ...(note === undefined ? [] : [note])]} />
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
          onChange={change}
        />
      )}
    </section>
  )
}

interface ParameterFormProps {
  readonly query: ApiQuery
  readonly params: UrlParams
  readonly onSubmit: (words: UrlParams) => void
}

function ParameterForm({ query, params, onSubmit }: ParameterFormProps) {
  const shown = query.parameters.filter(({ name }) => !HIDDEN_PARAMS.includes(name))
  return (
    <form
      class="parameters"
      onSubmit={(event) => {
        event.preventDefault()
        onSubmit(Object.fromEntries(new FormData(event.currentTarget)) as UrlParams)
      }}
    >
      {shown.map((parameter) => (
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
  /** What a row has to have in it. */
  readonly find: string
  readonly sort: string
  /** The fields that are shown; none: all. */
  readonly columns: readonly string[]
  readonly onChange: (words: UrlParams) => void
}

function ResultTable({ query, response, find, sort, columns, onChange }: ResultTableProps) {
  const [[list = '', fields = {}] = []] = query.lists
  const records = getResponseRows(response, list)
  const all = useMemo(() => chooseColumns(fields, records), [fields, records])
  const chosen = columns.join()
  const { heads, rows } = useMemo(() => {
    const some = all.filter((head) => chosen.split(',').includes(head))
    const heads = some.length > 0 ? some : all
    return { heads, rows: toLazyRows(fields, heads, records, Date.now()) }
  }, [fields, records, all, chosen])
  const isLooking = find !== ''
  // All texts are made once, when somebody begins to look for one.
  const texts = useMemo(
    () => isLooking && rows.map((row) => heads.map((_, i) => row(i).text.toLowerCase()).join('\n')),
    [heads, rows, isLooking],
  )
  const found = useMemo(() => {
    const wanted = find.toLowerCase()
    return texts ? rows.filter((_, i) => texts[i]!.includes(wanted)) : rows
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
        <span class="quiet" role="status">
          {found.length === rows.length ? rows.length : `${found.length} of ${rows.length}`} rows
        </span>
        <ColumnPicker all={all} shown={heads} onChange={(some) => onChange({ columns: some.join() })} />
        <button
          type="button"
          onClick={() => downloadFile(`${file}.csv`, 'text/csv', formatTableCsv(heads, found))}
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
      {found.length > 0 && (
        <DataTable
          name={query.title}
          headers={heads}
          rows={found}
          sort={sort}
          onSort={(wanted) => onChange({ sort: wanted })}
        />
      )}
    </>
  )
}

interface ColumnPickerProps {
  readonly all: readonly string[]
  readonly shown: readonly string[]
  /** Is told the fields that are to be shown; none: all. */
  readonly onChange: (shown: readonly string[]) => void
}

/** Which columns there are, on the page and in the CSV; one is always left. */
function ColumnPicker({ all, shown, onChange }: ColumnPickerProps) {
  const take = (head: string, isShown: boolean) => {
    const some = all.filter((one) => (one === head ? isShown : shown.includes(one)))
    onChange(some.length === all.length ? [] : some)
  }
  return (
    <details class="columns">
      <summary>Columns</summary>
      <fieldset>
        <legend>Columns</legend>
        {all.map((head) => {
          const isShown = shown.includes(head)
          return (
            <label key={head}>
              <input
                type="checkbox"
                checked={isShown}
                disabled={isShown && shown.length === 1}
                onChange={(event) => take(head, event.currentTarget.checked)}
              />
              {humanizeField(head)}
            </label>
          )
        })}
      </fieldset>
    </details>
  )
}
