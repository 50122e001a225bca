import { z } from 'zod'
import { formatAge } from '../../text/format/duration.ts'
import { pluralize } from '../../text/format/plural.ts'
import { toPrintable, truncatePrintable } from '../../text/format/table.ts'
import {
  booleanFact,
  type CatalogValue,
  defineCatalog,
  fixedText,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
  textList,
} from './catalog.ts'
import { quotaReasons } from './quota-reasons.ts'

/** A duration as it reads; facts have it in seconds. */
const formatSeconds = (seconds: number) => formatAge(Math.round(seconds * 1000))

/** A moment as it reads in a sentence; UTC, as on every screen. */
const timestamp = z.string().max(40)

/** Each server has a past of its own. */
const source = ({ server }: { readonly server: string }) => `as ${server} has it`

/** Some of many with their names, and how many more there are: notes must not push a table off the screen. */
const hostSample = <S extends z.ZodRawShape>(one: S) => ({
  hosts: z.array(z.object({ hostname: safeName, ...one })).readonly(),
  more: numberFact,
})
interface HostSample<T> {
  readonly hosts: readonly (T & { readonly hostname: string })[]
  readonly more: number
}
function formatHosts<T>({ hosts, more }: HostSample<T>, words: (one: T) => string): string {
  const each = hosts.map((one) => `${toPrintable(one.hostname)} (${words(one)})`)
  return [...each, ...(more > 0 ? [`and ${more} more`] : [])].join(', ')
}
const silent = { silentSeconds: optional(numberFact) }
const silence = ({ silentSeconds }: { readonly silentSeconds?: number | undefined }) =>
  silentSeconds === undefined ? 'never heard' : formatSeconds(silentSeconds)

/**
 * What to know before believing an answer: of the copy that it is made from, of the agents whose rows it has,
 * and of what was named and is nowhere. The word before the colon says to people which kind it is.
 */
