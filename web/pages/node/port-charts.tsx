import type { ComponentChildren } from 'preact'
import { useMemo, useRef } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import type { ConsoleClusterStatus } from '../../../src/protocol/console/console-api.ts'
import { consoleClusterRoute } from '../../../src/protocol/console/routes.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { type FetchState, useFetch } from '../../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseRows } from '../../lib/api-rows.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { ChartCard, SampleValue } from './chart-card.tsx'
import { OpticsCharts } from './optics-charts.tsx'
import { findBusiestPort, listPorts, type Port } from './ports.ts'
import { QueryProblems } from './query-problems.tsx'
import { buildChartData, POLL_INTERVALS_MS } from './series.ts'
import { formatTick, UNITS } from './units.ts'
import { type ChartScope, useNodeQuery, useSelectedTime, useSeriesQuery } from './use-node-query.ts'

/** The traffic at an earlier time is the mean of the samples in this period before it. */
const PAST_TRAFFIC_MS = 60_000

const TRAFFIC_FIELDS = { Received: 'rxBitsPerSecond', Sent: 'txBitsPerSecond' }
const ERROR_FIELDS = {
  'RX errors': 'rxErrorsPerSecond',
  'TX errors': 'txErrorsPerSecond',
  'RX drops': 'rxDropsPerSecond',
  'TX drops': 'txDropsPerSecond',
}

const getRows = ({ data }: Pick<FetchState<ApiResponse>, 'data'>, list: string) =>
  data ? getResponseRows(data, list) : []

/** Shows the port that the URL names, or else the busiest one. `children` end the heading's row. */
export function PortSection({
  scope,
  children,
}: {
  readonly scope: ChartScope
  readonly children: ComponentChildren
}) {
  const { hostname, hasDatabase } = scope
  const { path, search } = useLocation()
  const end = useSelectedTime()
  const links = useNodeQuery('interfaces', { hostname }, POLL_INTERVALS_MS.interfaces)
  const addresses = useFetch<ApiResponse>(buildUrl(toRestPath('ip-addresses'), { hostname }))
  const cluster = useFetch<ConsoleClusterStatus>(consoleClusterRoute.path)
  // The store keeps counters for a day at most, and the database for weeks.
  const pastRange = end !== undefined &&
    hasDatabase && { between: formatIsoSeconds(end - PAST_TRAFFIC_MS), and: formatIsoSeconds(end) }
  const counters = useNodeQuery(
    pastRange ? 'interface-stats' : 'interface-utilization',
    { hostname, ...pastRange },
    POLL_INTERVALS_MS.interfaces,
  )
  const counterRows = getRows(counters, pastRange ? 'interface-stats' : 'port_stats')
  const linkRows = getRows(links, 'link')
  const ports = useMemo(
    () =>
      listPorts({
        links: linkRows,
        addresses: getRows(addresses, 'address'),
        counters: counterRows,
        servers: cluster.data?.servers.map(({ server }) => server) ?? [],
      }),
    [links.data, addresses.data, counters.data, cluster.data],
  )
  const isLoaded = [links, addresses, cluster, counters].every(({ data, error }) => data ?? error)
  // The default is chosen once, so that the charts do not change their subject while someone reads them.
  const busiest = useRef<string>(undefined)
  if (isLoaded) busiest.current ??= findBusiestPort(ports)
  const name = search.get('interface') || search.get('port') || busiest.current
  const port = ports.find((candidate) => candidate.name === name)
  const link = linkRows.find((row) => row.interface === name)
  const isOff =
    counterRows.length === 0 && counters.data?.notes?.some(({ code }) => code === 'statistics-off')
  const toUrl = (selected: string) =>
    buildUrl(path, { ...Object.fromEntries(search), port: '', interface: selected })
  return (
    <section class="node-section">
      <div class="node-toolbar">
        <h2>Port</h2>
        {ports.length > 0 && (
          <select
            aria-label="Interface"
            value={port?.name ?? ''}
            onChange={(event) => navigate(toUrl(event.currentTarget.value), false)}
          >
            {!port && (
              <option value="" disabled>
                {name ?? 'Select a port'}
              </option>
            )}
            {ports.map((option) => (
              <option key={option.name} value={option.name}>
                {option.isManagement ? `${option.name} (management)` : option.name}
              </option>
            ))}
          </select>
        )}
        {link && (
          <LinkFacts
            link={link}
            counters={counterRows.find((row) => row.interface === name)}
            isCurrent={scope.isCurrent && !links.error}
          />
        )}
        {children}
      </div>
      <QueryProblems polls={pastRange && counters.error ? [links] : [links, counters]} />
      {port && isOff && (
        <p class="muted">
          Interface statistics are off. To enable them, run <code>netq config add stats</code> on the node,
          and restart its agent.
        </p>
      )}
      {port ? (
        <PortCharts
          key={port.name}
          scope={scope}
          port={port}
          counters={counterRows.find((row) => row.interface === name)}
          isSampleCurrent={!counters.error}
        />
      ) : !isLoaded ? (
        <LoadingIndicator />
      ) : link ? (
        <p class="muted">
          Only physical ports have statistics.
          {ports
            .filter(
              (member) =>
                member.name === link.parent ||
                (Array.isArray(link.members) && link.members.includes(member.name)),
            )
            .map((member) => (
              <span key={member.name}>
                {' '}
                <PageLink to={toUrl(member.name)}>{member.name}</PageLink>
              </span>
            ))}
        </p>
      ) : name === undefined ? (
        links.data && <p class="muted">No data ports.</p>
      ) : (
        links.data && <WarningBanner messages={[`${hostname} has no interface ${name}.`]} />
      )}
    </section>
  )
}

