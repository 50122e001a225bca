import { toCheckKeyword } from '../../../src/base/text/format/check-keyword.ts'
import { formatSiUnits } from '../../../src/base/text/format/units.ts'
import {
  type FullTopology,
  type LinkState,
  type LossyPath,
  rankLinkState,
  type TopologyLink,
  type TopologyProblem,
} from '../../../src/protocol/query/topology.ts'

/** From here on, a link is drawn thick and has its utilization written on it. */
export const BUSY_PERCENT = 50

export const LINK_STATE_LABELS: Readonly<Record<LinkState, string>> = {
  up: 'up',
  unknown: 'unknown',
  degraded: 'degraded',
  missing: 'blueprint mismatch',
  failing: 'failing a check',
  failed: 'BGP failed',
  down: 'down',
}

export const LINK_STATE_LEVELS = {
  up: 'good',
  unknown: 'unknown',
  degraded: 'warning',
  missing: 'warning',
  failing: 'bad',
  failed: 'bad',
  down: 'bad',
} as const satisfies Record<LinkState, string>

export const compareByState = (a: { readonly state: LinkState }, b: { readonly state: LinkState }): number =>
  rankLinkState(b.state) - rankLinkState(a.state)

/** A page that explains a problem. */
export interface Destination {
  readonly label: string
  readonly path: string
  readonly params?: Readonly<Record<string, string>>
}

const CHECK_BY_STATE: Partial<Record<LinkState, string>> = {
  down: 'interfaces',
  failed: 'bgp',
  missing: 'topology',
}

const toCheckPage = (check: string): Destination => ({
  label: `check ${toCheckKeyword(check)}`,
  path: `/validation/${encodeURIComponent(check)}`,
})

function listProblemPages({
  source,
  name,
  alertId,
  hostname,
  interface: port,
}: TopologyProblem): Destination[] {
  const pages: Destination[] = []
  if (alertId !== null)
    pages.push({ label: `alert ${alertId}`, path: `/alerts/${encodeURIComponent(alertId)}` })
  if (source === 'check' || source === 'session') pages.push(toCheckPage(name))
  if (source === 'probe') pages.push(toCheckPage('reachability'))
  if (source === 'counters')
    pages.push({ label: 'counters', path: '/node', params: { hostname, interface: port ?? '' } })
  return pages
}

/** Lists the pages that explain the problems of a link or a node, alerts first. */
export function listDestinations(
  problems: readonly TopologyProblem[],
  state: LinkState = 'up',
): Destination[] {
  const check = CHECK_BY_STATE[state]
  const pages = [...problems.flatMap(listProblemPages), ...(check === undefined ? [] : [toCheckPage(check)])]
  const isAlert = ({ path }: Destination) => Number(path.startsWith('/alerts/'))
  return [...Map.groupBy(pages, ({ label }) => label).values()]
    .map(([first]) => first!)
    .sort((a, b) => isAlert(b) - isAlert(a))
}

/** Lists what is wrong with a link. An alert's conditions on a link that is down only repeat that it is. */
export function listReasons({ state, reason, problems }: TopologyLink): string[] {
  const others = problems.filter(({ alertId }) => state !== 'down' || alertId === null)
  return [...new Set([reason, ...others.map(({ message }) => message)])].filter((text) => text !== '')
}

export const formatUtilization = (percent: number): string =>
  percent > 0 && percent < 1 ? '<1%' : `${Math.round(percent)}%`

/** Returns an empty string if the traffic is unknown. */
export function formatTraffic({ bitsPerSecond, utilization }: TopologyLink): string {
  if (bitsPerSecond === null) return ''
  const rate = formatSiUnits(bitsPerSecond, 'bit/s')
  return utilization === null ? rate : `${rate} (${formatUtilization(utilization || (bitsPerSecond && 0.1))})`
}

export const describeLoss = ({ lossPercent, target }: LossyPath): string =>
  `Probes to ${target} lose ${lossPercent}%, measured end to end`

/** Lists the reasons that a topology without problems does not prove a healthy network. */
export function listCaveats({
  checksComplete,
  pending,
  unavailable,
}: Pick<FullTopology, 'checksComplete' | 'pending' | 'unavailable'>): string[] {
  const names = {
    ports: 'port states',
    history: 'lost links',
    blueprint: 'the blueprint',
    traffic: 'traffic',
  }
  const format = (parts: typeof pending) => parts.map((part) => names[part]).join(', ')
  return [
    ...(checksComplete ? [] : ['Failing checks may be missing.']),
    ...(pending.length > 0 ? [`Still reading ${format(pending)}.`] : []),
    ...(unavailable.length > 0 ? [`Cannot read ${format(unavailable)}.`] : []),
  ]
}
