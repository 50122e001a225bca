import type { MetricFamily } from '../../src/base/text/format/prometheus.ts'
import { collectMetrics } from '../../src/cluster/health/metrics.ts'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { listNetworkMetrics } from '../../src/query/metrics/catalog.ts'
import { COLLECTORS, type Collector } from '../../src/query/metrics/metric-set.ts'
import {
  COMPLETE_SNAPSHOTS,
  HISTORY_STATS,
  QUERY_LATENCIES,
  STORE_STATS,
} from '../../test/support/server/health/complete-sample.ts'
import {
  assignToSections,
  code,
  codeBlock,
  codeList,
  escapeText,
  page,
  prose,
  requireDescriptions,
  table,
} from './markdown.ts'

const SECTIONS = [
  {
    title: 'Server health',
    pattern: /^netq_(build|health|server|redis|control|certificate)_/,
    intro: 'Each server reports its own health, and the role and status of every server as it sees them.',
  },
  {
    title: 'Replication and failover',
    pattern: /^netq_(replica|quorum|sentinel|epoch|mark|last_write)/,
    intro: `The master writes a heartbeat into the store every second. Its age on a replica bounds the
      replication lag. See [high availability](../concepts/high-availability.md).`,
  },
  {
    title: 'Agents',
    pattern: /^netq_(agents|hellos|batches)/,
    intro: 'Every server reports on all agents, so aggregate these metrics with `max`, not `sum`.',
  },
  {
    title: 'Notifications',
    pattern: /^netq_channels_/,
    intro: `Every server reports on all channels. See
      [notifications](../guides/notifications.md#if-the-master-cannot-deliver).`,
  },
  {
    title: 'Store',
    pattern: /^netq_(store|log|memory)_/,
    intro: 'The store is the Redis that holds the current state. See [limits](../operations/limits.md).',
  },
  {
    title: 'History',
    pattern: /^netq_past_/,
    intro: 'Each server records its own history. See [retention](../operations/retention.md).',
  },
  {
    title: 'Queries',
    pattern: /^netq_query_/,
    intro: `Each server times the queries that it answers, from the CLI, nodes, the console and the REST API. A
      query appears after its first use.`,
  },
  {
    title: 'Connections',
    pattern: /^netq_(connections|policing|addresses)/,
    intro: 'These metrics cover the clients of the local Redis and Sentinel, and rate limiting.',
  },
]

/** The meaning of each label. If it is a function, the sample has all values of the label. */
const LABELS: Readonly<Record<string, string | ((values: string) => string)>> = {
  check: (values) => `The health endpoint: ${values}.`,
  class:
    'The queue of a query: `now` (current state), `past` (history), `compared` (checks and traces), `queried` (SQL and the audit log) or `topology`.',
  le: 'The upper bound of a histogram bucket, in seconds.',
  limit: 'The [limit](error-codes.md#limits) that the agents have reached.',
  program: '`redis` or `sentinel`. Only Redis reports the memory of its connections.',
  query: 'The name of a query, as in its REST path, or `unknown`.',
  replica: 'The address of a replica.',
  role: (values) => `The role of the server: ${values}.`,
  server: 'The address of a telemetry server.',
  status: (values) => `The heartbeat status: ${values}.`,
  table: 'The name of a table, or `other` for one that this server does not know.',
  version: 'The version of netq.',
  what: (values) => `The kind of data: ${values}.`,
}

