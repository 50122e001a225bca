import { isKubeServiceName } from '../../../src/base/text/net/hostname.ts'
import { parseTypedMac } from '../../../src/base/text/net/typed-address.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import {
  HostLink,
  LoadingIndicator,
  StatusBadge,
  type StatusLevel,
  WarningBanner,
} from '../../components/common.tsx'
import { ExplainingAlerts } from '../../components/explaining-alerts.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { findExplainingAlerts, type PathSubject } from '../../lib/alert-subjects.ts'
import { useLiveFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { useAlertsResponse } from '../alerts/use-alerts.tsx'
import { PathDiagram } from './path-diagram.tsx'
import { PathList } from './path-list.tsx'
import { TraceForm } from './trace-form.tsx'
import { TraceHistory } from './trace-history.tsx'
import {
  describeAsymmetry,
  formatHeadline,
  isNote,
  listDistinct,
  listFindings,
  type OneWayTrace,
  type PathVerdict,
  type TraceFinding,
  type TraceJson,
} from './trace-result.ts'
import { listTraceSubjects } from './trace-subjects.ts'

const VERDICT_LEVELS: Readonly<Record<PathVerdict, StatusLevel>> = {
  delivered: 'good',
  dropped: 'bad',
  unknown: 'unknown',
}
const PROBE_LEVELS: Readonly<Record<string, StatusLevel>> = { ok: 'good', lossy: 'warning', down: 'bad' }

const PACKET_FIELDS = ['protocol', 'port', 'source-port', 'size']
const ADDRESS = /^[\d./]+$|:/

/** More would push the diagram off the screen. */
const MAX_OPEN_FINDINGS = 5

/** Shows the forward and return paths between a host and an address, and where packets are dropped. */
export function TracePage() {
  const { search, around } = useLocation()
  const { from = '', to = '', vlan = '', vrf = '' } = Object.fromEntries(search)
  const named = ADDRESS.test(to) && !isKubeServiceName(to) ? { ip: to } : { target: to }
  // Without a VLAN, 12 hex digits are a container's hostname.
  const isMac = parseTypedMac(to) !== undefined && (vlan !== '' || /\W/.test(to))
  const packet = Object.fromEntries(PACKET_FIELDS.map((name) => [name, search.get(name) ?? '']))
  const params = { ...(isMac ? { mac: to, vlan } : named), ...packet, from, vrf }
  const lacksVlan = isMac && vlan === ''
  const hasInput = from !== '' && to !== '' && !lacksVlan
  const state = useLiveFetch<TraceJson & ApiResponse>(
    hasInput ? buildUrl(toRestPath('trace'), { ...params, bidir: 'true' }, around ?? '') : undefined,
  )
  const { data, loading } = state
  const subjects = data ? listTraceSubjects(data, packet) : []
  return (
    <section class="trace-page" aria-busy={hasInput && loading}>
      <div class="title">
        <h1>Trace</h1>
        <UpdateStatus state={state} />
      </div>
      <TraceForm key={search.toString()} needsVlan={lacksVlan} />
      {lacksVlan && <WarningBanner messages={['Enter the VLAN of the MAC address.']} level="bad" />}
      <UpdateFailure state={state} />
      {hasInput && loading && <LoadingIndicator />}
      {hasInput && data && (
        <>
          <ExplainingAlerts subjects={subjects} />
          <WarningBanner messages={getResponseWarnings(data)} />
          <TraceSummary result={data} subjects={subjects} />
          <TraceHistory params={params} />
          <DirectionSection title="Forward path" trace={data} />
          {data.back && <DirectionSection title="Return path" trace={data.back} />}
        </>
      )}
    </section>
  )
}

interface TraceSummaryProps {
  readonly result: TraceJson
  readonly subjects: readonly PathSubject[]
}

function TraceSummary({ result, subjects }: TraceSummaryProps) {
  const findings = listFindings(result)
  const level =
    result.verdict === 'delivered' && findings.length > 0 ? 'warning' : VERDICT_LEVELS[result.verdict]
  const asymmetry = result.back && describeAsymmetry(result, result.back)
  return (
    <section class={`card trace-summary ${level}`} aria-label="Result">
      <h2>
        <StatusBadge level={level}>{formatHeadline(result)}</StatusBadge>
      </h2>
      <RemoteCause subjects={subjects} />
      {findings.length > 0 && <FindingList findings={findings.slice(0, MAX_OPEN_FINDINGS)} />}
      {findings.length > MAX_OPEN_FINDINGS && (
        <details>
          <summary>{findings.length - MAX_OPEN_FINDINGS} more</summary>
          <FindingList findings={findings.slice(MAX_OPEN_FINDINGS)} />
        </details>
      )}
      {asymmetry && <p class="muted">{asymmetry}</p>}
    </section>
  )
}

/** The node that drops a packet is often healthy, and only lacks what another has stopped announcing. */
function RemoteCause({ subjects }: Pick<TraceSummaryProps, 'subjects'>) {
  const stops = subjects.flatMap((path) => (path.verdict === 'dropped' && path.stops) || [])
  const alerts = findExplainingAlerts(useAlertsResponse(stops.length > 0)?.alerts ?? [], ...subjects)
  const [culprit, ...others] = new Set(alerts.map((alert) => alert.culprit))
  if (!culprit || others.length > 0 || stops.length === 0 || stops[0]!.hostname === culprit) return null
  return (
    <p>
      That is where the packets stop. The probable cause is on <HostLink name={culprit} />.
    </p>
  )
}

function FindingList({ findings }: { readonly findings: readonly TraceFinding[] }) {
  return (
    <ul>
      {findings.map(({ level, text, scope }) => (
        <li key={text}>
          <StatusBadge level={level}>
            {text} <span class="muted">({scope})</span>
          </StatusBadge>
        </li>
      ))}
    </ul>
  )
}

function DirectionSection({ title, trace }: { readonly title: string; readonly trace: OneWayTrace }) {
  const { from, to, paths, pathMtu, probe } = trace
  const delivered = paths.filter(({ verdict }) => verdict === 'delivered').length
  const notes = listDistinct(
    paths.flatMap(({ warnings }) => warnings.filter(isNote).map(({ sentence }) => sentence)),
  )
  const unknown = paths.filter(({ verdict }) => verdict === 'unknown').length
  const unverified = paths.filter((path) => path.unverified).length
  const counts = [
    [paths.length - delivered - unknown, 'dropped'],
    [unknown, 'unknown'],
    [unverified, 'delivered but not verified'],
    [delivered - unverified, 'delivered'],
  ]
  return (
    <section class="card trace-direction" aria-label={title}>
      <div class="trace-heading">
        <h2>{title}</h2>
        <span>
          {from} → {to}
        </span>
        <span class="muted">
          {counts.flatMap(([count, word]) => (count === 0 ? [] : `${count} ${word}`)).join(', ')}
        </span>
        {pathMtu !== null && <span class="muted">MTU {pathMtu}</span>}
        {probe && (
          <StatusBadge level={PROBE_LEVELS[probe.state] ?? 'unknown'}>
            Probe {probe.state}: {probe.source} → {probe.target}
            {!!probe.lossPercent && `, ${probe.lossPercent}% loss`}
            {!!probe.rttMs && `, RTT <${probe.rttMs} ms`}
          </StatusBadge>
        )}
      </div>
      <PathDiagram trace={trace} label={title} />
      {notes.length > 0 && (
        <ul class="trace-notes muted" aria-label={`${title}: notes`}>
          {notes.map((note) => (
            <li key={note}>{note}</li>
          ))}
        </ul>
      )}
      <PathList paths={paths} label={title} />
    </section>
  )
}
