import { useMemo } from 'preact/hooks'
import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import { rankLinkState, type TopologyFault, type TopologyLink } from '../../../src/protocol/query/topology.ts'
import { Age } from '../../components/age.tsx'
import { HostLink, StatusBadge } from '../../components/common.tsx'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { FaultSummary } from './fault-picker.tsx'
import { type LinkBundle, listFaults } from './graph.ts'
import { PortLink, useGrowingList } from './problem-list.tsx'
import { DestinationLinks } from './problem-parts.tsx'
import {
  compareByState,
  formatTraffic,
  LINK_STATE_LABELS,
  LINK_STATE_LEVELS,
  listDestinations,
  listReasons,
} from './problems.ts'

const INITIAL_ROWS = { problems: 8, all: 64 }

type Column = readonly [key: string, heading: string, toSortKey: (link: TopologyLink) => string | number]
const COLUMNS: readonly Column[] = [
  ['state', 'State', ({ state }) => -rankLinkState(state)],
  ['hostname', 'Hostname', (link) => link.hostname],
  ['interface', 'Interface', (link) => link.interface],
  ['peerHostname', 'Peer', (link) => link.peerHostname ?? ''],
  ['peerInterface', 'Peer interface', (link) => link.peerInterface ?? ''],
  ['traffic', 'Traffic', (link) => link.bitsPerSecond ?? -1],
  ['since', 'Since', (link) => link.since ?? 0],
  ['reason', 'Reason', (link) => link.reason],
]

interface LinkTableProps {
  readonly title: string
  readonly bundles: readonly LinkBundle[]
  /** Shows only the links of this host, and omits the hostname column. */
  readonly hostname?: string | undefined
  /** Shows only links that are not up. */
  readonly problemsOnly?: boolean
}

/** Lists links, worst first. It is not a `DataTable`, because a reason wraps and has links of its own. */
export function LinkTable({ title, bundles, hostname, problemsOnly = false }: LinkTableProps) {
  const { path, search } = useLocation()
  const params = Object.fromEntries(search)
  const { sort = '' } = params
  const links = useMemo(
    () =>
      bundles
        .filter(({ hosts }) => hostname === undefined || hosts.includes(hostname))
        .flatMap((bundle) => bundle.links.filter(({ state }) => !problemsOnly || state !== 'up'))
        .map((link) => (link.peerHostname === hostname ? reverseLink(link) : link))
        .sort(createComparator(sort)),
    [bundles, hostname, problemsOnly, sort],
  )
  const faults = useMemo(() => [...new Set(bundles.flatMap((bundle) => bundle.faults))], [bundles])
  const [shown, moreButton] = useGrowingList(links, problemsOnly ? INITIAL_ROWS.problems : INITIAL_ROWS.all)
  if (links.length === 0) return null
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <table class="topology-table">
        <thead>
          <tr>
            {COLUMNS.filter(([key]) => key !== 'hostname' || hostname === undefined).map(([key, heading]) => (
              <th
                key={key}
                scope="col"
                aria-sort={sort === key ? 'ascending' : sort === `-${key}` ? 'descending' : 'none'}
              >
                <button
                  type="button"
                  onClick={() =>
                    navigate(buildUrl(path, { ...params, sort: sort === key ? `-${key}` : key }), false)
                  }
                >
                  {heading}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((link) => (
            <LinkRow
              key={[link.hostname, link.interface, link.peerHostname, link.peerInterface].join('\t')}
              link={link}
              faults={listFaults([link], faults)}
              hasHostname={hostname === undefined}
            />
          ))}
        </tbody>
      </table>
      {moreButton}
    </section>
  )
}

const reverseLink = (link: TopologyLink): TopologyLink => ({
  ...link,
  hostname: link.peerHostname!,
  interface: link.peerInterface!,
  peerHostname: link.hostname,
  peerInterface: link.interface,
})

function createComparator(sort: string): (a: TopologyLink, b: TopologyLink) => number {
  const toSortKey = COLUMNS.find(([key]) => key === sort.replace(/^-/, ''))?.[2]
  if (!toSortKey)
    return (a, b) =>
      compareByState(a, b) ||
      (b.since ?? 0) - (a.since ?? 0) ||
      naturalCompare(`${a.hostname} ${a.interface}`, `${b.hostname} ${b.interface}`)
  return (a, b) => {
    const [first, second] = (sort.startsWith('-') ? [b, a] : [a, b]).map(toSortKey)
    return typeof first === 'number' ? first - Number(second) : naturalCompare(first!, String(second))
  }
}

interface LinkRowProps {
  readonly link: TopologyLink
  readonly faults: readonly TopologyFault[]
  readonly hasHostname: boolean
}

function LinkRow({ link, faults, hasHostname }: LinkRowProps) {
  const { state, hostname, since } = link
  const reasons = listReasons(link).filter(
    (reason) => !faults.some(({ summary }) => summary.startsWith(reason)),
  )
  const destinations = listDestinations(link.problems, state).filter(
    ({ path }) => !faults.some(({ alertId }) => path === `/alerts/${alertId}`),
  )
  return (
    <tr>
      <td class="topology-state">
        <StatusBadge level={LINK_STATE_LEVELS[state]}>{LINK_STATE_LABELS[state]}</StatusBadge>
      </td>
      {hasHostname && (
        <td>
          <HostLink name={hostname} />
        </td>
      )}
      <td>
        <PortLink hostname={hostname} port={link.interface} />
      </td>
      <td class="topology-peer">
        <HostLink name={link.peerHostname!} />
      </td>
      <td>
        <PortLink hostname={link.peerHostname!} port={link.peerInterface!} />
      </td>
      <td class="topology-figure">{formatTraffic(link)}</td>
      <td class="topology-figure">{since !== null && <Age time={since * 1000} />}</td>
      <td class="topology-reason">
        {faults.map((fault) => (
          <FaultSummary key={fault.alertId} fault={fault} />
        ))}
        {reasons.map((reason, i) => (
          <p key={reason} class={i + faults.length === 0 ? undefined : 'muted'}>
            {reason}
          </p>
        ))}
        {state !== 'up' && ' '}
        {state !== 'up' && <DestinationLinks destinations={destinations} />}
      </td>
    </tr>
  )
}
