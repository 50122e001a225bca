import { z } from 'zod'
import { toSafeJson } from '../../text/format/json.ts'
import { pluralize } from '../../text/format/prose.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { numberFact, safeName, safeText } from '../schemas.ts'
import { ENROLLMENT_MODE_DESCRIPTIONS, ENROLLMENT_MODES } from '../settings/enrollment.ts'
import {
  formatLimitScope,
  formatLimitUnit,
  type LimitName,
  limitNames,
  toLimitLabel,
} from '../settings/limits.ts'
import { type CatalogValue, defineCatalog, fixedText, template } from './catalog.ts'
import { EXIT } from './exit.ts'

const named = { name: safeText }
const server = { server: safeText }
const limit = z.enum(limitNames as [LimitName, ...LimitName[]])

/** The output of commands that complete immediately. Long-running commands use progress.ts. */
export const commandResults = defineCatalog({
  // Tokens. With `json` the token is a fact; otherwise it is the only text on standard output.
  'api-token-made': template(
    { name: safeText, token: safeText },
    (f) => `Created API token ${f.name}. It is valid on every telemetry server and will not be shown again.`,
  ),
  'api-token-deleted': template(
    named,
    (f) => `Deleted API token ${f.name}. Each server rejects it as soon as the change has replicated.`,
  ),
  'enrolment-token-made': template(
    { name: safeText, token: safeText },
    (f) =>
      `Created enrollment token ${f.name}. It will not be shown again. To use it on a new node: netq config add server <servers> token <token>`,
  ),
  'enrolment-token-deleted': template(
    named,
    (f) => `Deleted enrollment token ${f.name}. Hosts that enrolled with it are not affected.`,
  ),

  // Replicated settings.
  'enrolment-set': template(
    { enrolment: z.enum(ENROLLMENT_MODES) },
    (f) => `${ENROLLMENT_MODE_DESCRIPTIONS[f.enrolment]} Enrolled hosts are not affected.`,
  ),
  'limit-set': template(
    { limit, amount: numberFact, table: z.exactOptional(safeText) },
    (f) =>
      `Set the limit ${toLimitLabel(f.limit)} to ${f.amount}${formatLimitUnit(f.limit)} ${f.table === undefined ? formatLimitScope(f.limit) : `for table ${f.table}`}.`,
  ),
  'limit-of-all': template(
    { limit, table: safeText },
    (f) => `Table ${f.table} now uses the global limit ${toLimitLabel(f.limit)}.`,
  ),
  'clear-text-refused': fixedText(
    'Clear text is now refused. Servers and agents switch to TLS-only connections within seconds. Agents that use protocol 1 (build f0105f5) can no longer report.',
  ),
  'clear-text-allowed': fixedText(
    'Clear text is now allowed. Agents that have pinned the server certificates keep using TLS.',
  ),
  'look-at-clear-text': fixedText('To verify: netq config ts show clear-text'),
  'moment-named': template(
    { name: safeText, time: numberFact },
    (f) =>
      `Saved snapshot ${f.name} at ${formatIsoSeconds(f.time)}. Use its name in place of a time, for example: netq diff ${f.name} now`,
  ),
  'moment-deleted': template(named, (f) => `Deleted snapshot ${f.name}. The history itself is not affected.`),
  'suppression-added': template(
    { name: safeText, check: safeText, end: safeText },
    (f) =>
      `Added suppression ${f.name}: check ${f.check} ignores these failures until ${f.end}. Affected results include a warning.`,
  ),
  'suppression-deleted': template(
    named,
    (f) => `Deleted suppression ${f.name}. Matching failures are reported again.`,
  ),
  'validation-added': template(
    { name: safeText, check: safeText, every: safeText },
    (f) =>
      `Added validation ${f.name}: the master runs check ${f.check} every ${f.every} and sends an event when it fails or recovers. To see the results: netq show validation ${f.name}`,
  ),
  'blueprint-added': template(
    { cables: numberFact },
    (f) =>
      `Saved the blueprint with ${pluralize(f.cables, 'link')}. To compare it with the actual cabling: netq check topology`,
  ),
  'blueprint-deleted': fixedText('Deleted the blueprint.'),
  'validation-deleted': template(named, (f) => `Deleted validation ${f.name}.`),

  // Notifier settings.
  'item-added': template({ what: safeName, name: safeText }, (f) => `Added ${f.what} ${f.name}.`),
  'item-changed': template({ what: safeName, name: safeText }, (f) => `Updated ${f.what} ${f.name}.`),
  'item-deleted': template({ what: safeName, name: safeText }, (f) => `Deleted ${f.what} ${f.name}.`),
  'silence-added': template(
    { name: safeText, key: safeText, value: safeText, until: safeText },
    (f) =>
      `Added silence ${f.name}: events with ${f.key} ${f.value} are not sent until ${f.until}. To list silenced events: netq show notifications`,
  ),
  'log-level-set': template({ level: safeText }, (f) => `Set the notifier log level to ${f.level}.`),
  'log-level-deleted': fixedText('Reset the notifier log level to the default, info.'),
  'syslog-set': template(server, (f) => `Syslog notifications are now also sent to ${f.server}.`),
  'syslog-deleted': fixedText('Removed the remote syslog server.'),
  'used-by-all': template({ servers: numberFact }, (f) => `The change applies to all ${f.servers} servers.`),

  // Notifier service.
  'test-taken': template(named, (f) => `${f.name} accepted the test notification`),
  'notifier-runs': template({ pid: numberFact }, (f) => `netq-notifier is running (pid ${f.pid}).`),
  'notifier-ran-already': template(
    { pid: numberFact },
    (f) => `netq-notifier is already running (pid ${f.pid}).`,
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
 * Formats one line per result. With `json`, each line is a message object and the last has the exit status,
 * as in the output of a long-running command.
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

/** The last line of every JSON Lines response. */
export const formatExitLine = (exit: number) => JSON.stringify({ exit })
