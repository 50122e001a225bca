import { z } from 'zod'
import { formatAge } from '../../text/format/duration.ts'
import { pluralize } from '../../text/format/plural.ts'
import { toPrintable, truncatePrintable } from '../../text/format/table.ts'
import { amount, flag, kind, list, name, optional, plain, text, type Value, vocabulary } from './catalog.ts'
import { limitations } from './quota-reasons.ts'

/** A duration as it reads; facts have it in seconds. */
const lasting = (seconds: number) => formatAge(Math.round(seconds * 1000))

/** A moment as it reads in a sentence; UTC, as on every screen. */
const moment = z.string().max(40)

/** Each server has a past of its own. */
const by = ({ server }: { readonly server: string }) => `as ${server} has it`

/** Some of many with their names, and how many more there are: notes must not push a table off the screen. */
const some = <S extends z.ZodRawShape>(one: S) => ({
  hosts: z.array(z.object({ hostname: name, ...one })).readonly(),
  more: amount,
})
interface Some<T> {
  readonly hosts: readonly (T & { readonly hostname: string })[]
  readonly more: number
}
function named<T>({ hosts, more }: Some<T>, words: (one: T) => string): string {
  const each = hosts.map((one) => `${toPrintable(one.hostname)} (${words(one)})`)
  return [...each, ...(more > 0 ? [`and ${more} more`] : [])].join(', ')
}
const silent = { silentSeconds: optional(amount) }
const silence = ({ silentSeconds }: { readonly silentSeconds?: number | undefined }) =>
  silentSeconds === undefined ? 'never heard' : lasting(silentSeconds)

/**
 * What to know before believing an answer: of the copy that it is made from, of the agents whose rows it has,
 * and of what was named and is nowhere. The word before the colon says to people which kind it is.
 */
