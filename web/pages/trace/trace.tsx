import { useMemo, useRef } from 'preact/hooks'
import { parseTypedMac } from '../../../src/text/net/typed-address.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  StatusIcon,
  type StatusLevel,
  WarningBanner,
} from '../../components/common.tsx'
import { useFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../../lib/router.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import { layOutPaths, type PathOutcome, type TracedPathJson } from './path-layout.ts'

const OUTCOME_LEVELS: Readonly<Record<PathOutcome, StatusLevel>> = {
  delivered: 'good',
  dropped: 'bad',
  unknown: 'unknown',
}
/** Reuses the line styles of the topology page. */
const LINE_CLASSES: Readonly<Record<PathOutcome, string>> = {
  delivered: 'up',
  dropped: 'down',
  unknown: 'unknown',
}

const FIELDS = [
  { name: 'from', label: 'Source', hint: 'server01', required: true },
  { name: 'to', label: 'Destination', hint: 'Host, IP or MAC', required: true },
  { name: 'vlan', label: 'VLAN (MAC only)', hint: '', required: false },
  { name: 'vrf', label: 'VRF', hint: 'default', required: false },
] as const
const ADDRESS = /^[\d./]+$|:/

interface TraceResponse extends ApiResponse {
  readonly verdict: PathOutcome
  readonly paths: readonly TracedPathJson[]
  readonly back?: { readonly paths: readonly TracedPathJson[] }
}

/** Shows the forward and return paths between a host and an address, and where packets are dropped. */
export function TracePage() {
  const { path, search, around } = useLocation()
  const { from = '', to = '', vlan = '', vrf = '' } = Object.fromEntries(search)
  const named = ADDRESS.test(to) ? { ip: to } : { target: to }
  // Without a VLAN, 12 hex digits are a container's hostname.
  const isMac = parseTypedMac(to) !== undefined && (vlan !== '' || /\W/.test(to))
  const params = { ...(isMac ? { mac: to, vlan } : named), from, vrf, bidir: 'true' }
  const hasInput = from !== '' && to !== ''
  const { data, error, loading } = useFetch<TraceResponse>(
    hasInput ? buildUrl('/api/v1/trace', params, around ?? '') : undefined,
  )
  const submit = (values: UrlParams) => navigate(buildUrl(path, values))
  return (
    <section class="results" aria-busy={loading}>
      <div class="title">
        <h1>Trace</h1>
        {hasInput && data && !error && (
          <StatusBadge level={OUTCOME_LEVELS[data.verdict]}>{data.verdict}</StatusBadge>
        )}
      </div>
      <form
        key={search.toString()}
        class="parameters"
        onSubmit={(event) => {
          event.preventDefault()
          submit(Object.fromEntries(new FormData(event.currentTarget)) as UrlParams)
        }}
      >
        {FIELDS.map(({ name, label, hint, required }) => (
          <label key={name}>
            {label}
            <input
              name={name}
              defaultValue={search.get(name) ?? ''}
              placeholder={hint}
              required={required}
              autocapitalize="none"
              spellcheck={false}
            />
          </label>
        ))}
        <button type="submit" class="primary">
          Trace
        </button>
      </form>
      {error && !loading && <WarningBanner messages={[error.message]} level="bad" />}
      {hasInput && loading && <LoadingIndicator />}
      {hasInput && data && !error && (
        <>
          <WarningBanner messages={getResponseWarnings(data, around)} />
          <PathsSection title="Forward path" paths={data.paths} />
          {data.back && <PathsSection title="Return path" paths={data.back.paths} />}
        </>
      )}
    </section>
  )
}

/** Draws all paths in one diagram, and lists the hops of each. */
function PathsSection({
  title,
  paths,
}: {
  readonly title: string
  readonly paths: readonly TracedPathJson[]
}) {
  const frame = useRef<HTMLDivElement>(null)
  const width = useElementWidth(frame)
  const { nodes, edges, nodeWidth, height } = useMemo(() => layOutPaths(paths, width), [paths, width])
  return (
    <section class="paths">
      <h2>{title}</h2>
      <div class="diagram" ref={frame} style={{ height: `${height}px` }}>
        <svg class="lines" aria-hidden="true">
          {edges.map(({ d, verdict }) => (
            <path key={d} class={`line ${LINE_CLASSES[verdict]}`} d={d} />
          ))}
        </svg>
        <ul aria-label={`${title}: nodes`}>
          {nodes.map(({ name, x, y, outcome, details }) => (
            <li key={name} style={{ left: `${x}px`, top: `${y}px`, width: `${nodeWidth}px` }}>
              <PageLink
                to={buildUrl('/node', { hostname: name })}
                class="node"
                title={[name, ...details].join('\n')}
              >
                <span class="name">{name}</span>
              </PageLink>
              {outcome !== 'delivered' && (
                <span class="marker">
                  <StatusIcon level={OUTCOME_LEVELS[outcome]} />
                </span>
              )}
            </li>
          ))}
        </ul>
      </div>
      <ol aria-label={`${title}: hops`}>
        {paths.map(({ id, verdict, hops, errors, unknown, warnings, mtu }) => (
          <li key={id}>
            <StatusBadge level={OUTCOME_LEVELS[verdict]}>{verdict}</StatusBadge>
            <div>
              {hops
                .map(({ hostname, inPort, outPort }) => [inPort, hostname, outPort].filter(Boolean).join(' '))
                .join(' → ')}
              {[...errors, ...unknown, ...warnings].map(({ sentence }) => (
                <p key={sentence}>{sentence}</p>
              ))}
            </div>
            <span class="muted">{mtu !== null && `MTU ${mtu}`}</span>
          </li>
        ))}
      </ol>
    </section>
  )
}