export function renderMetricsPage(): string {
  const metrics = listMetrics()
  const labels = metrics.flatMap(({ samples }) => samples.flatMap((sample) => Object.entries(sample.labels)))
  requireDescriptions(
    'metric label',
    labels.map(([name]) => name),
    Object.keys(LABELS),
  )
  const listValues = (label: string) =>
    codeList([...new Set(labels.flatMap(([name, value]) => (name === label ? [value] : [])))])
  return page(
    'Metrics reference',
    prose(`Every telemetry server serves these ${metrics.length} metrics in the Prometheus text format, on port
      ${HEALTH_PORT} and without authentication. Scrape all servers: each reports its own view.
      [Monitoring](../operations/monitoring.md) explains what to alert on. The
      [metrics of the network](#network-metrics) have an endpoint of their own.`),
    codeBlock('sh', `curl http://10.0.0.5:${HEALTH_PORT}/metrics`),
    prose(`A metric whose value is unknown is omitted, not reported as 0. A metric that starts with "Whether" is
      1 for yes and 0 for no.`),
    assignToSections(SECTIONS, metrics, ({ name }) => name).flatMap(({ title, intro, items }) => [
      `## ${title}`,
      prose(intro),
      table(['Metric', 'Type', 'Labels', 'Description'], items.map(toRow)),
    ]),
    '## Labels',
    table(
      ['Label', 'Value'],
      Object.entries(LABELS).map(([name, meaning]) => [
        code(name),
        typeof meaning === 'string' ? meaning : meaning(listValues(name)),
      ]),
    ),
    renderNetworkMetrics(),
  )
}

const COLLECTOR_INTROS: Readonly<Record<Collector, string>> = {
  hosts: 'The agents, and the tables that they cannot collect.',
  interfaces: 'Interfaces of all kinds, and their LLDP neighbors.',
  protocols: 'BGP, OSPF, BFD, MLAG and EVPN. The `peer` of an OSPF neighbor is its router ID.',
  health: 'Sensors, services and clock synchronization.',
  probes: 'The results of [probes](../guides/probes.md), if they are on.',
  flows: 'The declared and learned [flows](../guides/flows.md).',
  checks: `The checks that the master runs when their tables change, and the validations. A validation
    is unknown while nothing evaluates the checks. This collector also exports the two
    \`netq_alerting\` metrics.`,
  alerts: `The open alerts. \`state\` is \`pending\`, \`firing\` or \`acknowledged\`, and \`severity\` is \`info\`,
    \`warning\`, \`error\` or \`critical\`.`,
  counters: "The kernel's interface counters, from hosts on which `netq config add stats` was run.",
  resources: 'CPU, memory and disks, and the usage of each service.',
  optics: `The readings of transceivers. Lanes count from 1, and readings of the whole module are in lane 1.
    \`threshold\` is \`high_alarm\`, \`high_warning\`, \`low_warning\` or \`low_alarm\`.`,
  details: `Off by default; select it with \`collect[]\`. The kernel's other interface counters. Framing and
    carrier errors are also part of the error totals in \`counters\`.`,
  hardware: `Off by default; select it with \`collect[]\`. The interface counters that only the driver has. A
    driver may lack any of them.`,
}

function renderNetworkMetrics(): string[] {
  const metrics = listNetworkMetrics()
  const renderTable = (wanted: Collector | undefined) =>
    table(
      ['Metric', 'Type', 'Labels', 'Description'],
      metrics
        .filter(({ collector }) => collector === wanted)
        .map(({ name, type, labels, help }) => [code(name), type, codeList(labels), escapeText(help)]),
    )
  return [
    '## Network metrics',
    prose(`Every telemetry server also serves ${metrics.length} metrics about the network, at \`/metrics\` on HTTPS
      port ${QUERY_HTTPS_PORT}, to clients with an API token. See [Prometheus](../guides/prometheus.md). The first
      table describes the freshness of the data; the others belong to one collector each.`),
    renderTable(undefined),
    ...COLLECTORS.flatMap((collector) => [
      `### Collector ${collector}`,
      prose(COLLECTOR_INTROS[collector]),
      renderTable(collector),
    ]),
  ]
}

/** Lists each metric with the samples of a master and of a replica. Only the samples reveal its labels. */
function listMetrics(): MetricFamily[] {
  const families = COMPLETE_SNAPSHOTS.flatMap((snapshot) =>
    collectMetrics(snapshot, STORE_STATS, '', HISTORY_STATS, QUERY_LATENCIES),
  )
  return [...Map.groupBy(families, ({ name }) => name)].map(([name, same]) => {
    const samples = same.flatMap((family) => family.samples)
    if (samples.length === 0) throw new Error(`Add sample data for the metric ${name} to complete-sample.ts.`)
    return { ...same[0]!, samples }
  })
}

function toRow({ name, type, help, samples }: MetricFamily): string[] {
  return [code(name), type, codeList(Object.keys(samples[0]!.labels)), escapeText(help)]
}
