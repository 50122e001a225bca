import { z } from 'zod'
import { formatHoldNotice } from '../../settings/devices/held-device.ts'
import { ENROLLMENT_MODE_DESCRIPTIONS, ENROLLMENT_MODES } from '../../settings/enrollment/modes.ts'
import {
  formatLimitScope,
  formatLimitUnit,
  type LimitName,
  limitNames,
  toLimitCliName,
} from '../../settings/limits/schema.ts'
import { READ_ACCESS_DESCRIPTIONS, READ_ACCESS_MODES } from '../../settings/read-access/modes.ts'
import { toSafeJson } from '../../text/format/json.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import {
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage } from './catalog.ts'
import { EXIT_STATUS } from './exit-status.ts'

/** The first few of `count` nodes. */
const nodeList = { hosts: textListSchema, count: numberFactSchema }
const formatNodes = ({ hosts, count }: { readonly hosts: readonly string[]; readonly count: number }) =>
  count === 1 ? hosts[0] : `${count} nodes (${hosts.join(', ')}${count > hosts.length ? ', ...' : ''})`

const named = { name: safeTextSchema }
const server = { server: safeTextSchema }
const limit = z.enum(limitNames as [LimitName, ...LimitName[]])

/** The output of commands that complete immediately. Long-running commands use progress.ts. */
export const commandResults = defineCatalog({
  // Tokens. With `json` the token is a fact; otherwise it is the only text on standard output.
  'api-token-made': defineMessage(
    {
      name: safeTextSchema,
      token: safeTextSchema,
      scopes: optionalField(textListSchema),
      expires: optionalField(safeTextSchema),
    },
    (f) =>
      `Created API token ${f.name}${f.scopes ? ` with the scope ${f.scopes.join(',')}` : ''}. It is valid on every telemetry server${f.expires ? ` until ${f.expires},` : ''} and will not be shown again.`,
  ),
  'api-token-deleted': defineMessage(
    named,
    (f) => `Deleted API token ${f.name}. Each server rejects it as soon as the change has replicated.`,
  ),
  'enrolment-token-made': defineMessage(
    { name: safeTextSchema, token: safeTextSchema },
    (f) =>
      `Created enrollment token ${f.name}. It will not be shown again. To use it on a new node: netq config add server <servers> token <token>`,
  ),
  'install-line-made': defineMessage(
    { name: safeTextSchema, address: safeTextSchema, until: safeTextSchema },
    (f) =>
      `Paste this line on each node. It installs or upgrades the agent from ${f.address}. Its token, ${f.name}, enrolls nodes until ${f.until}.`,
  ),
  'install-line': defineMessage({ line: safeTextSchema }, (f) => f.line),
  'enrollment-still-open': fixedMessage(
    'WARNING: enrollment is open, so any host that reaches this server can enroll without a token. To close it, run: netq set enrollment token',
  ),
  'agent-revoked': defineMessage(
    { hostnames: textListSchema },
    (f) =>
      `Revoked the agent of ${f.hostnames.join(', ')}. The data is kept. If the node has an enrollment token, delete that too, or it can enroll under another name. To admit an agent again: netq config ts accept agent <hostname>`,
  ),
  'enrolment-token-deleted': defineMessage(
    named,
    (f) => `Deleted enrollment token ${f.name}. Hosts that enrolled with it are not affected.`,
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

  // Replicated settings.
  'enrolment-set': defineMessage(
    { enrolment: z.enum(ENROLLMENT_MODES) },
    (f) => `${ENROLLMENT_MODE_DESCRIPTIONS[f.enrolment]} Enrolled hosts are not affected.`,
  ),
  'read-access-set': defineMessage(
    { mode: z.enum(READ_ACCESS_MODES) },
    (f) => `Read access is now ${f.mode}: ${READ_ACCESS_DESCRIPTIONS[f.mode]}.`,
  ),
  'nodes-need-token': fixedMessage(
    'To create a token: netq config ts add api-token <name>. To enter it on a node: sudo netq config add api-token. Nodes with netq 0.1.0 can no longer run queries.',
  ),
  'limit-set': defineMessage(
    { limit, amount: numberFactSchema, table: z.exactOptional(safeTextSchema) },
    (f) =>
      `Set the limit ${toLimitCliName(f.limit)} to ${f.amount}${formatLimitUnit(f.limit)} ${f.table === undefined ? formatLimitScope(f.limit) : `for table ${f.table}`}.`,
  ),
  'limit-of-all': defineMessage(
    { limit, table: safeTextSchema },
    (f) => `Table ${f.table} now uses the global limit ${toLimitCliName(f.limit)}.`,
  ),
  'clear-text-refused': fixedMessage(
    'TLS is now required (clear text is refused). Servers and agents switch to TLS-only connections within seconds. Agents that use protocol 1 (the first build of 0.1.0) can no longer report.',
  ),
  'clear-text-allowed': fixedMessage(
    'Clear text is now allowed. Agents that have pinned the server certificates keep using TLS.',
  ),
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
      `The baseline may still expect what was lost (${f.problem}). If a check lists a Loss ID as accepted, run: netq config ts accept loss <id>`,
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
  'alert-notifications-on': fixedMessage(
    'Alert notifications are on. Integrations get one Alert event when an alert fires and one when it resolves, in place of the network events that alerts cover. Syslog, and filters with a rule on type or message, still get those events.',
  ),
  'alert-notifications-off': fixedMessage(
    'Alert notifications are off. Integrations get each network event. To list the alerts: netq show alerts',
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
  'probes-on': fixedMessage(
    'Probes are on. Agents start at their next heartbeat, within 30 s by default. To see the results: netq show probes',
  ),
  'probes-off': fixedMessage('Probes are off. Agents stop within 10 s, and their results are removed.'),
  'look-at-clear-text': fixedMessage('To verify: netq config ts show clear-text'),
  'setting-changed': defineMessage(
    { setting: safeTextSchema, value: safeTextSchema },
    (f) => `The ${f.setting} setting is now ${f.value}.`,
  ),
  'moment-named': defineMessage(
    { name: safeTextSchema, time: numberFactSchema },
    (f) =>
      `Saved snapshot ${f.name} at ${formatIsoSeconds(f.time)}. Use its name as a time argument, for example: netq diff ${f.name} now`,
  ),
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
    named,
    (f) => `Deleted change ${f.name}, with its silence and its report, if any.`,
  ),
  'site-saved': defineMessage(
    named,
    (f) =>
      `Saved site ${f.name}, which accepts the token. To query it, run: netq show agents --site ${f.name}`,
  ),
  'site-server-pinned': defineMessage(
    { server: safeNameSchema, fingerprint: safeTextSchema },
    (f) =>
      `Pinned ${f.server} with the fingerprint ${f.fingerprint}. To compare it, run at that site: netq config ts show server ${f.server}`,
  ),
  'site-named': defineMessage(named, (f) => `This cluster is now site ${f.name}.`),
  'site-deleted': defineMessage(
    named,
    (f) =>
      `Deleted site ${f.name}. If it had an API token, that stays valid until you delete it at that site.`,
  ),
  'moment-deleted': defineMessage(
    named,
    (f) => `Deleted snapshot ${f.name}. The history itself is not affected.`,
  ),
  'backup-recipient-added': defineMessage(
    named,
    (f) =>
      `Added backup recipient ${f.name}. From its next backup on, each server encrypts its store and history backups, including earlier unencrypted ones. Keep the private key off the servers, and do not lose it: a restore needs it.`,
  ),
  'backup-recipient-deleted': defineMessage(
    named,
    (f) =>
      `Deleted backup recipient ${f.name}. Its private key still opens the existing backups. If no recipient remains, new backups are not encrypted.`,
  ),
  'suppression-added': defineMessage(
    { name: safeTextSchema, check: safeTextSchema, end: safeTextSchema },
    (f) =>
      `Added suppression ${f.name}: check ${f.check} ignores these failures until ${f.end}. Affected results include a warning.`,
  ),
  'suppression-deleted': defineMessage(
    named,
    (f) => `Deleted suppression ${f.name}. Matching failures are reported again.`,
  ),
  // The first and the last of these have NetQ's wording.
  'tca-saved': defineMessage(named, () => 'Successfully added/updated tca'),
  'tca-routing': defineMessage(
    { name: safeTextSchema, channels: textListSchema, severity: safeTextSchema },
    (f) =>
      `${f.channels.length > 0 ? `${f.name} notifies ${f.channels.join(', ')}` : `${f.name} has no channel, so the notifier's filters route its alerts`}, with severity ${f.severity}.`,
  ),
  'tca-matches': defineMessage(
    { count: numberFactSchema, noun: safeTextSchema, examples: textListSchema },
    (f) =>
      `It now matches ${pluralize(f.count, f.noun)}: ${f.examples.join(', ')}${f.count > f.examples.length ? ' and others' : ''}.`,
  ),
  'tca-warning': defineMessage({ warning: safeTextSchema }, (f) => f.warning),
  'tca-inactive': defineMessage(named, (f) => `${f.name} is not active and raises no alerts.`),
  'tca-reset': defineMessage(
    named,
    (f) =>
      `Reset the default rule ${f.name}, which is active again. To deactivate it: netq add tca tca_id ${f.name} is_active false`,
  ),
  'tca-deleted': defineMessage(named, (f) => `Successfully deleted TCA ${f.name}`),
  'validation-added': defineMessage(
    { name: safeTextSchema, check: safeTextSchema, every: safeTextSchema },
    (f) =>
      `Added validation ${f.name}: the master runs ${f.check === 'trace' ? 'the trace' : `check ${f.check}`} every ${f.every} and sends an event when it fails or recovers. To see the results: netq show validation ${f.name}`,
  ),
  'blueprint-added': defineMessage(
    { cables: numberFactSchema },
    (f) =>
      `Saved the blueprint with ${pluralize(f.cables, 'link')}. To compare it with the actual cabling: netq check topology`,
  ),
  'blueprint-ports-skipped': defineMessage(
    { ports: numberFactSchema },
    (f) => `Skipped ${pluralize(f.ports, 'port')} that the file marks as unconnected or outbound.`,
  ),
  'blueprint-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'blueprint-deleted': fixedMessage('Deleted the blueprint.'),
  'intent-added': defineMessage(
    { rules: numberFactSchema },
    (f) => `Saved the intent with ${pluralize(f.rules, 'rule')}. To check it: netq check reachability`,
  ),
  'intent-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'intent-deleted': fixedMessage('Deleted the intent.'),
  'validation-deleted': defineMessage(named, (f) => `Deleted validation ${f.name}.`),

  // Labels.
  'labels-added': defineMessage(
    { labels: safeTextSchema, ...nodeList },
    (f) => `Set ${f.labels} on ${formatNodes(f)}.`,
  ),
  'labels-deleted': defineMessage(
    { keys: textListSchema, ...nodeList },
    (f) => `Deleted ${f.keys.join(', ')} from ${formatNodes(f)}.`,
  ),
  'labels-imported': defineMessage(
    {
      hosts: numberFactSchema,
      keys: z.array(z.object({ key: safeTextSchema, hosts: numberFactSchema })).readonly(),
      added: numberFactSchema,
      changed: numberFactSchema,
      removed: numberFactSchema,
    },
    (f) =>
      `Imported the labels of ${pluralize(f.hosts, 'host')} (${f.keys.map(({ key, hosts }) => `${key}: ${hosts}`).join(', ')}): ` +
      `${f.added} added, ${f.changed} changed, ${f.removed} removed. To list them: netq show labels`,
  ),
  'labels-import-deleted': defineMessage(
    { hosts: numberFactSchema },
    (f) => `Deleted the imported labels of ${pluralize(f.hosts, 'host')}.`,
  ),
  'labels-waiting': defineMessage(
    nodeList,
    (f) => `No agent has reported yet for ${formatNodes(f)}. The labels apply once one does.`,
  ),
  'labels-ambiguous': defineMessage(
    nodeList,
    (f) =>
      `Warning: the labels do not apply to ${formatNodes(f)}. The names are ambiguous without a domain; use those in: netq show agents`,
  ),
  'labels-not-imported': defineMessage(nodeList, (f) => `The inventory has no labels for ${formatNodes(f)}.`),
  'labels-overridden': defineMessage(
    nodeList,
    (f) => `Labels set with add label override the inventory on ${formatNodes(f)}.`,
  ),
  'labels-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'selector-matches': defineMessage(
    { selector: safeTextSchema, nodes: numberFactSchema, of: numberFactSchema },
    (f) =>
      f.nodes === 0
        ? `Warning: no node matches ${f.selector}, so this has no effect until one does. To list the labels: netq show labels`
        : `${f.selector} now matches ${f.nodes} of ${pluralize(f.of, 'node')}.`,
  ),

  // Notifier settings.
  'item-added': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Added ${f.what} ${f.name}.`,
  ),
  'item-changed': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Updated ${f.what} ${f.name}.`,
  ),
  'item-deleted': defineMessage(
    { what: safeNameSchema, name: safeTextSchema },
    (f) => `Deleted ${f.what} ${f.name}.`,
  ),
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
  'rule-matches': defineMessage(
    { what: safeNameSchema, count: numberFactSchema, examples: textListSchema },
    (f) =>
      `It now matches ${pluralize(f.count, f.what)}: ${f.examples.join(', ')}${f.count > f.examples.length ? ', ...' : '.'}`,
  ),
  'rule-doubtful': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'log-level-set': defineMessage(
    { level: safeTextSchema },
    (f) => `Set the notifier log level to ${f.level}.`,
  ),
  'log-level-deleted': fixedMessage('Reset the notifier log level to the default, info.'),
  'audit-syslog-set': defineMessage(
    server,
    (f) =>
      `The audit log will be forwarded to ${f.server}. To check that it arrives: netq config ts show audit-syslog`,
  ),
  'audit-syslog-deleted': fixedMessage('The audit log is no longer forwarded.'),
  'sso-set': defineMessage(
    { issuer: safeTextSchema, redirectUris: textListSchema },
    (f) =>
      `The console now offers single sign-on through ${f.issuer}. At the provider, register the redirect URIs that browsers use: ${f.redirectUris.join(' ')}`,
  ),
  'sso-deleted': fixedMessage('Single sign-on is off.'),
  'sso-sessions-ended': fixedMessage('All single sign-on sessions have ended.'),
  'console-url-set': defineMessage(server, (f) => `Notifications now link to the console at ${f.server}.`),
  'console-url-deleted': fixedMessage('Notifications now link to the console of the server that sends them.'),
  'syslog-set': defineMessage(server, (f) => `Syslog notifications are now also sent to ${f.server}.`),
  'syslog-deleted': fixedMessage('Removed the remote syslog server.'),
  'used-by-all': defineMessage(
    { servers: numberFactSchema },
    (f) => `The change applies to all ${f.servers} servers.`,
  ),

  // Devices without an agent.
  'credential-added': defineMessage(
    named,
    (f) => `Added credential ${f.name}. To use it: netq add device <address> credential ${f.name}`,
  ),
  'credential-replaced': defineMessage(
    { ...named, devices: numberFactSchema },
    (f) => `Replaced credential ${f.name}, which is used by ${pluralize(f.devices, 'device')}.`,
  ),
  'credential-deleted': defineMessage(named, (f) => `Deleted credential ${f.name}.`),
  'device-accepted': defineMessage(
    { ...named, identity: safeTextSchema },
    (f) => `Pinned the ${f.identity} of ${f.name}. To see its state: netq ${f.name} show devices`,
  ),
  'device-held': defineMessage({ ...named, address: safeTextSchema }, formatHoldNotice),
  'device-released': defineMessage(
    { ...named, address: safeTextSchema },
    (f) =>
      `Accepted the device ${f.name} at ${f.address}. It gets its credential, also after a replacement. To see its state: netq ${f.name} show devices`,
  ),
  'jump-host-accepted': defineMessage(
    { address: safeTextSchema },
    (f) => `Pinned the host key of the jump host ${f.address}. To see its devices: netq show devices`,
  ),
  'device-deleted': defineMessage(
    named,
    (f) => `Deleted device ${f.name}. It leaves the current state within seconds, and its history is kept.`,
  ),

  // Notifier service.
  'test-taken': defineMessage(named, (f) => `${f.name} accepted the test notification`),
  'proxy-ignored': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'notifier-runs': defineMessage(
    { pid: numberFactSchema },
    (f) => `netq-notifier is running (pid ${f.pid}).`,
  ),
  'notifier-ran-already': defineMessage(
    { pid: numberFactSchema },
    (f) => `netq-notifier is already running (pid ${f.pid}).`,
  ),
  'notifier-stopped': fixedMessage('netq-notifier is not running.'),
  'notifier-told': defineMessage(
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
