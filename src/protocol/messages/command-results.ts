import { toSafeJson } from '../../base/text/format/json.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { numberFactSchema, safeNameSchema, safeTextSchema, textListSchema } from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage } from './catalog.ts'
import { EXIT_STATUS } from './exit-status.ts'
import { settingResults } from './settings/all.generated.ts'

/** The output of commands that complete immediately. Long-running commands use progress.ts. */
export const commandResults = defineCatalog({
  ...settingResults,

  // Installing nodes.
  'install-line-made': defineMessage(
    { name: safeTextSchema, address: safeTextSchema, until: safeTextSchema },
    (f) =>
      `Paste this line on each node. It installs or upgrades the agent from ${f.address}. Its token, ${f.name}, enrolls nodes until ${f.until}.`,
  ),
  'install-line': defineMessage({ line: safeTextSchema }, (f) => f.line),
  'enrollment-still-open': fixedMessage(
    'WARNING: enrollment is open, so any host that reaches this server can enroll without a token. To close it, run: netq set enrollment token',
  ),

  // HTTPS certificates.
  'certificate-installed': defineMessage(
    { names: textListSchema, validUntil: safeTextSchema },
    (f) =>
      `Installed the certificate for ${f.names.join(', ')} on this server. It is valid until ${f.validUntil}.`,
  ),
  'certificate-clients': fixedMessage(
    'Within seconds, the console presents it to all clients, and the REST API to those that connect by one of its DNS names. Nodes, and REST clients that connect by IP address, still get a generated certificate.',
  ),
  'certificate-deleted': fixedMessage(
    'Deleted the installed certificate and its key. The console and the REST API of this server return to the generated certificate within seconds.',
  ),

  // Alerts and the baseline.
  'alert-acknowledged': defineMessage(
    { id: safeTextSchema, user: safeTextSchema },
    (f) => `Alert ${f.id} is acknowledged by ${f.user}. It stays open until its conditions clear.`,
  ),
  'alert-accepted': defineMessage(
    { id: safeNameSchema, user: safeTextSchema },
    (f) =>
      `Alert ${f.id} is closed: ${f.user} accepted the present state. What works again and then fails raises a new alert.`,
  ),
  'alert-closing': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `Alert ${f.id} is accepted, but the master's notifier has yet to close it. To check, run: netq show alerts ${f.id}`,
  ),
  'condition-accepted': defineMessage({ condition: safeTextSchema }, (f) => `Accepted: ${f.condition}`),
  'more-conditions-accepted': defineMessage(
    { id: safeNameSchema, count: numberFactSchema },
    (f) => `Accepted ${pluralize(f.count, 'more condition')}. For details, run: netq show alerts ${f.id}`,
  ),
  'alert-losses-kept': defineMessage(
    { problem: safeTextSchema },
    (f) =>
      `The baseline may still expect what was lost (${f.problem}). If a check lists a Loss ID as accepted, run: netq accept loss <id>`,
  ),
  'accepted-node-kept': defineMessage(
    { hostname: safeTextSchema },
    (f) =>
      `The data of ${f.hostname} is kept, and checks list the node as not checked. If it is gone for good, run: netq decommission ${f.hostname}`,
  ),
  'alert-unacknowledged': defineMessage(
    { id: safeTextSchema },
    (f) => `Alert ${f.id} is firing, without an acknowledgment.`,
  ),
  'loss-accepted': defineMessage(
    { id: safeTextSchema, hostname: safeTextSchema, reason: safeTextSchema },
    (f) => `Accepted loss ${f.id} of ${f.hostname}: ${f.reason}`,
  ),
  'losses-accepted': defineMessage(
    { count: numberFactSchema, unlisted: numberFactSchema },
    (f) =>
      `Accepted ${pluralize(f.count, 'loss', 'losses')}${f.unlisted > 0 ? ` (${f.unlisted} not listed)` : ''}. What was lost is no longer expected, until it works again.`,
  ),
  'no-losses': fixedMessage(
    'There is no loss to accept. Nothing was changed. Only the failures of netq check reachability that have a loss ID can be accepted.',
  ),
  'baseline-learned': defineMessage(
    { destinations: numberFactSchema },
    (f) =>
      `Everything that works now is expected to keep working. The baseline has ${pluralize(f.destinations, 'destination')}.`,
  ),

  // Scalar settings without a message of their own.
  'setting-changed': defineMessage(
    { setting: safeTextSchema, value: safeTextSchema },
    (f) => `The ${f.setting} setting is now ${f.value}.`,
  ),

  // The change gate.
  'change-begun': defineMessage(
    { name: safeTextSchema, time: numberFactSchema },
    (f) =>
      `Began change ${f.name} at ${formatIsoSeconds(f.time)}. After the work, run: netq change end ${f.name}`,
  ),
  'change-already-open': defineMessage(
    { name: safeTextSchema, time: numberFactSchema },
    (f) => `Change ${f.name} is already open, and keeps its snapshot of ${formatIsoSeconds(f.time)}.`,
  ),
  'change-silenced': defineMessage(
    { nodes: safeTextSchema, time: numberFactSchema },
    (f) => `Silenced ${f.nodes} until the change ends, or ${formatIsoSeconds(f.time)} at the latest.`,
  ),
  'change-deleted': defineMessage(
    { name: safeTextSchema },
    (f) => `Deleted change ${f.name}, with its silence and its report, if any.`,
  ),

  // Silences.
  'silence-added': defineMessage(
    { name: safeTextSchema, key: safeTextSchema, value: safeTextSchema, until: safeTextSchema },
    (f) =>
      `Added silence ${f.name}: events with ${f.key} ${f.value} are not sent until ${f.until}. To list silenced events: netq show notifications`,
  ),
  'silence-started': defineMessage(
    { name: safeTextSchema, target: safeTextSchema, until: safeTextSchema },
    (f) => `Silenced ${f.target} until ${f.until}. To end it earlier: netq unsilence ${f.name}`,
  ),
  'silence-scheduled': defineMessage(
    { name: safeTextSchema, target: safeTextSchema, from: safeTextSchema, until: safeTextSchema },
    (f) =>
      `Scheduled a silence of ${f.target} from ${f.from} until ${f.until}. To cancel it: netq unsilence ${f.name}`,
  ),
  'silence-weekly': defineMessage(
    {
      name: safeTextSchema,
      target: safeTextSchema,
      from: safeTextSchema,
      until: safeTextSchema,
      zone: safeTextSchema,
    },
    (f) =>
      `Scheduled a silence of ${f.target} from ${f.from} until ${f.until}, and every week at that time in ${f.zone}. To cancel it: netq unsilence ${f.name}`,
  ),
  'silence-window-ended': defineMessage(
    { name: safeTextSchema },
    (f) => `Ended this week's window of ${f.name}. To cancel the later ones: netq unsilence ${f.name}`,
  ),
  'silence-remains': defineMessage(
    { name: safeTextSchema, rule: safeTextSchema },
    (f) =>
      `The silence ${f.name} (${f.rule}) remains for some of the same nodes. To list the silences: netq show silences`,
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
  exit: number = EXIT_STATUS.success,
) {
  const lines =
    request?.json === true
      ? [...results.map((result) => toSafeJson(commandResults.toMessage(result))), formatJsonExitLine(exit)]
      : results.map(commandResults.format)
  return lines.map((line) => `${line}\n`).join('')
}

/** The last line of every JSON Lines response. */
export const formatJsonExitLine = (exit: number) => JSON.stringify({ exit })