export const notes = vocabulary({
  // This server's copy.
  'no-writes': kind(
    { seconds: optional(amount) },
    (f) =>
      `NO WRITES: this server is the master, and has taken no write ${f.seconds === undefined ? 'yet' : `for ${lasting(f.seconds)}`}: ` +
      'what has changed since is with the agents and not shown. Why: netq config ts check',
  ),
  'no-copy': plain(
    "STALE: this server has never had the master's data; an empty answer does not mean that there is nothing.",
  ),
  stale: kind({ seconds: amount, ofPast: optional(flag) }, (f) =>
    f.ofPast
      ? `STALE: this is as of ${lasting(f.seconds)} earlier, where the past of this server ends: its ` +
        'netq-history does not run or is behind, or nothing reaches this server from the master.'
      : `STALE: this is as of ${lasting(f.seconds)} ago: nothing has reached this server from the master ` +
        "since (or this server's clock is ahead).",
  ),
  'clock-behind': kind(
    { seconds: amount },
    (f) =>
      `CLOCK: this server's clock is ${lasting(f.seconds)} behind the master's: ages are too small by that.`,
  ),

  // The past.
  'as-of': kind({ time: moment, server: text }, (f) => `PAST: this is how it was on ${f.time}, ${by(f)}.`),
  'past-unknown': kind(
    { from: moment, until: moment, why: text },
    (f) =>
      `PAST: what happened between ${f.from} and ${f.until} is not known on this server, as ${f.why}; this is from before.`,
  ),
  changes: kind(
    { from: moment, until: moment, server: text },
    (f) => `PAST: this is what changed between ${f.from} and ${f.until}, ${by(f)}.`,
  ),
  differences: kind(
    { from: moment, until: moment, server: text },
    (f) => `PAST: this is what was different on ${f.until} from how it was on ${f.from}, ${by(f)}.`,
  ),
  /** What is to be known of the earlier of two moments. */
  'of-earlier': kind({ time: moment, note: text }, (f) => `${f.note} That was on ${f.time}.`),
  'changes-lately': kind(
    { server: text },
    (f) => `PAST: this is what changed in the last hour, ${by(f)}. Another while: between 3h and 2h`,
  ),
  'past-kept': kind(
    { time: moment, days: amount, size: text, growth: text, most: text },
    (f) =>
      `PAST: it is kept on this server since ${f.time}, for ${f.days} days. It takes ${f.size}${f.growth && `, ${f.growth} more a day`}, and may take ${f.most}.`,
  ),
  'past-begins': kind(
    { time: moment },
    (f) => `PAST: it is kept on this server since ${f.time}; what changed before is not known.`,
  ),
  'changes-unknown': kind(
    { from: moment, until: moment, why: text },
    (f) =>
      `PAST: what happened between ${f.from} and ${f.until} is not known on this server, as ${f.why}; ` +
      'what was different after it is shown as changed then.',
  ),
  /** Tables and hosts of which less is kept than of the others. */
  forgotten: kind({ why: text }, (f) => `FORGOTTEN: ${toPrintable(f.why)}.`),
  'more-forgotten': kind({ more: amount }, (f) => `FORGOTTEN: and so of ${f.more} more: netq show past`),
  'changes-cut': kind(
    { time: moment },
    (f) =>
      `INCOMPLETE: these are too many for one answer: only what changed since ${f.time} is here. ` +
      'For what was before, ask for a while that ends then.',
  ),

  /** `why` completes `..., as ...`. */
  'failed-before': kind(
    { time: moment, why: text },
    (f) =>
      `PAST: what is shown to fail for "over" a time failed on ${f.time} already; since when is not known, as ${f.why}.`,
  ),

  // The telemetry servers.
  'servers-unknown': kind(
    { why: text },
    (f) => `UNREADABLE: how the telemetry servers are cannot be asked here: ${f.why}`,
  ),

  // What operators have said of failures.
  suppressed: kind(
    { name: text, failures: amount },
    (f) => `SUPPRESSED: ${pluralize(f.failures, 'failure')} by ${toPrintable(f.name)}: not counted.`,
  ),
  'suppression-over': kind(
    { name: text, failures: amount },
    (f) =>
      `SUPPRESSED: ${toPrintable(f.name)} is over for ${pluralize(f.failures, 'failure')} that changed since it was made. ` +
      `To delete it: netq config ts del suppression ${toPrintable(f.name)}`,
  ),
  'suppression-ended': kind(
    { name: text },
    (f) =>
      `SUPPRESSED: nothing by ${toPrintable(f.name)}: what it was made for does not fail any more. ` +
      `To delete it: netq config ts del suppression ${toPrintable(f.name)}`,
  ),

  // The agents.
  rotten: kind(
    some(silent),
    (f) => `ROTTEN: not heard from ${named(f, silence)}; what is shown of them is from before.`,
  ),
  /** `writableSeconds`: for how long the servers have been able to take data again. */
  waiting: kind(
    { ...some(silent), writableSeconds: amount },
    (f) =>
      `WAITING: not heard from ${named(f, silence)}, but the servers can take data again only for ` +
      `${lasting(f.writableSeconds)}; what is shown of them is from before.`,
  ),
  /** `behindSeconds`: below zero for a clock that is ahead. */
  'clocks-wrong': kind(some({ behindSeconds: amount }), (f) => {
    const skew = (one: { readonly behindSeconds: number }) =>
      `${lasting(Math.abs(one.behindSeconds))} ${one.behindSeconds > 0 ? 'behind' : 'ahead'}`
    return `CLOCK: wrong on ${named(f, skew)}; the times shown are corrected by that: check NTP there.`
  }),
  /** `read`: whether it was ever read since the agent was started. */
  unreadable: kind({ table: name, why: text, ...some({ seconds: amount, read: flag }) }, (f) => {
    const forHowLong = (one: { readonly seconds: number; readonly read: boolean }) =>
      one.read ? `for ${lasting(one.seconds)}` : `not since its agent was started ${lasting(one.seconds)} ago`
    // An agent that has never read it may have found rows of the one before.
    const rows = f.hosts.some(({ read }) => read)
      ? 'its rows (marked ?) are from before, and newer ones are missing.'
      : 'its rows are missing, or (marked ?) from before.'
    return `UNREADABLE: ${toPrintable(f.table)} of ${named(f, forHowLong)}: ${f.why}; ${rows}`
  }),
  'more-unreadable': kind(
    { tables: amount },
    (f) => `UNREADABLE: and ${f.tables} more tables; json names all of them.`,
  ),
  'no-rows': kind(some({ rows: amount }), (f) => {
    const each = f.hosts.map((one) => `${pluralize(one.rows, 'row')} of ${toPrintable(one.hostname)}`)
    const more = f.more > 0 ? [`and those of ${f.more} more hosts`] : []
    return `UNREADABLE: ${[...each, ...more].join(', ')}: what was sent as a row is none, and is not shown.`
  }),
  'no-room': kind(some({}), (f) => {
    const names = f.hosts.map(({ hostname }) => toPrintable(hostname))
    const hosts = [...names, ...(f.more > 0 ? [`${f.more} more hosts`] : [])].join(', ')
    return `INCOMPLETE: ${hosts}: more rows than one answer has room for: not all are shown. Ask for one host alone.`
  }),
  'left-out': kind(some({ table: name, rows: amount }), (f) => {
    const each = (one: { readonly table: string; readonly rows: number }) =>
      `${one.rows} more of ${toPrintable(one.table)}`
    return `INCOMPLETE: on ${named(f, each)}: not collected; the limit is \`rows_per_table\` in netq.yml there.`
  }),
  /** Another agent asks for the name of a host that is known. */
  'name-asked-for': kind(
    { hostname: name, seconds: amount, address: optional(text), fingerprint: optional(text) },
    (f) => {
      const from = f.address === undefined ? '' : `at ${f.address} as it says, `
      const by = f.fingerprint === undefined ? 'without a secret' : `with the fingerprint ${f.fingerprint}`
      return (
        `ASKING: another agent calls itself ${toPrintable(f.hostname)}, ${from}${by}, for ${lasting(f.seconds)}; nothing of it ` +
        `is taken. If that node was reinstalled: netq config ts accept agent ${toPrintable(f.hostname)}`
      )
    },
  ),
  'more-names-asked-for': kind(
    { agents: amount },
    (f) => `ASKING: and ${f.agents} more: netq config ts show enrolment`,
  ),
  'new-hosts-wait': kind(
    { hosts: amount },
    (f) =>
      `ASKING: ${pluralize(f.hosts, 'new host waits', 'new hosts wait')} to be let in: netq config ts show enrolment`,
  ),
  limited: kind(
    { hostname: name, seconds: amount, why: limitations.schema },
    (f) =>
      `LIMITED: nothing more is taken of ${toPrintable(f.hostname)} for ${lasting(f.seconds)}: ` +
      `${limitations.words(f.why)}; its agent keeps what changes. The limits: netq config ts show limits`,
  ),
  'more-limited': kind({ hosts: amount }, (f) => `LIMITED: and ${f.hosts} more`),
  'hellos-late': kind(
    { hellos: amount, seconds: amount },
    (f) =>
      `LIMITED: ${pluralize(f.hellos, 'hello')} of new hosts had to come later, the last ` +
      `${lasting(f.seconds)} ago. The limits hosts and new-hosts: netq config ts show limits`,
  ),

  // What was asked for.
  'not-asked': kind(
    { hosts: amount, of: amount },
    (f) => `LEFT OUT: ${f.hosts} of ${f.of} hosts were not asked about, and were not judged.`,
  ),
  'unknown-host': kind(
    { hostname: text },
    (f) => `UNKNOWN: no agent called ${truncatePrintable(f.hostname)} has ever reported to these servers.`,
  ),
  /** A server that was replaced, or left alone when HA was turned off, has nothing and is in order. */
  'no-agents': plain(
    'NO AGENTS: none has reported to this server, so nothing is known of the network here. Which servers ' +
      'belong together: netq config ts show server',
  ),
  'unknown-state': kind(
    { state: text, states: list },
    (f) => `UNKNOWN: there is no state ${truncatePrintable(f.state)}; the states are ${f.states.join(', ')}.`,
  ),
  /** `instead`: what there is, unless that is a long list. */
  'unknown-value': kind({ what: text, value: text, instead: list, more: amount }, (f) => {
    const more = f.more > 0 ? ` and ${f.more} more` : ''
    const instead =
      f.instead.length === 0
        ? ''
        : `; there are: ${f.instead.map((value) => truncatePrintable(value)).join(', ')}${more}`
    return `UNKNOWN: none of these hosts has the ${f.what} ${truncatePrintable(f.value)}${instead}.`
  }),

  'no-validation': kind(
    { name: text, instead: list },
    (f) =>
      `UNKNOWN: there is no validation ${truncatePrintable(f.name)}; there are: ${f.instead.join(', ')}.`,
  ),

  'no-blueprint': plain(
    'NO BLUEPRINT: nobody has said how the cables should be. To do it: netq config ts add blueprint <file>',
  ),
  'no-own-checks': plain(
    'NO CHECKS: no operator has written one. They are files in /etc/netq/checks.d of any server.',
  ),

  // Queries.
  'read-as-netql': kind({ sql: text }, (f) => `NETQL: this was read as the SQL \`${f.sql}\`.`),
  'query-cut': kind(
    { rows: amount },
    (f) => `INCOMPLETE: one answer has room for ${pluralize(f.rows, 'row')} of these only. Ask for less.`,
  ),

  // Interface statistics.
  'samples-late': kind(
    { seconds: amount },
    (f) =>
      `BEHIND: samples of the last ${lasting(f.seconds)} are not in this server's InfluxDB yet; its netq-stats-pushd writes them.`,
  ),
  'statistics-off': kind(
    { hostname: optional(text) },
    (f) =>
      `OFF: ${f.hostname === undefined ? 'no agent collects' : `${truncatePrintable(f.hostname)} does not collect`} interface statistics now. ` +
      'To turn them on, type on the node: netq config add stats, and: netq config restart agent',
  ),
})

export type Note = Value<typeof notes>

/** What the operator named is not known here: the command ends with 1. */
export const isUnknown = ({ code }: Note) => UNKNOWN.includes(code)
const UNKNOWN: readonly Note['code'][] = ['unknown-host', 'unknown-state', 'unknown-value', 'no-validation']

/** As people read them, a line each. */
export const notesText = (all: readonly Note[]) => all.map((note) => notes.words(note)).join('\n')

/** As programs read them: no list where there is nothing to know. */
export const notesJson = (all: readonly Note[]) => (all.length > 0 ? { notes: all.map(notes.json) } : {})
