import { z } from 'zod'
import { pluralize } from '../../text/format/plural.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { CHOICES, howLetIn } from '../settings/enrollment.ts'
import { LIMITS, type LimitName, limitNames, unitOf } from '../settings/limits.ts'
import { amount, kind, name, plain, text, type Value, vocabulary } from './catalog.ts'
import { EXIT } from './exit.ts'

const named = { name: text }
const server = { server: text }
const limit = z.enum(limitNames as [LimitName, ...LimitName[]])

/** What a command says that is done at once. What goes on for a while says steps (model/messages/progress.ts). */
export const done = vocabulary({
  // Tokens. With `json` the token is a fact; else it is all that stands on the standard output.
  'api-token-made': kind(
    { name: text, token: text },
    (f) => `This is the token ${f.name}. It is shown this once, and good on every telemetry server.`,
  ),
  'api-token-deleted': kind(
    named,
    (f) => `The token ${f.name} is deleted: each server refuses it as soon as its copy has that.`,
  ),
  'enrolment-token-made': kind(
    { name: text, token: text },
    (f) =>
      `This is the enrolment token ${f.name}. It is shown this once. On a new node: netq config add server <servers> token <token>`,
  ),
  'enrolment-token-deleted': kind(
    named,
    (f) => `The enrolment token ${f.name} is deleted: it lets no new host in. Those that it let in stay.`,
  ),

  // What is set on all servers.
  'enrolment-set': kind(
    { enrolment: z.enum(CHOICES) },
    (f) => `${howLetIn[f.enrolment]} Hosts that are known stay.`,
  ),
  'limit-set': kind(
    { limit, amount, table: z.exactOptional(text) },
    (f) => `The limit ${f.limit} is ${f.amount}${unitOf(f.limit)} for ${f.table ?? LIMITS[f.limit].of}.`,
  ),
  'limit-of-all': kind({ limit, table: text }, (f) => `The limit ${f.limit} is for ${f.table} as for all.`),
  'clear-text-refused': plain(
    'Clear text is refused: within seconds the servers and their agents speak over TLS only. Agents of protocol 1 (build f0105f5) cannot report any more.',
  ),
  'clear-text-allowed': plain('Clear text is allowed. Agents that know the servers go on over TLS.'),
  'look-at-clear-text': plain('To look: netq config ts show clear-text'),
  'moment-named': kind(
    { name: text, time: amount },
    (f) =>
      `${f.name} is ${formatIsoSeconds(f.time)} now, wherever a time is asked for: netq diff ${f.name} now`,
  ),
  'moment-deleted': kind(named, (f) => `The name ${f.name} is deleted; the past stays as it is.`),
  'suppression-added': kind(
    { name: text, check: text, end: text },
    (f) =>
      `${f.name}: check ${f.check} does not count these failures until ${f.end}. Each answer that this changes says so.`,
  ),
  'suppression-deleted': kind(
    named,
    (f) => `The suppression ${f.name} is deleted: these failures count again.`,
  ),
  'validation-added': kind(
    { name: text, check: text, every: text },
    (f) =>
      `${f.name}: the master makes check ${f.check} every ${f.every}, and tells when it fails and passes again. To see what came of it: netq show validation ${f.name}`,
  ),
  'blueprint-added': kind(
    { cables: amount },
    (f) =>
      `The blueprint has ${pluralize(f.cables, 'cable')}. To compare them with what is there: netq check topology`,
  ),
  'blueprint-deleted': plain('There is no blueprint any more.'),
  'validation-deleted': kind(named, (f) => `The validation ${f.name} is deleted.`),

  // The settings of the notifier.
  'item-added': kind({ what: name, name: text }, (f) => `The ${f.what} ${f.name} is added.`),
  'item-changed': kind({ what: name, name: text }, (f) => `The ${f.what} ${f.name} is changed.`),
  'item-deleted': kind({ what: name, name: text }, (f) => `The ${f.what} ${f.name} is deleted.`),
  'silence-added': kind(
    { name: text, key: text, value: text, until: text },
    (f) =>
      `${f.name}: nobody is told of events with ${f.key} ${f.value} until ${f.until}; what happens is kept in: netq show notifications`,
  ),
  'log-level-set': kind({ level: text }, (f) => `The log level of the notifier is ${f.level}.`),
  'log-level-deleted': plain('The log level of the notifier is info, the default.'),
  'syslog-set': kind(server, (f) => `Everything that goes to syslog goes to ${f.server} too.`),
  'syslog-deleted': plain('The syslog server is told no more.'),
  'used-by-all': kind({ servers: amount }, (f) => `All ${f.servers} servers use it from now on.`),

  // The notifier itself.
  'test-taken': kind(named, (f) => `${f.name} has taken the test`),
  'notifier-runs': kind({ pid: amount }, (f) => `netq-notifier is running (pid ${f.pid}).`),
  'notifier-ran-already': kind({ pid: amount }, (f) => `netq-notifier is running already (pid ${f.pid}).`),
  'notifier-stopped': plain('netq-notifier is not running.'),
  'notifier-told': kind(
    { do: z.enum(['start', 'stop', 'restart']) },
    (f) =>
      `${{ start: 'Starting', stop: 'Stopping', restart: 'Restarting' }[f.do]} netq-notifier... Success!`,
  ),
})

export type Done = Value<typeof done>

/**
 * The answer to who asked for it: a line for each; with `json` as a value, and the exit status as the last,
 * as in the answer of a command that goes on.
 */
export function doneText(
  asked: { readonly json?: boolean } | undefined,
  said: readonly Done[],
  exit: number = EXIT.done,
) {
  const lines =
    asked?.json === true
      ? [...said.map((one) => toSafeJson(done.json(one))), exitLine(exit)]
      : said.map(done.words)
  return lines.map((line) => `${line}\n`).join('')
}

/** The last line of every answer in JSON lines. */
export const exitLine = (exit: number) => JSON.stringify({ exit })
