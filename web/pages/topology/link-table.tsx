import { useMemo } from 'preact/hooks'
import { formatAge } from '../../../src/text/format/duration.ts'
import { formatIsoSeconds } from '../../../src/text/parse/time.ts'
import type { StatusLevel } from '../../components/common.tsx'
import { DataTable, type TableCell, toLazyRow } from '../../components/table.tsx'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import type { CableBundle, CableState, TopologyCable } from './graph.ts'

export const CABLE_STATE_LABELS: Readonly<Record<CableState, string>> = {
  up: 'up',
  missing: 'blueprint mismatch',
  failed: 'BGP failed',
  down: 'down',
  unknown: 'unknown',
}
export const CABLE_STATE_LEVELS: Readonly<Record<CableState, StatusLevel>> = {
  up: 'good',
  missing: 'warning',
  failed: 'bad',
  down: 'bad',
  unknown: 'unknown',
}

const HOST_COLUMN = 'hostname'
const COLUMNS = ['state', HOST_COLUMN, 'interface', 'peerHostname', 'peerInterface', 'since', 'reason']

interface LinkTableProps {
  readonly title: string
  readonly bundles: readonly CableBundle[]
  /** Shows only the links of this host, and omits the hostname column. */
  readonly hostname?: string
  /** Shows only links that are not up. */
  readonly problemsOnly?: boolean
}

export function LinkTable({ title, bundles, hostname, problemsOnly = false }: LinkTableProps) {
  const { path, search } = useLocation()
  const rows = useMemo(
    () =>
      bundles
        .filter(({ hosts }) => hostname === undefined || hosts.includes(hostname))
        .flatMap(({ cables }) => cables.filter(({ state }) => !problemsOnly || state !== 'up'))
        .sort((a, b) => Number(a.state === 'up') - Number(b.state === 'up'))
        .map((cable) => toLazyRow(toCells(cable, hostname))),
    [bundles, hostname, problemsOnly],
  )
  if (rows.length === 0) return null
  const params = Object.fromEntries(search)
  return (
    <section>
      <h2>{title}</h2>
      <DataTable
        name={title}
        headers={COLUMNS.filter((header) => header !== HOST_COLUMN || hostname === undefined)}
        rows={rows}
        sort={params.sort ?? ''}
        onSort={(sort) => navigate(buildUrl(path, { ...params, sort }), false)}
      />
    </section>
  )
}

function toCells({ ends, state, reason, since }: TopologyCable, of: string | undefined): TableCell[] {
  const [local, remote] = ends[1].hostname === of ? ends.toReversed() : ends
  return [
    { ...toTextCell(CABLE_STATE_LABELS[state]), level: CABLE_STATE_LEVELS[state] },
    ...(of === undefined ? [toHostCell(local!)] : []),
    ...[toTextCell(local!.port), toHostCell(remote!), toTextCell(remote!.port)],
    since === undefined
      ? toTextCell('-')
      : {
          text: `${formatAge(Date.now() - since * 1000)} ago`,
          sortKey: since,
          title: formatIsoSeconds(since * 1000),
        },
    toTextCell(reason || '-'),
  ]
}

const toTextCell = (text: string): TableCell => ({ text, sortKey: text })
const toHostCell = ({ hostname }: TopologyCable['ends'][number]): TableCell => ({
  ...toTextCell(hostname),
  isHost: true,
})
