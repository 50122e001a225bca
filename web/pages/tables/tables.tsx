import { useMemo } from 'preact/hooks'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { useLiveFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseTime, getResponseWarnings } from '../../lib/api-rows.ts'
import { type ApiQuery, getQueryCatalog, toTimeParams } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, resolveSelectedTime, type UrlParams, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { toParameterLabel } from '../../lib/table/labels.ts'
import { groupBySubject, toQueryTitle } from '../../lib/table/subjects.ts'
import { ParameterForm } from './parameter-form.tsx'
import { QueryTable } from './query-table.tsx'

const DEFAULT_QUERY = 'agents'
/** These are not passed to the query: the page's own parameters, and `count`, which would omit the rows. */
const PAGE_PARAMS = ['find', 'sort', 'columns', 'problems', 'around', 'count']

const toPagePath = (name: string) => `/network/${name}`

/** Offers a parameter form and a result table for every query in the catalog. */
export function NetworkTablesPage() {
  const { path } = useLocation()
  // Checks have their own page.
  const queries = getQueryCatalog().filter(({ name }) => !name.startsWith('check-'))
  const name = path.split('/')[2] || DEFAULT_QUERY
  const query = queries.find((candidate) => candidate.name === name)
  // The navigation lists the flows as a page, and their paths need its whole width.
  if (query?.name === 'flows')
    return (
      <div class="network single-query">
        <QueryView query={query} />
      </div>
    )
  const groups = groupBySubject(queries.map((candidate) => candidate.name))
  return (
    <div class="network">
      <a class="skip" href="#results">
        Skip to results
      </a>
      <nav class="query-list" aria-label="Queries">
        {groups.map(([subject, names]) => (
          <details key={subject} open={names.includes(name)}>
            <summary>{subject}</summary>
            {names.map((member) => (
              <PageLink key={member} to={toPagePath(member)} current={member === name}>
                {toQueryTitle(member)}
              </PageLink>
            ))}
          </details>
        ))}
      </nav>
      <label class="query-select">
        Query
        <select value={name} onChange={(event) => navigate(buildUrl(toPagePath(event.currentTarget.value)))}>
          {groups.map(([subject, names]) => (
            <optgroup key={subject} label={subject}>
              {names.map((member) => (
                <option key={member} value={member}>
                  {toQueryTitle(member)}
                </option>
              ))}
            </optgroup>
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
  const { find = '', sort = '', columns = '', problems = '' } = pageParams
  const params = Object.fromEntries([
    // A required choice that includes `all` needs no question.
    ...query.parameters
      .filter(({ required, schema }) => required && schema.enum?.includes('all'))
      .map(({ name }) => [name, 'all'] as const),
    ...Object.entries(pageParams).filter(([name]) => !PAGE_PARAMS.includes(name)),
  ])
  const missing = query.parameters.filter(({ name, required }) => required && !params[name])
  const [timeParams, timeWarning] = toTimeParams(query, params, around)
  const url = `${toRestPath(query.name)}?${new URLSearchParams({ ...params, ...timeParams })}`
  const state = useLiveFetch<ApiResponse>(missing.length > 0 ? undefined : url)
  const { data, loading } = state
  // Ages are fixed with the data: a heartbeat that aged on the screen would contradict its status.
  const now = useMemo(() => {
    const isAtSelectedTime = around !== undefined && Object.keys(timeParams).length > 0
    const selected = isAtSelectedTime ? resolveSelectedTime(around) : undefined
    return (data && getResponseTime(data)) ?? selected ?? getServerTime()
  }, [data])
  const isLoading = loading && missing.length === 0
  const update = (overrides: UrlParams) => navigate(buildUrl(path, { ...pageParams, ...overrides }), false)
  return (
    <section class="results" id="results" tabIndex={-1} aria-busy={isLoading}>
      <div class="query-title">
        <h1>{toQueryTitle(query.name)}</h1>
        <UpdateStatus state={state} />
        <p class="muted">{query.summary}</p>
      </div>
      <ParameterForm
        key={url}
        parameters={query.parameters}
        params={params}
        onSubmit={(submitted) => navigate(buildUrl(path, { find, sort, columns, problems, ...submitted }))}
      />
      {missing.map(({ name, description }) => (
        <p key={name} role="status">
          {toParameterLabel(name)} is required: {description}.
        </p>
      ))}
      <WarningBanner messages={timeWarning === undefined ? [] : [timeWarning]} />
      <UpdateFailure state={state} />
      {isLoading && <LoadingIndicator />}
      {data && <WarningBanner messages={getResponseWarnings(data)} />}
      {data && missing.length === 0 && (
        <QueryTable
          query={query}
          params={params}
          response={data}
          now={now}
          view={{ find, sort, columns, problems }}
          onChange={update}
        />
      )}
      {typeof data?.nextCursor === 'string' && (
        <PageLink to={buildUrl(path, { ...pageParams, cursor: data.nextCursor })}>Next page</PageLink>
      )}
    </section>
  )
}
