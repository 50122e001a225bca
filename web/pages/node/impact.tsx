import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  WarningBanner,
} from '../../components/common.tsx'
import { Select } from '../../components/select.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { useFetch, useLiveFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseRows, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../../lib/router.ts'

const RESULTS = {
  survives: { level: 'good', title: 'Survives' },
  reconvergence: { level: 'warning', title: 'Needs reconvergence' },
  degraded: { level: 'warning', title: 'Degraded' },
  cut: { level: 'bad', title: 'Cut' },
  unknown: { level: 'unknown', title: 'Unknown' },
} as const
type Result = keyof typeof RESULTS

const LINK_TYPES: readonly unknown[] = ['swp', 'eth', 'bond', 'team']
const MAX_LINKED_NODES = 12

interface Finding {
  readonly result: Result
  readonly nodes: readonly string[]
  readonly reason: string
  readonly pairs: number | null
  readonly example: string | null
}

interface ImpactResponse extends ApiResponse {
  readonly result: Result
  readonly headline: string
  readonly pairCounts: Readonly<Partial<Record<Result, number>>>
  readonly impact: readonly Finding[]
}

/** @param others further nodes, and links such as `leaf01:swp51`, separated by commas or spaces */
function toFailureParams(hostname: string, port: string, others: string) {
  const items = others.split(/[\s,]+/).filter((item) => item !== '')
  if (items.length === 0) return { hostname, interface: port }
  const all = [port === '' ? hostname : `${hostname}:${port}`, ...items]
  const list = (isLink: boolean) => all.filter((item) => item.includes(':') === isLink).join()
  return { nodes: list(false), links: list(true) }
}

/** Shows what would be lost without a node or one of its links, and without others at the same time. */
export function ImpactPage() {
  const { search } = useLocation()
  const hostname = search.get('hostname') ?? ''
  const port = search.get('interface') ?? ''
  const others = search.get('with') ?? ''
  const toUrl = (query: string, params: UrlParams) =>
    hostname === '' ? undefined : buildUrl(toRestPath(query), params)
  const state = useLiveFetch<ImpactResponse>(toUrl('impact', toFailureParams(hostname, port, others)))
  const { data, loading } = state
  const links = useFetch<ApiResponse>(toUrl('interfaces', { hostname })).data
  const choose = (params: UrlParams) =>
    navigate(buildUrl('/impact', { hostname, interface: port, with: others, ...params }))
  if (hostname === '') return <WarningBanner messages={['No host selected.']} />
  const ports = (links ? getResponseRows(links, 'link') : [])
    .flatMap((row) => (LINK_TYPES.includes(row.type) ? String(row.interface) : []))
    .sort(naturalCompare)
  return (
    <div class="check-page" aria-busy={loading}>
      <div class="title">
        <h1>What if {hostname} fails?</h1>
        <UpdateStatus state={state} />
        <PageLink to={buildUrl('/node', { hostname })}>Open {hostname}</PageLink>
        <PageLink to="/validation/redundancy">Single points of failure</PageLink>
      </div>
      <form
        autocomplete="off"
        class="node-toolbar"
        onSubmit={(event) => {
          event.preventDefault()
          choose({ with: String(new FormData(event.currentTarget).get('with')).trim() })
        }}
      >
        <Select
          label="Failure"
          value={port}
          options={{ '': 'The whole node', ...Object.fromEntries(ports.map((name) => [name, name])) }}
          onChoose={(name) => choose({ interface: name })}
        />
        <label>
          Together with{' '}
          <input
            key={others}
            name="with"
            placeholder="spine02, leaf01:swp51"
            defaultValue={others}
            autocapitalize="none"
            spellcheck={false}
          />
        </label>
        <button type="submit">Assess</button>
      </form>
      <UpdateFailure state={state} />
      {loading && <LoadingIndicator />}
      {data && <ImpactReport response={data} />}
    </div>
  )
}

function ImpactReport({ response }: { readonly response: ImpactResponse }) {
  const { result, headline, pairCounts, impact } = response
  const counts = (Object.keys(RESULTS) as Result[]).filter((name) => pairCounts[name])
  return (
    <>
      <WarningBanner messages={getResponseWarnings(response)} />
      <section class="card" aria-label="Result">
        <StatusBadge level={RESULTS[result].level}>
          <strong>{headline}</strong>
        </StatusBadge>
        <p class="muted">
          {counts.map((name) => `${RESULTS[name].title}: ${pluralize(pairCounts[name]!, 'pair')}.`).join(' ')}
        </p>
      </section>
      {impact.length > 0 && (
        <ul class="check-results" aria-label="Impact">
          {impact.map((finding) => (
            <FindingItem key={finding.reason} {...finding} />
          ))}
        </ul>
      )}
    </>
  )
}

function FindingItem({ result, nodes, reason, pairs, example }: Finding) {
  return (
    <li>
      <StatusIcon level={RESULTS[result].level} />
      <p>
        {nodes.slice(0, MAX_LINKED_NODES).map((hostname, i) => (
          <span key={hostname}>
            {i > 0 && ', '}
            <PageLink to={buildUrl('/node', { hostname })}>{hostname}</PageLink>
          </span>
        ))}
        {nodes.length > MAX_LINKED_NODES && ` and ${nodes.length - MAX_LINKED_NODES} more`}
      </p>
      <p class="check-reason">
        {RESULTS[result].title}: {reason}
      </p>
      <p class="muted check-when">{pairs !== null && `${pluralize(pairs, 'pair')}, such as ${example}`}</p>
    </li>
  )
}
