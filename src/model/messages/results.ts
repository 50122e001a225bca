import { z } from 'zod'
import { pluralize } from '../../text/format/plural.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { ENROLLMENT_MODE_DESCRIPTIONS, ENROLLMENT_MODES } from '../settings/enrollment.ts'
import { formatLimitUnit, LIMITS, type LimitName, limitNames } from '../settings/limits.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  numberFact,
  safeName,
  safeText,
  template,
} from './catalog.ts'
import { EXIT } from './exit.ts'

const named = { name: safeText }
const server = { server: safeText }
const limit = z.enum(limitNames as [LimitName, ...LimitName[]])

/** What a command says that is done at once. What goes on for a while says steps (model/messages/progress.ts). */
export const commandResults = defineCatalog({
  // Tokens. With `json` the token is a fact; else it is all that stands on the standard output.
  'api-token-made': template(
    { name: safeText, token: safeText },
    (f) => `This is the token ${f.name}. It is shown this once, and good on every telemetry server.`,
  ),
  'api-token-deleted': template(
    named,
    (f) => `The token ${f.name} is deleted: each server refuses it as soon as its copy has that.`,
  ),
  'enrolment-token-made': template(
    { name: safeText, token: safeText },
    (f) =>
      `This is the enrolment token ${f.name}. It is shown this once. On a new node: netq config add server <servers> token <token>`,
  ),
  'enrolment-token-deleted': template(
    named,
    (f) => `The enrolment token ${f.name} is deleted: it lets no new host in. Those that it let in stay.`,
  ),

  // What is set on all servers.
  'enrolment-set': template(
    { enrolment: z.enum(ENROLLMENT_MODES) },
    (f) => `${ENROLLMENT_MODE_DESCRIPTIONS[f.enrolment]} Hosts that are known stay.`,
  ),
  'limit-set': template(
    { limit, amount: numberFact, table: z.exactOptional(safeText) },
    (f) =>
      `The limit ${f.limit} is ${f.amount}${formatLimitUnit(f.limit)} for ${f.table ?? LIMITS[f.limit].of}.`,
  ),
  'limit-of-all': template(
    { limit, table: safeText },
    (f) => `The limit ${f.limit} is for ${f.table} as for all.`,
  ),
  'clear-text-refused': fixedText(
    'Clear text is refused: within seconds the servers and their agents speak over TLS only. Agents of protocol 1 (build f0105f5) cannot report any more.',
  ),
  'clear-text-allowed': fixedText('Clear text is allowed. Agents that know the servers go on over TLS.'),
  'look-at-clear-text': fixedText('To look: netq config ts show clear-text'),
  'moment-named': template(
    { name: safeText, time: numberFact },
    (f) =>
      `${f.name} is ${formatIsoSeconds(f.time)} now, wherever a time is asked for: netq diff ${f.name} now`,
  ),
  'moment-deleted': template(named, (f) => `The name ${f.name} is deleted; the past stays as it is.`),
  'suppression-added': template(
    { name: safeText, check: safeText, end: safeText },
    (f) =>
      `${f.name}: check ${f.check} does not count these failures until ${f.end}. Each answer that this changes says so.`,
  ),
  'suppression-deleted': template(
    named,
    (f) => `The suppression ${f.name} is deleted: these failures count again.`,
  ),
  'validation-added': template(
    { name: safeText, check: safeText, every: safeText },
    (f) =>
      `${f.name}: the master makes check ${f.check} every ${f.every}, and tells when it fails and passes again. To see what came of it: netq show validation ${f.name}`,
  ),
  'blueprint-added': template(
    { cables: numberFact },
    (f) =>
      `The blueprint has ${pluralize(f.cables, 'cable')}. To compare them with what is there: netq check topology`,
  ),
  'blueprint-deleted': fixedText('There is no blueprint any more.'),
  'validation-deleted': template(named, (f) => `The validation ${f.name} is deleted.`),

  // The settings of the notifier.
  'item-added': template({ what: safeName, name: safeText }, (f) => `The ${f.what} ${f.name} is added.`),
  'item-changed': template({ what: safeName, name: safeText }, (f) => `The ${f.what} ${f.name} is changed.`),
  'item-deleted': template({ what: safeName, name: safeText }, (f) => `The ${f.what} ${f.name} is deleted.`),
  'silence-added': template(
    { name: safeText, key: safeText, value: safeText, until: safeText },
    (f) =>
      `${f.name}: nobody is told of events with ${f.key} ${f.value} until ${f.until}; what happens is kept in: netq show notifications`,
  ),
  'log-level-set': template({ level: safeText }, (f) => `The log level of the notifier is ${f.level}.`),
  'log-level-deleted': fixedText('The log level of the notifier is info, the default.'),
  'syslog-set': template(server, (f) => `Everything that goes to syslog goes to ${f.server} too.`),
  'syslog-deleted': fixedText('The syslog server is told no more.'),
  'used-by-all': template({ servers: numberFact }, (f) => `All ${f.servers} servers use it from now on.`),

  // The notifier itself.
  'test-taken': template(named, (f) => `${f.name} has taken the test`),
  'notifier-runs': template({ pid: numberFact }, (f) => `netq-notifier is running (pid ${f.pid}).`),
  'notifier-ran-already': template(
    { pid: numberFact },
    (f) => `netq-notifier is running already (pid ${f.pid}).`,
  ),
  'notifier-stopped': fixedText('netq-notifier is not running.'),
  'notifier-told': template(
    { do: z.enum(['start', 'stop', 'restart']) },
    (f) =>
      `${{ start: 'Starting', stop: 'Stopping', restart: 'Restarting' }[f.do]} netq-notifier... Success!`,
  ),
})

export type CommandResult = CatalogValue<typeof commandResults>

/**
 * The answer to who asked for it: a line for each; with `json` as a value, and the exit status as the last,
 * as in the answer of a command that goes on.
 */
export function formatCommandResults(
  request: { readonly json?: boolean } | undefined,
  results: readonly CommandResult[],
  exit: number = EXIT.success,
) {
  const lines =
    request?.json === true
      ? [...results.map((result) => toSafeJson(commandResults.toMessage(result))), formatExitLine(exit)]
      : results.map(commandResults.format)
  return lines.map((line) => `${line}\n`).join('')
}

/** The last line of every answer in JSON lines. */
export const formatExitLine = (exit: number) => JSON.stringify({ exit })