export const queryWarnings = defineCatalog({
  // This server's copy.
  'no-writes': template(
    { seconds: optional(numberFact) },
    (f) =>
      `NO WRITES: this server is the master, and has taken no write ${f.seconds === undefined ? 'yet' : `for ${formatSeconds(f.seconds)}`}: ` +
      'what has changed since is with the agents and not shown. Why: netq config ts check',
  ),
  'no-copy': fixedText(
    "STALE: this server has never had the master's data; an empty answer does not mean that there is nothing.",
  ),
  stale: template({ seconds: numberFact, ofPast: optional(booleanFact) }, (f) =>
    f.ofPast
      ? `STALE: this is as of ${formatSeconds(f.seconds)} earlier, where the past of this server ends: its ` +
        'netq-history does not run or is behind, or nothing reaches this server from the master.'
      : `STALE: this is as of ${formatSeconds(f.seconds)} ago: nothing has reached this server from the master ` +
        "since (or this server's clock is ahead).",
  ),
  'clock-behind': template(
    { seconds: numberFact },
    (f) =>
      `CLOCK: this server's clock is ${formatSeconds(f.seconds)} behind the master's: ages are too small by that.`,
  ),

  // The past.
  'as-of': template(
    { time: timestamp, server: safeText },
    (f) => `PAST: this is how it was on ${f.time}, ${source(f)}.`,
  ),
  'past-unknown': template(
    { from: timestamp, until: timestamp, why: safeText },
    (f) =>
      `PAST: what happened between ${f.from} and ${f.until} is not known on this server, as ${f.why}; this is from before.`,
  ),
  changes: template(
    { from: timestamp, until: timestamp, server: safeText },
    (f) => `PAST: this is what changed between ${f.from} and ${f.until}, ${source(f)}.`,
  ),
  differences: template(
    { from: timestamp, until: timestamp, server: safeText },
    (f) => `PAST: this is what was different on ${f.until} from how it was on ${f.from}, ${source(f)}.`,
  ),
  /** What is to be known of the earlier of two moments. */
  'of-earlier': template({ time: timestamp, note: safeText }, (f) => `${f.note} That was on ${f.time}.`),
  'changes-lately': template(
    { server: safeText },
    (f) => `PAST: this is what changed in the last hour, ${source(f)}. Another while: between 3h and 2h`,
  ),
  'past-kept': template(
    { time: timestamp, days: numberFact, size: safeText, growth: safeText, most: safeText },
    (f) =>
      `PAST: it is kept on this server since ${f.time}, for ${f.days} days. It takes ${f.size}${f.growth && `, ${f.growth} more a day`}, and may take ${f.most}.`,
  ),
  'past-begins': template(
    { time: timestamp },
    (f) => `PAST: it is kept on this server since ${f.time}; what changed before is not known.`,
  ),
  'changes-unknown': template(
    { from: timestamp, until: timestamp, why: safeText },
    (f) =>
      `PAST: what happened between ${f.from} and ${f.until} is not known on this server, as ${f.why}; ` +
      'what was different after it is shown as changed then.',
  ),
  /** Tables and hosts of which less is kept than of the others. */
  forgotten: template({ why: safeText }, (f) => `FORGOTTEN: ${toPrintable(f.why)}.`),
  'more-forgotten': template(
    { more: numberFact },
    (f) => `FORGOTTEN: and so of ${f.more} more: netq show past`,
  ),
  'changes-cut': template(
    { time: timestamp },
    (f) =>
      `INCOMPLETE: these are too many for one answer: only what changed since ${f.time} is here. ` +
      'For what was before, ask for a while that ends then.',
  ),

  /** `why` completes `..., as ...`. */
  'failed-before': template(
    { time: timestamp, why: safeText },
    (f) =>
      `PAST: what is shown to fail for "over" a time failed on ${f.time} already; since when is not known, as ${f.why}.`,
  ),

  // The telemetry servers.
  'servers-unknown': template(
    { why: safeText },
    (f) => `UNREADABLE: how the telemetry servers are cannot be asked here: ${f.why}`,
  ),

  // What operators have said of failures.
  suppressed: template(
    { name: safeText, failures: numberFact },
    (f) => `SUPPRESSED: ${pluralize(f.failures, 'failure')} by ${toPrintable(f.name)}: not counted.`,
  ),
  'suppression-over': template(
    { name: safeText, failures: numberFact },
    (f) =>
      `SUPPRESSED: ${toPrintable(f.name)} is over for ${pluralize(f.failures, 'failure')} that changed since it was made. ` +
      `To delete it: netq config ts del suppression ${toPrintable(f.name)}`,
  ),
  'suppression-ended': template(
    { name: safeText },
    (f) =>
      `SUPPRESSED: nothing by ${toPrintable(f.name)}: what it was made for does not fail any more. ` +
      `To delete it: netq config ts del suppression ${toPrintable(f.name)}`,
  ),

  // The agents.
  rotten: template(
    hostSample(silent),
    (f) => `ROTTEN: not heard from ${formatHosts(f, silence)}; what is shown of them is from before.`,
  ),
  /** `writableSeconds`: for how long the servers have been able to take data again. */
  waiting: template(
    { ...hostSample(silent), writableSeconds: numberFact },
    (f) =>
      `WAITING: not heard from ${formatHosts(f, silence)}, but the servers can take data again only for ` +
      `${formatSeconds(f.writableSeconds)}; what is shown of them is from before.`,
  ),
  /** `behindSeconds`: below zero for a clock that is ahead. */
  'clocks-wrong': template(hostSample({ behindSeconds: numberFact }), (f) => {
    const skew = (one: { readonly behindSeconds: number }) =>
      `${formatSeconds(Math.abs(one.behindSeconds))} ${one.behindSeconds > 0 ? 'behind' : 'ahead'}`
    return `CLOCK: wrong on ${formatHosts(f, skew)}; the times shown are corrected by that: check NTP there.`
  }),
  /** `read`: whether it was ever read since the agent was started. */
  unreadable: template(
    { table: safeName, why: safeText, ...hostSample({ seconds: numberFact, read: booleanFact }) },
    (f) => {
      const forHowLong = (one: { readonly seconds: number; readonly read: boolean }) =>
        one.read
          ? `for ${formatSeconds(one.seconds)}`
          : `not since its agent was started ${formatSeconds(one.seconds)} ago`
      // An agent that has never read it may have found rows of the one before.
      const rows = f.hosts.some(({ read }) => read)
        ? 'its rows (marked ?) are from before, and newer ones are missing.'
        : 'its rows are missing, or (marked ?) from before.'
      return `UNREADABLE: ${toPrintable(f.table)} of ${formatHosts(f, forHowLong)}: ${f.why}; ${rows}`
    },
  ),
  'more-unreadable': template(
    { tables: numberFact },
    (f) => `UNREADABLE: and ${f.tables} more tables; json names all of them.`,
  ),
  'no-rows': template(hostSample({ rows: numberFact }), (f) => {
    const each = f.hosts.map((one) => `${pluralize(one.rows, 'row')} of ${toPrintable(one.hostname)}`)
    const more = f.more > 0 ? [`and those of ${f.more} more hosts`] : []
    return `UNREADABLE: ${[...each, ...more].join(', ')}: what was sent as a row is none, and is not shown.`
  }),
  'no-room': template(hostSample({}), (f) => {
    const names = f.hosts.map(({ hostname }) => toPrintable(hostname))
    const hosts = [...names, ...(f.more > 0 ? [`${f.more} more hosts`] : [])].join(', ')
    return `INCOMPLETE: ${hosts}: more rows than one answer has room for: not all are shown. Ask for one host alone.`
  }),
  'left-out': template(hostSample({ table: safeName, rows: numberFact }), (f) => {
    const each = (one: { readonly table: string; readonly rows: number }) =>
      `${one.rows} more of ${toPrintable(one.table)}`
    return `INCOMPLETE: on ${formatHosts(f, each)}: not collected; the limit is \`rows_per_table\` in netq.yml there.`
  }),
  /** Another agent asks for the name of a host that is known. */
  'name-asked-for': template(
    { hostname: safeName, seconds: numberFact, address: optional(safeText), fingerprint: optional(safeText) },
    (f) => {
      const from = f.address === undefined ? '' : `at ${f.address} as it says, `
      const source =
        f.fingerprint === undefined ? 'without a secret' : `with the fingerprint ${f.fingerprint}`
      return (
        `ASKING: another agent calls itself ${toPrintable(f.hostname)}, ${from}${source}, for ${formatSeconds(f.seconds)}; nothing of it ` +
        `is taken. If that node was reinstalled: netq config ts accept agent ${toPrintable(f.hostname)}`
      )
    },
  ),
  'more-names-asked-for': template(
    { agents: numberFact },
    (f) => `ASKING: and ${f.agents} more: netq config ts show enrolment`,
  ),
  'new-hosts-wait': template(
    { hosts: numberFact },
    (f) =>
      `ASKING: ${pluralize(f.hosts, 'new host waits', 'new hosts wait')} to be let in: netq config ts show enrolment`,
  ),
  limited: template(
    { hostname: safeName, seconds: numberFact, why: quotaReasons.schema },
    (f) =>
      `LIMITED: nothing more is taken of ${toPrintable(f.hostname)} for ${formatSeconds(f.seconds)}: ` +
      `${quotaReasons.format(f.why)}; its agent keeps what changes. The limits: netq config ts show limits`,
  ),
  'more-limited': template({ hosts: numberFact }, (f) => `LIMITED: and ${f.hosts} more`),
  'hellos-late': template(
    { hellos: numberFact, seconds: numberFact },
    (f) =>
      `LIMITED: ${pluralize(f.hellos, 'hello')} of new hosts had to come later, the last ` +
      `${formatSeconds(f.seconds)} ago. The limits hosts and new-hosts: netq config ts show limits`,
  ),

  // What was asked for.
  'not-asked': template(
    { hosts: numberFact, of: numberFact },
    (f) => `LEFT OUT: ${f.hosts} of ${f.of} hosts were not asked about, and were not judged.`,
  ),
  'unknown-host': template(
    { hostname: safeText },
    (f) => `UNKNOWN: no agent called ${truncatePrintable(f.hostname)} has ever reported to these servers.`,
  ),
  /** A server that was replaced, or left alone when HA was turned off, has nothing and is in order. */
  'no-agents': fixedText(
    'NO AGENTS: none has reported to this server, so nothing is known of the network here. Which servers ' +
      'belong together: netq config ts show server',
  ),
  'unknown-state': template(
    { state: safeText, states: textList },
    (f) => `UNKNOWN: there is no state ${truncatePrintable(f.state)}; the states are ${f.states.join(', ')}.`,
  ),
  /** `instead`: what there is, unless that is a long list. */
  'unknown-value': template({ what: safeText, value: safeText, instead: textList, more: numberFact }, (f) => {
    const more = f.more > 0 ? ` and ${f.more} more` : ''
    const instead =
      f.instead.length === 0
        ? ''
        : `; there are: ${f.instead.map((value) => truncatePrintable(value)).join(', ')}${more}`
    return `UNKNOWN: none of these hosts has the ${f.what} ${truncatePrintable(f.value)}${instead}.`
  }),

  'no-validation': template(
    { name: safeText, instead: textList },
    (f) =>
      `UNKNOWN: there is no validation ${truncatePrintable(f.name)}; there are: ${f.instead.join(', ')}.`,
  ),

  'no-blueprint': fixedText(
    'NO BLUEPRINT: nobody has said how the cables should be. To do it: netq config ts add blueprint <file>',
  ),
  'no-own-checks': fixedText(
    'NO CHECKS: no operator has written one. They are files in /etc/netq/checks.d of any server.',
  ),

  // Queries.
  'read-as-netql': template({ sql: safeText }, (f) => `NETQL: this was read as the SQL \`${f.sql}\`.`),
  'query-cut': template(
    { rows: numberFact },
    (f) => `INCOMPLETE: one answer has room for ${pluralize(f.rows, 'row')} of these only. Ask for less.`,
  ),

  // Interface statistics.
  'samples-late': template(
    { seconds: numberFact },
    (f) =>
      `BEHIND: samples of the last ${formatSeconds(f.seconds)} are not in this server's InfluxDB yet; its netq-stats-pushd writes them.`,
  ),
  'statistics-off': template(
    { hostname: optional(safeText) },
    (f) =>
      `OFF: ${f.hostname === undefined ? 'no agent collects' : `${truncatePrintable(f.hostname)} does not collect`} interface statistics now. ` +
      'To turn them on, type on the node: netq config add stats, and: netq config restart agent',
  ),
})

export type Warning = CatalogValue<typeof queryWarnings>

/** What the operator named is not known here: the command ends with 1. */
export const isNotFoundWarning = ({ code }: Warning) => NOT_FOUND_CODES.includes(code)
const NOT_FOUND_CODES: readonly Warning['code'][] = [
  'unknown-host',
  'unknown-state',
  'unknown-value',
  'no-validation',
]

/** As people read them, a line each. */
export const formatWarnings = (all: readonly Warning[]) =>
  all.map((note) => queryWarnings.format(note)).join('\n')

/** As programs read them: no list where there is nothing to know. */
export const warningsToJson = (all: readonly Warning[]) =>
  all.length > 0 ? { notes: all.map(queryWarnings.toMessage) } : {}
