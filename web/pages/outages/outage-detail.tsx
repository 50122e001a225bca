import { useState } from 'preact/hooks'
import type { OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import { listOutageFacts, listPathCells } from '../../../src/protocol/outages/outage-text.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { SaveButton } from '../../components/save-button.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { type FetchError, useLiveFetch } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl } from '../../lib/router.ts'
import { GapList, type OutagesResponse, useTimeFormatter } from './outage-parts.tsx'

export function OutageDetail({ id }: { readonly id: string }) {
  const url = buildUrl(toRestPath('outages'), { 'outage-id': id }, '')
  const state = useLiveFetch<OutagesResponse>(url, { isLive: (last) => !last?.outages[0]?.end })
  const { data, loading } = state
  const [saveError, setSaveError] = useState<FetchError>()
  const formatTime = useTimeFormatter()
  const outage = data?.outages[0]
  return (
    <section class="outages-page" aria-busy={loading}>
      <div class="title">
        <h1>Outage {id}</h1>
        <UpdateStatus state={state} />
        <PageLink to="/outages">All outages</PageLink>
      </div>
      {loading && !data && <LoadingIndicator />}
      <UpdateFailure state={state} />
      <RequestFailure error={saveError} />
      {data && <WarningBanner messages={getResponseWarnings(data)} />}
      {outage && (
        <>
          <section class="card">
            <h2>{outage.summary}</h2>
            <dl class="outage-facts">
              {listOutageFacts(outage, formatTime).map(([label, text]) => (
                <div key={label}>
                  <dt>{label}</dt>
                  <dd>{text}</dd>
                </div>
              ))}
              {listPathCells(outage).map(([from, to], i) => (
                <div key={i}>
                  <dt>Lost paths</dt>
                  <dd>
                    {from} <span class="muted">to</span> {to}
                  </dd>
                </div>
              ))}
            </dl>
            <p class="outage-actions">
              <SaveButton url={`${url}&markdown=true`} fileName={`outage-${id}.md`} onError={setSaveError}>
                Save incident report
              </SaveButton>
              <RelatedLinks {...outage} />
            </p>
          </section>
          <section class="card">
            <h2>Changes around the start, causes first</h2>
            {data.changes?.length === 0 && <p class="muted">The history of this server has none.</p>}
            <ol class="key-changes" aria-label="Changes">
              {data.changes?.map(({ hostname, table, what, change, lastChanged }, i) => (
                <li key={i}>
                  <span>{hostname}</span>
                  <span>
                    <span class="muted">
                      {table} {what}:
                    </span>{' '}
                    {change}
                  </span>
                  <span class="muted">{formatTime(lastChanged).slice(11)}</span>
                </li>
              ))}
            </ol>
          </section>
          <GapList gaps={data.unknown} />
        </>
      )}
    </section>
  )
}

/** The pages behind an outage that has ended show the network as it was in the middle of it. */
function RelatedLinks({ start, end, examplePath, alertId }: OutageJson) {
  const around = end === null ? '' : new Date((1000 * (start + end)) / 2).toISOString()
  return (
    <>
      {examplePath && (
        <PageLink to={buildUrl('/trace', { ...examplePath }, around)}>Trace a lost path</PageLink>
      )}
      <PageLink to={buildUrl('/topology', {}, around)}>Topology</PageLink>
      {alertId !== null && <PageLink to={`/alerts/${alertId}`}>Alert {alertId}</PageLink>}
    </>
  )
}