interface LinkFactsProps {
  readonly link: ApiRow
  readonly counters: ApiRow | undefined
  readonly isCurrent: boolean
}

function LinkFacts({ link: { state, adminState, mtu }, counters, isCurrent }: LinkFactsProps) {
  const speedMbps = counters?.speedMbps
  const level = state === 'up' ? 'good' : adminState === 'down' ? 'unused' : 'bad'
  const text = level === 'unused' ? 'admin down' : String(state)
  return (
    <>
      <StatusBadge level={isCurrent ? level : 'unknown'}>
        {isCurrent ? text : `last seen ${text}`}
      </StatusBadge>
      <span class="muted">
        {typeof speedMbps === 'number' && `${formatTick(UNITS.bits, speedMbps * 1e6)}, `}MTU {String(mtu)}
      </span>
    </>
  )
}

interface PortChartsProps {
  readonly scope: ChartScope
  readonly port: Port
  /** The port's latest counter increases. */
  readonly counters: ApiRow | undefined
  readonly isSampleCurrent: boolean
}

function PortCharts({ scope, port: { name, traffic }, counters, isSampleCurrent }: PortChartsProps) {
  const { hostname, range, hasDatabase } = scope
  const rates = useSeriesQuery(
    hasDatabase ? 'interface-rates' : undefined,
    { hostname, interface: name },
    range,
  )
  const [trafficData, errorData] = useMemo(() => {
    const { data } = rates
    // The parameter is a pattern, which may match other ports too.
    const rows = getRows(rates, 'interface-rates').filter((row) => row.interface === name)
    return [TRAFFIC_FIELDS, ERROR_FIELDS].map(
      (fields) =>
        data &&
        buildChartData(
          data,
          Object.entries(fields).map(([label, field]) => ({ label, rows, field })),
        ),
    )
  }, [rates.data])
  const isCurrent = scope.isCurrent && isSampleCurrent && counters?.current !== false
  const toSample = (text: string) =>
    traffic &&
    counters && (
      <SampleValue row={counters} isCurrent={isCurrent}>
        {text}
      </SampleValue>
    )
  const sum = (...fields: string[]) =>
    fields.reduce((total, field) => total + Number(counters?.[field] ?? 0), 0)
  const errors = pluralize(sum('rxErrors', 'txErrors', 'rx_errs', 'tx_errs'), 'error')
  const drops = pluralize(sum('rxDrop', 'txDrop', 'rx_drop', 'tx_drop'), 'drop')
  const seconds = Math.round(sum('seconds', 'lastSample') - sum('firstSample'))
  const percent =
    typeof counters?.rxUtil === 'number'
      ? ` (${UNITS.percent.format(Math.max(counters.rxUtil, Number(counters.txUtil)))})`
      : ''
  const isOff =
    !counters &&
    (!hasDatabase ||
      (rates.data?.notes?.some(({ code }) => code === 'statistics-off') &&
        getRows(rates, 'interface-rates').length === 0))
  const card = { poll: hasDatabase ? rates : undefined, isCurrent }
  return (
    <>
      {!isOff && (
        <>
          <QueryProblems polls={[rates]} />
          <div class="node-charts">
            <ChartCard
              title="Traffic"
              sample={toSample(
                `in ${UNITS.bits.format(traffic?.received ?? 0)}, out ${UNITS.bits.format(traffic?.sent ?? 0)}${percent}`,
              )}
              unit={UNITS.bits}
              data={trafficData}
              {...card}
            />
            <ChartCard
              title="Errors and drops"
              sample={toSample(`${errors}, ${drops} in ${seconds} s`)}
              unit={UNITS.events}
              data={errorData}
              {...card}
            />
          </div>
        </>
      )}
      <OpticsCharts scope={scope} port={name} />
    </>
  )
}
