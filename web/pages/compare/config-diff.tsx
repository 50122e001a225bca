import { useMemo, useState } from 'preact/hooks'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { Age } from '../../components/age.tsx'
import { HostLink, WarningBanner } from '../../components/common.tsx'
import { useFetch } from '../../lib/api.ts'
import { buildUrl } from '../../lib/router.ts'
import { buildConfigDiff, type ConfigRow, type DiffLine } from './config-lines.ts'
import { CHANGE_SIGNS, type Difference } from './differences.ts'
import type { DiffResponse } from './use-comparison.ts'

/** The context costs two history queries per host, so further hosts load it on request. */
const MAX_HOSTS_WITH_CONTEXT = 3

interface ConfigDiffProps {
  readonly rows: readonly Difference[]
  readonly range: Pick<DiffResponse, 'from' | 'to'>
}

/** Shows the edits of the running configuration as a text diff per host and source. */
export function ConfigDiff({ rows, range }: ConfigDiffProps) {
  const byHost = useMemo(() => [...Map.groupBy(rows, ({ hostname }) => hostname)], [rows])
  return (
    <>
      {byHost.map(([hostname, hostRows], i) => (
        <HostConfigDiff key={hostname} rows={hostRows} range={range} isEager={i < MAX_HOSTS_WITH_CONTEXT} />
      ))}
    </>
  )
}

interface ConfigResponse {
  readonly config: readonly (ConfigRow & { readonly source: string })[]
}

function HostConfigDiff({ rows, range, isEager }: ConfigDiffProps & { readonly isEager: boolean }) {
  const { hostname } = rows[0]!
  const [isRequested, setIsRequested] = useState(false)
  const wantsContext = isEager || isRequested
  const toUrl = (seconds: number) =>
    wantsContext
      ? buildUrl(
          toRestPath('running-config'),
          { hostname },
          new Date(Math.round(seconds * 1000)).toISOString(),
        )
      : undefined
  const before = useFetch<ConfigResponse>(toUrl(range.from))
  const after = useFetch<ConfigResponse>(toUrl(range.to))
  const error = before.error ?? after.error
  const sources = useMemo(
    () =>
      [...Map.groupBy(rows, (row) => String((row.after ?? row.before)!.source))].map(([source, changes]) => {
        const select = ({ config }: ConfigResponse) => config.filter((line) => line.source === source)
        const versions = before.data &&
          after.data && { before: select(before.data), after: select(after.data) }
        const changedAt = Math.max(...changes.map(({ lastChanged }) => lastChanged ?? 0))
        return { source, changedAt, lines: buildConfigDiff(changes, versions) }
      }),
    [rows, before.data, after.data],
  )
  return (
    <>
      {error && <WarningBanner messages={[`The unchanged lines are not shown. ${error.message}`]} />}
      {sources.map(({ source, changedAt, lines }) => (
        <div key={source} class="compare-config">
          <div>
            <HostLink name={hostname} />
            <span>{source}</span>
            {!wantsContext && (
              <button type="button" onClick={() => setIsRequested(true)}>
                Show context
              </button>
            )}
            {changedAt > 0 && <Age time={changedAt * 1000} />}
          </div>
          <ol aria-label={`${hostname} ${source}`}>
            {lines.map((line, i) => (
              <Line key={i} {...line} />
            ))}
          </ol>
        </div>
      ))}
    </>
  )
}

function Line({ kind, text }: DiffLine) {
  const isChange = kind !== 'context' && kind !== 'gap'
  return (
    <li class={`compare-${kind}`}>
      <b>{isChange ? CHANGE_SIGNS[kind] : kind === 'gap' ? '⋯' : ''}</b>
      <code>
        {text}
        {kind === 'changed' && <i> (moved)</i>}
      </code>
    </li>
  )
}
