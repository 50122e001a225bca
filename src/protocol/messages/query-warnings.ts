import { z } from 'zod'
import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize, stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { toPrintable, truncatePrintable } from '../../base/text/format/table.ts'
import {
  booleanFactSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../values/schemas.ts'
import { SITE_FAILURE_KINDS, SITE_FAILURES } from '../values/site-failures.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage } from './catalog.ts'
import { quotaReasons } from './quota-reasons.ts'

const formatSeconds = (seconds: number) => formatAge(Math.round(seconds * 1000))

/** A formatted UTC timestamp. */
const timestamp = z.string().max(40)

/** Each server has its own history, so results from it name the server. */
const source = ({ server }: { readonly server: string }) => `(source: ${server})`

/** The first few hosts and the number omitted, so that warnings do not push the table off the screen. */
const hostSample = <S extends z.ZodRawShape>(fields: S) => ({
  hosts: z.array(z.object({ hostname: safeNameSchema, ...fields })).readonly(),
  more: numberFactSchema,
})
interface HostSample<T> {
  readonly hosts: readonly (T & { readonly hostname: string })[]
  readonly more: number
}
function formatHosts<T>({ hosts, more }: HostSample<T>, describe: (host: T) => string): string {
  const entries = hosts.map((host) => `${toPrintable(host.hostname)} (${describe(host)})`)
  return [...entries, ...(more > 0 ? [`and ${more} more`] : [])].join(', ')
}
const formatHostnames = ({ hosts, more }: HostSample<unknown>): string =>
  [...hosts.map(({ hostname }) => toPrintable(hostname)), ...(more > 0 ? [`and ${more} more`] : [])].join(
    ', ',
  )
const silenceFacts = { silentSeconds: optionalField(numberFactSchema) }
const formatSilence = ({ silentSeconds }: { readonly silentSeconds?: number | undefined }) =>
  silentSeconds === undefined ? 'never reported' : formatSeconds(silentSeconds)

/**
 * Warnings that qualify a query result: stale data, gaps in the history, unhealthy agents and unknown names.
 * Scripts grep for the uppercase prefix, so it must not change.
 */
export const queryWarnings = defineCatalog({
  // Replication.
  'no-writes': defineMessage(
    { seconds: optionalField(numberFactSchema) },
    (f) =>
      `NO WRITES: this server is the master but has accepted no writes ${f.seconds === undefined ? 'yet' : `for ${formatSeconds(f.seconds)}`}. Newer changes are spooled on the agents and not shown. For details: netq config ts check`,
  ),
  'no-copy': fixedMessage(
    'STALE: this server has never synced with the master, so results may be empty even if data exists.',
  ),
  stale: defineMessage({ seconds: numberFactSchema, ofPast: optionalField(booleanFactSchema) }, (f) =>
    f.ofPast
      ? `STALE: history on this server ends ${formatSeconds(f.seconds)} before the requested time. Its netq-history is stopped or lagging, or replication from the master has stalled.`
      : `STALE: this data is ${formatSeconds(f.seconds)} old. Replication from the master has stalled, or this server's clock is ahead.`,
  ),
  drill: fixedMessage(
    'DRILL: this server holds a restore drill. It sends no notifications, and polls and probes nothing. To end it: netq config ts del drill',
  ),
  'clock-behind': defineMessage(
    { seconds: numberFactSchema },
    (f) =>
      `CLOCK: this server's clock is ${formatSeconds(f.seconds)} behind the master's, so the ages shown are understated by that amount.`,
  ),

  // Sites.
  'site-unknown': defineMessage(
    { site: safeNameSchema, failure: z.enum(SITE_FAILURE_KINDS), problem: safeTextSchema },
    (f) => `UNKNOWN: site ${f.site} ${SITE_FAILURES[f.failure]} (${stripPeriod(f.problem)}).`,
  ),

  // History.
  'as-of': defineMessage(
    { time: timestamp, server: safeTextSchema },
    (f) => `PAST: state as of ${f.time} ${source(f)}.`,
  ),
  'past-unknown': defineMessage(
    { from: timestamp, until: timestamp, why: safeTextSchema },
    (f) =>
      `PAST: this server has no history from ${f.from} to ${f.until} (${f.why}). Showing the last state before the gap.`,
  ),
  changes: defineMessage(
    { from: timestamp, until: timestamp, server: safeTextSchema },
    (f) => `PAST: changes from ${f.from} to ${f.until} ${source(f)}.`,
  ),
  differences: defineMessage(
    { from: timestamp, until: timestamp, server: safeTextSchema },
    (f) => `PAST: differences between ${f.from} and ${f.until} ${source(f)}.`,
  ),
  'table-is-host': defineMessage(
    { name: safeTextSchema },
    (f) =>
      `LEFT OUT: ${f.name} is both a table and a host, and only the table was compared. To compare the host, put it first: netq ${f.name} diff ...`,
  ),
  /** Wraps a warning that applies to the earlier of two compared times. */
  'of-earlier': defineMessage(
    { time: timestamp, note: safeTextSchema },
    (f) => `${f.note} This applies to the earlier time, ${f.time}.`,
  ),
  'changes-lately': defineMessage(
    { server: safeTextSchema },
    (f) =>
      `PAST: changes in the last hour ${source(f)}. For another time range, add for example: between 3h and 2h`,
  ),
  'past-kept': defineMessage(
    {
      time: timestamp,
      days: numberFactSchema,
      size: safeTextSchema,
      growth: safeTextSchema,
      most: safeTextSchema,
    },
    (f) =>
      `PAST: history on this server starts at ${f.time} and is retained for ${pluralize(f.days, 'day')}. It uses ${f.size} of at most ${f.most}${f.growth && ` and grows by ${f.growth} per day`}.`,
  ),
  'past-begins': defineMessage(
    { time: timestamp },
    (f) => `PAST: history on this server starts at ${f.time}; earlier changes are unknown.`,
  ),
  'changes-unknown': defineMessage(
    { from: timestamp, until: timestamp, why: safeTextSchema },
    (f) =>
      `PAST: this server has no history from ${f.from} to ${f.until} (${f.why}). Changes during the gap are timestamped at the end of the gap.`,
  ),
  'changes-lost': defineMessage(
    hostSample({
      table: optionalField(safeNameSchema),
      from: timestamp,
      until: optionalField(timestamp),
      why: safeTextSchema,
    }),
    (f) =>
      `LOST: changes are missing, and the state of that time is unknown, for ${formatHosts(f, ({ table, from, until, why }) => `${table === undefined ? '' : `table ${toPrintable(table)} `}from ${from} to ${until ?? 'now'}: ${why}`)}.`,
  ),
  'replay-stopped': defineMessage(
    { time: timestamp },
    (f) =>
      `INCOMPLETE: too many changes to trace; stopped at ${f.time}. For the rest, start the range there.`,
  ),
  'edits-unsearched': defineMessage(
    { count: numberFactSchema },
    (f) =>
      `INCOMPLETE: no configuration edit was looked up for ${f.count} of the intervals. Narrow the range.`,
  ),
  /** A table or host whose history was pruned earlier than the rest. */
  forgotten: defineMessage({ why: safeTextSchema }, (f) => `FORGOTTEN: ${toPrintable(f.why)}.`),
  'more-forgotten': defineMessage(
    { more: numberFactSchema },
    (f) => `FORGOTTEN: history was pruned for ${f.more} more. For details: netq show storage`,
  ),
  'audit-by-server': fixedMessage(
    "A hostname selects the audit entries of a telemetry server, by that server's address. Omit it to see the entries about a node.",
  ),
  'audit-lately': fixedMessage('Showing the last day. For earlier entries, add: between 30d and now'),
  'audit-cut': defineMessage(
    { time: timestamp },
    (f) => `Too many entries: showing only those since ${f.time}. Select a user or a shorter time range.`,
  ),
  'audit-expired': defineMessage(
    { time: timestamp },
    (f) =>
      `Audit entries from before ${f.time} were deleted because of the limits history-days and audit-days.`,
  ),
  'audit-full': defineMessage(
    { category: safeNameSchema, time: timestamp },
    (f) =>
      `The audit log reached its limit of ${f.category} entries, so those from before ${f.time} were deleted.`,
  ),
  /** `servers` is empty if the state of the cluster is unknown. */
  'audit-incomplete': defineMessage(
    { servers: textListSchema },
    (f) =>
      `Entries from ${f.servers.join(', ') || 'some servers'} may be missing: not replicated yet, or the server is unreachable. To check the servers: netq config ts show server`,
  ),
  'changes-cut': defineMessage(
    { time: timestamp },
    (f) =>
      `INCOMPLETE: too many changes; showing only those since ${f.time}. For earlier changes, query a time range that ends at that time.`,
  ),

  'failed-before': defineMessage(
    { time: timestamp, why: safeTextSchema },
    (f) =>
      `PAST: failures with a duration marked "over" already existed at ${f.time}; their start is unknown (${f.why}).`,
  ),

  // Telemetry servers.
  'probes-off': fixedMessage(
    'Probes are off, so no real packets verify reachability. To turn them on, run: netq set probes on',
  ),
  'servers-unknown': defineMessage(
    { why: safeTextSchema },
    (f) => `UNREADABLE: cannot get the status of the telemetry servers: ${f.why}`,
  ),

  // Checks.
  unverified: defineMessage(
    { check: safeTextSchema, items: numberFactSchema },
    (f) =>
      `UNVERIFIED: check ${f.check} could not verify ${pluralize(f.items, f.check === 'coverage' ? 'table' : 'port')}, which its verdict does not cover. For the reasons, see "Not checked" in: netq check ${toCheckKeyword(f.check)}`,
  ),
  'cut-short': defineMessage(
    { check: safeTextSchema, items: numberFactSchema, why: safeTextSchema },
    (f) =>
      `INCOMPLETE: a limit or deadline cut check ${f.check} short, so it may miss failures: ${f.why}. For the ${pluralize(f.items, 'item')} affected, see "Not checked" in: netq check ${toCheckKeyword(f.check)}`,
  ),
  'capacity-unknown': defineMessage(
    { ports: safeTextSchema },
    (f) =>
      `UNVERIFIED: capacity was not evaluated where the rate or speed of a port is unknown: ${f.ports}. To see what is known: netq show interface-utilization`,
  ),
  'no-links': defineMessage(
    { checks: textListSchema },
    (f) =>
      `UNVERIFIED: no selected node has an LLDP neighbor with an agent, so the two ends of links were not compared, and these checks are not counted: ${f.checks.join(', ')}. To compare them, run lldpd on the nodes.`,
  ),
  'baseline-empty': defineMessage(
    {},
    () =>
      'LEARNING: the baseline is empty, so a lost route is not noticed yet. Paths and routes join it after they have worked for two minutes.',
  ),
  'baseline-full': defineMessage(
    {},
    () =>
      'INCOMPLETE: the baseline is full, so the loss of a newer path or route is not noticed. To see what it holds, run: netq show baseline',
  ),
  'prefixes-counted': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: the baseline has only the number of the outside prefixes on ${f.nodes}, so their loss is noticed once more than half are gone. To require one of them, declare it as intent.`,
  ),
  'gaps-crossed': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: some paths cross a router without an agent, next to ${f.nodes}, and are checked only on both sides of it. To list their endpoints, run: netq show endpoints`,
  ),
  'hosts-bounded': defineMessage(
    { hosts: numberFactSchema },
    (f) =>
      `NOTE: ${f.hosts} hosts without an agent are watched, which is the limit. The loss of another is noticed only with that of its subnet. To require one, declare it as intent.`,
  ),
  'prefixes-bounded': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: the outside prefixes on ${f.nodes} are too many to be endpoints, so the longest have only their routes checked. To check the filters for one, declare it as intent.`,
  ),
  'rule-feed': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: the rules that drop addresses on ${f.nodes} count as a block list because of their number. A new one for a part of an outside prefix is no loss.`,
  ),
  'discard-feed': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: the discard routes on ${f.nodes} count as a feed because of their number. A new one is a loss only if it is static and within a monitored subnet.`,
  ),
  losses: defineMessage(
    { losses: numberFactSchema },
    (f) =>
      `LOST: ${pluralize(f.losses, 'failure')} with a Loss ID used to work. If that is intended, run: netq accept loss <id>`,
  ),
  'checks-excluded': defineMessage(
    { checks: textListSchema },
    (f) => `LEFT OUT: these checks were excluded and did not run: ${f.checks.join(', ')}.`,
  ),

  // Suppressions.
  accepted: defineMessage(
    { check: safeTextSchema, failures: numberFactSchema },
    (f) =>
      `ACCEPTED: check ${toPrintable(toCheckKeyword(f.check))} ignores ${pluralize(f.failures, 'failure')} that an operator accepted.`,
  ),
  suppressed: defineMessage(
    { name: safeTextSchema, failures: numberFactSchema },
    (f) => `SUPPRESSED: ${pluralize(f.failures, 'failure')} ignored by suppression ${toPrintable(f.name)}.`,
  ),
  'suppression-over': defineMessage(
    { name: safeTextSchema, failures: numberFactSchema },
    (f) =>
      `SUPPRESSED: suppression ${toPrintable(f.name)} does not cover ${pluralize(f.failures, 'failure')} that began or got worse after it was added.`,
  ),

  // Agents.
  rotten: defineMessage(
    hostSample(silenceFacts),
    (f) => `ROTTEN: no heartbeat from ${formatHosts(f, formatSilence)}; the data shown is stale.`,
  ),
  'agents-outdated': defineMessage(
    hostSample({}),
    (f) =>
      `TOO OLD: the servers refuse the agent on ${formatHostnames(f)}. Upgrade netq there; the agent then delivers its spool.`,
  ),
  /** `writableSeconds` is the time since the cluster resumed accepting writes. */
  waiting: defineMessage(
    { ...hostSample(silenceFacts), writableSeconds: numberFactSchema },
    (f) =>
      `WAITING: no heartbeat from ${formatHosts(f, formatSilence)}, but the cluster has only been accepting writes again for ${formatSeconds(f.writableSeconds)}; the data shown is stale.`,
  ),
  /** `behindSeconds` is negative for a clock that is ahead. */
  'clocks-wrong': defineMessage(
    hostSample({ behindSeconds: numberFactSchema }),
    (f) =>
      `CLOCK: clock skew on ${formatHosts(f, ({ behindSeconds }) => `${formatSeconds(Math.abs(behindSeconds))} ${behindSeconds > 0 ? 'behind' : 'ahead'}`)}. The times shown are adjusted for the skew. Check NTP on the affected hosts.`,
  ),
  /** `read` is true if the table has been collected at least once since the agent started. */
  unreadable: defineMessage(
    {
      table: safeNameSchema,
      why: safeTextSchema,
      ...hostSample({ seconds: numberFactSchema, read: booleanFactSchema }),
    },
    (f) => {
      const formatDuration = (host: { readonly seconds: number; readonly read: boolean }) =>
        host.read
          ? `for ${formatSeconds(host.seconds)}`
          : `since the agent started ${formatSeconds(host.seconds)} ago`
      // Even if this agent never collected the table, rows from its previous run may remain.
      const rows = f.hosts.some(({ read }) => read)
        ? 'Rows marked ? are stale, and newer rows are missing.'
        : 'Rows are missing, and any rows marked ? are stale.'
      return `UNREADABLE: cannot collect ${toPrintable(f.table)} on ${formatHosts(f, formatDuration)}: ${stripPeriod(f.why)}. ${rows}`
    },
  ),
  'more-unreadable': defineMessage(
    { tables: numberFactSchema },
    (f) =>
      `UNREADABLE: ${pluralize(f.tables, 'more table')} could not be collected; add json to list them all.`,
  ),
  'no-rows': defineMessage(hostSample({ rows: numberFactSchema }), (f) => {
    const entries = f.hosts.map(
      (host) => `${pluralize(host.rows, 'invalid row')} from ${toPrintable(host.hostname)}`,
    )
    const more = f.more > 0 ? [`and others from ${pluralize(f.more, 'more host')}`] : []
    return `UNREADABLE: skipped ${[...entries, ...more].join(', ')}.`
  }),
  'no-room': defineMessage(hostSample({}), (f) => {
    const names = f.hosts.map(({ hostname }) => toPrintable(hostname))
    const hosts = [...names, ...(f.more > 0 ? [pluralize(f.more, 'more host')] : [])].join(', ')
    return `INCOMPLETE: the result is too large; rows were omitted for ${hosts}. Query one host at a time.`
  }),
  unseen: defineMessage(
    { ...hostSample({}), why: safeTextSchema },
    (f) => `UNREADABLE: data is missing from ${formatHostnames(f)}: ${f.why}.`,
  ),
  'left-out': defineMessage(
    hostSample({ table: safeNameSchema, rows: numberFactSchema }),
    (f) =>
      `INCOMPLETE: rows not collected on ${formatHosts(f, ({ table, rows }) => `${rows} in ${toPrintable(table)}`)}. The limit is \`rows_per_table\` in the node's netq.yml. The agent's log names any malformed or oversized rows.`,
  ),
  /** `tables` are titles. */
  'not-provided': defineMessage(
    hostSample({ tables: textListSchema }),
    (f) => `NOT PROVIDED: no data from ${formatHosts(f, ({ tables }) => tables.join(', '))}.`,
  ),
  'device-left-out': defineMessage(
    hostSample({ table: safeNameSchema, rows: numberFactSchema }),
    (f) =>
      `INCOMPLETE: malformed entries were skipped on ${formatHosts(f, ({ table, rows }) => `${rows} in ${toPrintable(table)}`)}.`,
  ),
  'device-stale': defineMessage(
    hostSample({ why: safeTextSchema }),
    (f) => `NOT POLLED: ${formatHosts(f, ({ why }) => why)}; the data shown is stale.`,
  ),
  'config-ignored': defineMessage(
    hostSample({}),
    (f) =>
      `IGNORED: a YAML tag in the configuration has no effect on ${formatHostnames(f)}. For the file and the fix, run on the node: netq config show agent. This warning ends when the agent restarts without it.`,
  ),
  /** A second agent claims the hostname of an enrolled host. */
  'name-asked-for': defineMessage(
    {
      hostname: safeNameSchema,
      seconds: numberFactSchema,
      address: optionalField(safeTextSchema),
      fingerprint: safeTextSchema,
    },
    (f) => {
      const from = f.address === undefined ? '' : `self-reported address ${f.address}, `
      return (
        `ASKING: another agent (${from}fingerprint ${f.fingerprint}) has been claiming the hostname ${toPrintable(f.hostname)} for ${formatSeconds(f.seconds)}; ` +
        `its data is rejected. If that node was reinstalled: netq accept agent ${toPrintable(f.hostname)}`
      )
    },
  ),
  'more-names-asked-for': defineMessage(
    { agents: numberFactSchema },
    (f) => `ASKING: and ${f.agents} more. To list them: netq show enrollment`,
  ),
  'new-hosts-wait': defineMessage(
    { hosts: numberFactSchema },
    (f) =>
      `ASKING: ${pluralize(f.hosts, 'new host is', 'new hosts are')} waiting for approval. For details: netq show enrollment`,
  ),
  limited: defineMessage(
    { hostname: safeNameSchema, seconds: numberFactSchema, why: quotaReasons.schema },
    (f) =>
      `LIMITED: updates from ${toPrintable(f.hostname)} have been rejected for ${formatSeconds(f.seconds)}: ${quotaReasons.format(f.why)}. The agent is spooling them. To see the limits: netq show limits`,
  ),
  'given-up': defineMessage(
    { hostname: safeNameSchema, table: safeNameSchema, seconds: numberFactSchema, why: quotaReasons.schema },
    (f) =>
      `LIMITED: ${toPrintable(f.hostname)} gave up table ${toPrintable(f.table)} ${formatSeconds(f.seconds)} ago: ${quotaReasons.format(f.why)}. The table is unknown until it fits again. To see the limits: netq show limits`,
  ),
  'more-limited': defineMessage(
    { hosts: numberFactSchema },
    (f) => `LIMITED: and ${pluralize(f.hosts, 'more host')}`,
  ),
  'hellos-late': defineMessage(
    { hellos: numberFactSchema, seconds: numberFactSchema },
    (f) =>
      `LIMITED: ${pluralize(f.hellos, 'connection attempt')} by new hosts ${f.hellos === 1 ? 'was' : 'were'} deferred, most recently ${formatSeconds(f.seconds)} ago. Check the hosts and new-hosts limits: netq show limits`,
  ),

  // Query arguments.
  'not-asked': defineMessage(
    { hosts: numberFactSchema, of: numberFactSchema },
    (f) =>
      `LEFT OUT: ${f.hosts} of ${f.of} hosts did not match the host filter and ${f.hosts === 1 ? 'was' : 'were'} not checked.`,
  ),
  'unknown-host': defineMessage(
    { hostname: safeTextSchema },
    (f) => `UNKNOWN: no agent named ${truncatePrintable(f.hostname)} has ever reported to these servers.`,
  ),
  /** A server that was replaced, or emptied when HA was turned off, is healthy but has no data. */
  'no-agents': fixedMessage(
    'NO AGENTS: no agent has reported to this server, so it has no network data. To check its cluster membership: netq config ts show server',
  ),
  'unknown-state': defineMessage(
    { state: safeTextSchema, states: textListSchema },
    (f) =>
      `UNKNOWN: ${truncatePrintable(f.state)} is not a valid state. Valid states: ${f.states.join(', ')}.`,
  ),
  /** `instead` lists the first few existing values. */
  'unknown-value': defineMessage(
    { what: safeTextSchema, value: safeTextSchema, instead: textListSchema, more: numberFactSchema },
    (f) => {
      const more = f.more > 0 ? ` and ${f.more} more` : ''
      const alternatives =
        f.instead.length === 0
          ? ''
          : `; known values: ${f.instead.map((value) => truncatePrintable(value)).join(', ')}${more}`
      const noun = f.what === 'kind of interfaces' ? 'interface kind' : f.what
      return `UNKNOWN: ${noun} ${truncatePrintable(f.value)} was not found on the selected hosts${alternatives}.`
    },
  ),

  'no-validation': defineMessage(
    { name: safeTextSchema, instead: textListSchema },
    (f) =>
      `UNKNOWN: there is no validation named ${truncatePrintable(f.name)}. Available validations: ${f.instead.join(', ')}.`,
  ),
  'unknown-tca': defineMessage(
    { name: safeTextSchema },
    (f) =>
      `UNKNOWN: there is no threshold rule named ${truncatePrintable(f.name)}. To list the rules: netq show threshold`,
  ),
  'disks-unwritable': defineMessage(
    { count: numberFactSchema, items: textListSchema },
    (f) =>
      `WARNING: writes can fail despite free space on ${f.items.join(', ')}${f.count > f.items.length ? ' and others' : ''}.`,
  ),
  'disks-unwatched': defineMessage(
    { count: numberFactSchema, items: textListSchema },
    (f) =>
      `NO DATA: these filesystems are not measured and raise no alerts: ${f.items.join(', ')}${f.count > f.items.length ? ' and others' : ''}.`,
  ),
  'tca-without-data': defineMessage(
    { name: safeTextSchema, reason: safeTextSchema },
    (f) => `NO DATA: ${f.name} cannot fire: ${f.reason}.`,
  ),
  'tca-partial-data': defineMessage(
    {
      name: safeTextSchema,
      count: numberFactSchema,
      hosts: textListSchema,
      data: safeTextSchema,
      hint: safeTextSchema,
    },
    (f) =>
      `NO DATA: ${f.name} does not cover ${pluralize(f.count, 'host')} without current ${f.data}: ${f.hosts.join(', ')}${f.count > f.hosts.length ? ' and others' : ''}. ${f.hint}`,
  ),
  'tca-channel-deleted': defineMessage(
    { name: safeTextSchema, channels: textListSchema },
    (f) =>
      `NO CHANNEL: ${f.name} cannot notify ${f.channels.join(', ')}, which no longer exists. To remove it: netq set threshold ${f.name} channel drop ${f.channels.join(',')}`,
  ),

  'no-flows': fixedMessage(
    'No flow is declared or learned. Run: netq set flow-learning on, or netq add intent <file>',
  ),
  'flows-cut': defineMessage(
    { count: numberFactSchema },
    (f) =>
      `NOTE: only ${f.count} flows are listed, the worst first. To see others, add a name or a hostname.`,
  ),
  'services-unwatched': defineMessage(
    { count: numberFactSchema },
    (f) =>
      `NOTE: the limit on service paths leaves out ${pluralize(f.count, 'routed service address', 'routed service addresses')}. To watch one, declare it as intent.`,
  ),
  'loss-suspected': defineMessage(
    { places: safeTextSchema },
    (f) =>
      `NOTE: one sign suggests packet loss, and no second one confirms it: ${f.places}. Run: netq show packet-loss`,
  ),
  'sockets-truncated': defineMessage(
    { nodes: safeTextSchema },
    (f) =>
      `NOTE: the socket summary of ${f.nodes} is full, so its newer flows are not learned. Declare those that matter as intent.`,
  ),
  'intent-omitted': defineMessage(
    { targets: safeTextSchema },
    (f) =>
      `INCOMPLETE: pairs that fail or cannot be verified now are left out, for these targets: ${f.targets}`,
  ),
  'intent-too-large': fixedMessage(
    'TOO LARGE: these rules exceed the limits of an intent file. Remove some, or replace long lists with labels or prefixes.',
  ),
  'no-blueprint': fixedMessage(
    'NO BLUEPRINT: the expected topology is not defined. To define it: netq add blueprint <file>',
  ),
  'no-own-checks': fixedMessage(
    'NO CHECKS: no custom checks are defined. Add them as files in /etc/netq/checks.d on any server.',
  ),

  // Alerts.
  'alerts-not-evaluated': defineMessage(
    { seconds: optionalField(numberFactSchema) },
    (f) =>
      `NOT EVALUATED: ${f.seconds === undefined ? 'alerts have never been evaluated' : `alerts were last evaluated ${formatSeconds(f.seconds)} ago`}, so new faults are missing and listed ones may have ended. The notifier on the master evaluates them. To check it: netq show channels`,
  ),
  'alerts-incomplete': defineMessage(
    { problem: safeTextSchema },
    (f) => `INCOMPLETE: some alerts may be missing or outdated: ${f.problem}`,
  ),
  'alerts-unverified': fixedMessage(
    'The history does not record whether alerts were being evaluated. To verify the network at that time: netq check all around <time>',
  ),
  'unknown-alert': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `Unknown alert ${f.id}. A resolved alert moves to the history after a while: netq show alerts ${f.id} between now and 7d`,
  ),

  // Outages.
  'outages-unknown': defineMessage(
    { count: numberFactSchema },
    (f) =>
      `INCOMPLETE: this time range has ${pluralize(f.count, 'unknown period')}, in which outages may have gone unrecorded.`,
  ),
  'outages-cut': defineMessage(
    { count: numberFactSchema },
    (f) =>
      `TRUNCATED: only the newest ${f.count} outages and unknown periods are listed. Choose a shorter time range.`,
  ),
  'unknown-outage': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `Unknown outage ${f.id}. To list those in this server's history: netq show outages between 30d and now`,
  ),

  // SQL.
  'read-as-netql': defineMessage(
    { sql: safeTextSchema },
    (f) => `NETQL: the query was translated to the SQL \`${f.sql}\`.`,
  ),
  'query-cut': defineMessage(
    { rows: numberFactSchema },
    (f) => `INCOMPLETE: the result was truncated to ${pluralize(f.rows, 'row')}. Narrow the query.`,
  ),

  // Topology.
  'topology-pending': defineMessage(
    { parts: safeTextSchema },
    (f) => `INCOMPLETE: the server is still reading these inputs: ${f.parts}. Try again in a few seconds.`,
  ),
  'topology-unavailable': defineMessage(
    { part: safeTextSchema, problem: safeTextSchema },
    (f) =>
      `INCOMPLETE: ${f.part === 'history' ? 'links that LLDP has lost are' : f.part === 'blueprint' ? 'blueprint mismatches are' : 'traffic is'} not shown: ${f.problem}`,
  ),
  'topology-conditions-omitted': defineMessage(
    { conditions: numberFactSchema },
    (f) =>
      `INCOMPLETE: the alerts omit ${f.conditions} of their conditions, so a link or node that looks healthy may fail a check. To list all failures: netq check all`,
  ),
  'topology-neighbors-omitted': defineMessage(
    hostSample({}),
    (f) => `INCOMPLETE: too many LLDP neighbors on ${formatHostnames(f)}; some are not shown.`,
  ),

  // Samples.
  'samples-stale': defineMessage(
    hostSample({ seconds: numberFactSchema }),
    (f) =>
      `STALE: no current sample from ${formatHosts(f, ({ seconds }) => `${formatSeconds(seconds)} old`)}. Rows marked ? show the last known values.`,
  ),
  'samples-off': defineMessage(
    hostSample({}),
    (f) =>
      `OFF: interface statistics are not collected on ${formatHostnames(f)}. To enable them, run netq config add stats on the node, then: netq config restart agent`,
  ),
  'samples-missing': defineMessage(
    hostSample({}),
    (f) =>
      `INCOMPLETE: no sample from ${formatHostnames(f)}. An agent sends its first sample within a minute of starting. If none arrives, look in its log for a source that it cannot read.`,
  ),
  'samples-not-provided': defineMessage(
    hostSample({}),
    (f) => `NOT PROVIDED: polling has returned no such sample from ${formatHostnames(f)}.`,
  ),
  'no-optics': fixedMessage(
    'No module on the selected hosts reports this measurement. Passive cables have no diagnostics, and the agent needs ethtool.',
  ),

  // Interface statistics.
  'samples-late': defineMessage(
    { seconds: numberFactSchema },
    (f) =>
      `BEHIND: netq-stats-pushd has not yet written the last ${formatSeconds(f.seconds)} of samples to this server's InfluxDB.`,
  ),
  'no-recorded-samples': fixedMessage('No matching sample was recorded in this time range.'),
  'statistics-off': defineMessage(
    { hostname: optionalField(safeTextSchema) },
    (f) =>
      `OFF: ${f.hostname === undefined ? 'no agent is collecting' : `${truncatePrintable(f.hostname)} is not collecting`} interface statistics. To enable them, run netq config add stats on the node, then: netq config restart agent`,
  ),
})

export type QueryWarning = CatalogValue<typeof queryWarnings>

/** True if the operator named something that does not exist, which makes the command exit with 1. */
export const isNotFoundWarning = ({ code }: QueryWarning) => NOT_FOUND_CODES.includes(code)
const NOT_FOUND_CODES: readonly QueryWarning['code'][] = [
  'unknown-host',
  'unknown-state',
  'unknown-value',
  'no-validation',
  'unknown-alert',
  'unknown-outage',
  'unknown-tca',
]

/** Formats one warning per line. */
export const formatWarnings = (warnings: readonly QueryWarning[]) =>
  warnings.map((warning) => queryWarnings.format(warning)).join('\n')

/** Returns the `notes` key of a JSON result, which is omitted if there are no warnings. */
export const warningsToJson = (warnings: readonly QueryWarning[]) =>
  warnings.length > 0 ? { notes: warnings.map(queryWarnings.toMessage) } : {}
