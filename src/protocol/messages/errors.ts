import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { pluralize, stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { TIME_OR_SNAPSHOT_EXAMPLES } from '../../base/text/parse/time.ts'
import { describeDirectoryFault } from '../values/backup-directory.ts'
import {
  fieldMistakesSchema,
  nameListSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  textListSchema,
} from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage, withHttpStatus } from './catalog.ts'
import { UserError } from './exit-status.ts'
import { HTTP_RETRY_STATUS } from './problem.ts'
import { settingErrors } from './settings/all.generated.ts'
import { unreachableReasons } from './unreachable-reasons.ts'

/** The message for an action that needs a master when there is none. */
export const noMasterMessage = (action: string) =>
  fixedMessage(
    `Cannot ${action}: the cluster has no master. Nothing was changed. To check the servers: netq config ts show server`,
  )

const badRequest = {
  'join-line-too-long': fixedMessage('A join line lasts at most 1h. Nothing was changed.'),
  /** `problem` is the parser's own message. */
  malformed: defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'addresses-missing': fixedMessage('No server addresses were given. Nothing was changed.'),
  'bad-addresses': defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'not-this-server': defineMessage(
    { order: textListSchema, own: textListSchema },
    (f) =>
      `None of ${f.order.join(', ')} is an address of this server (${f.own.join(', ')}). Nothing was changed. Run the command on one of the three listed servers. If this server is behind NAT or published ports, set NETQ_ADDRESS and NETQ_BIND_ADDRESS in /etc/default/netq-ts or in its container's environment, and restart it`,
  ),
  'bad-fingerprint': defineMessage(
    { fingerprint: safeTextSchema },
    (f) =>
      `Invalid certificate fingerprint ${f.fingerprint}: give at least its first 8 bytes, such as 0A:1B:2C:3D:4E:5F:60:71. Nothing was changed`,
  ),
  'bad-certificate': defineMessage(
    { problem: safeTextSchema },
    (f) => `Cannot install the certificate: ${f.problem}. Nothing was changed.`,
  ),
  'bad-identity': defineMessage(
    { problem: safeTextSchema },
    (f) => `Cannot use the identity file: ${f.problem}. Nothing was changed.`,
  ),
  'host-missing': fixedMessage('No hostname was given. Nothing was changed.'),
  'bad-alert-id': fixedMessage(
    'An alert ID is a number, as listed by netq show alerts. Nothing was changed.',
  ),
  'bad-alert-comment': defineMessage(
    { maxChars: numberFactSchema },
    (f) => `A comment must be text of at most ${f.maxChars} characters. Nothing was changed.`,
  ),
  'bad-loss-id': fixedMessage(
    'A loss ID has 6 hexadecimal digits, as listed by netq check reachability. Nothing was changed.',
  ),
  'bad-setting': defineMessage(
    { setting: safeTextSchema, known: textListSchema },
    (f) => `The ${f.setting} setting must be one of: ${f.known.join(', ')}. Nothing was changed.`,
  ),
  'file-missing': fixedMessage('No file was given. Nothing was changed.'),
  'not-listed': fixedMessage(
    'The console can only restore backups listed by `netq config ts show backups`. Nothing was changed.',
  ),
  'silence-past': fixedMessage('The silence end time must be in the future. Nothing was changed'),
  'bad-silence': defineMessage({ problem: safeTextSchema }, (f) => `${f.problem}. Nothing was changed.`),
  'bad-change': defineMessage({ problem: safeTextSchema }, (f) => `Nothing was changed. ${f.problem}`),
  'silence-long': fixedMessage(
    'A silence can last at most one year. Nothing was changed. To drop events permanently, add a filter with output None',
  ),
  'token-missing': fixedMessage('No name was given. Nothing was changed.'),
  mistakes: defineMessage({ mistakes: textListSchema, fields: optionalField(fieldMistakesSchema) }, (f) => {
    // A file in the wrong format has an error on every line.
    const more = f.mistakes.length > 5 ? `... and ${pluralize(f.mistakes.length - 5, 'more error')}\n` : ''
    const first = f.mistakes.slice(0, 5).map((mistake) => `${mistake}\n`)
    return `${first.join('')}${more}Nothing was changed.`
  }),
  // Queries.
  'bad-argument': defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'bad-selector': defineMessage({ problem: safeTextSchema }, (f) => `${f.problem}.`),
  'no-ip': defineMessage(
    { word: safeTextSchema },
    (f) => `Cannot trace: ${JSON.stringify(f.word)} is not an IP address`,
  ),
  'not-routed': defineMessage(
    { ip: safeTextSchema },
    (f) => `Cannot trace: ${f.ip} is not a routable unicast address`,
  ),
  'bad-packet': defineMessage({ problem: safeTextSchema }, (f) => `Cannot trace: ${f.problem}`),
  'no-diff-table': defineMessage(
    { table: safeTextSchema, known: textListSchema },
    (f) => `Unknown table ${f.table}. Nothing was compared. Available tables: ${f.known.join(', ')}`,
  ),
  'no-time': defineMessage(
    { word: safeTextSchema, problem: safeTextSchema.optional() },
    (f) =>
      `Invalid time "${f.word}"${f.problem ? `: ${f.problem}` : `. Expected ${TIME_OR_SNAPSHOT_EXAMPLES}`}`,
  ),
  'times-to-come': defineMessage(
    { now: safeTextSchema },
    (f) => `Invalid time range: both times are in the future (the server time is ${f.now})`,
  ),
  'time-to-come': defineMessage({ time: safeTextSchema }, (f) => `Invalid time: ${f.time} is in the future`),
  'not-earlier': defineMessage(
    { time: safeTextSchema, at: safeTextSchema },
    (f) => `Cannot compare: ${f.time} is not earlier than ${f.at}`,
  ),
  'same-times': fixedMessage('Invalid time range: the start and end are the same'),
  'latest-sample-only': defineMessage(
    { command: safeTextSchema },
    (f) => `Only the latest sample is kept for show ${f.command}, so it has no past. Omit around`,
  ),
  'before-the-samples': defineMessage(
    { since: optionalField(safeTextSchema) },
    (f) =>
      `No interface counters for that time: ${f.since === undefined ? 'the store has none' : `the store has them since ${f.since}`}. For older traffic, run for example: netq show interface-stats between 2d and 1d`,
  ),
  'before-the-past': defineMessage(
    { time: safeTextSchema, since: optionalField(safeTextSchema) },
    (f) =>
      `No history for ${f.time}: ${f.since === undefined ? 'this server has only just started recording history' : `history on this server starts at ${f.since}`}`,
  ),
  'baseline-pruned': defineMessage(
    { since: safeTextSchema },
    (f) =>
      `What was expected to work before ${f.since} is unknown: this server pruned that part of the history at its size limit. Query a later time, or another server`,
  ),
  'no-test': defineMessage(
    { test: safeTextSchema, tests: textListSchema },
    (f) => `Unknown test ${f.test}. Available tests: ${f.tests.join(', ')}`,
  ),
  'no-test-left': defineMessage(
    { tests: textListSchema },
    (f) => `The selection excludes every test. Available tests: ${f.tests.join(', ')}`,
  ),
  'no-check-to-exclude': defineMessage(
    { check: safeTextSchema, known: textListSchema },
    (f) =>
      `Unknown check ${f.check}. Nothing was checked. Available checks: ${f.known.map(toCheckKeyword).join(', ')}`,
  ),
  'numbered-alone': fixedMessage('The numbered option cannot be combined with explain or against'),
  'takes-long': defineMessage(
    { limit: safeTextSchema },
    (f) =>
      `The query was canceled because it exceeded the limit of ${f.limit}. Query a single host or narrow the query`,
  ),
  'bad-query': defineMessage({ problem: safeTextSchema }, (f) => {
    const hint =
      'To list the tables, run netq query show tables. To list the columns of a table: netq query show fields <table>'
    const isUnknown = /^no such (table|column): [\w.]+$/.test(f.problem)
    return `Invalid query: ${f.problem}${isUnknown ? `. ${hint}` : ''}`
  }),
  'only-select': fixedMessage(
    'Only SELECT is allowed: queries are read-only and cannot access files. Nothing was changed',
  ),
  'no-table': defineMessage(
    { table: safeTextSchema },
    (f) => `Unknown table ${f.table}. To list the tables: netq query show tables`,
  ),
  'long-to-follow': fixedMessage('The result is too large to watch. Query a single host or narrow the query'),
  'only-now': fixedMessage('Only the current state can be watched. Remove the time argument'),
  'many-changes': fixedMessage('Too many changes to scan in one query. Query a single host or table'),
  'many-points': defineMessage(
    { points: numberFactSchema, max: numberFactSchema },
    (f) =>
      `The result would have ${f.points} points, and the limit is ${f.max}. Specify a host, an interface, a longer step or a shorter time range`,
  ),
  'short-step': defineMessage(
    { seconds: numberFactSchema },
    (f) =>
      `The step must be a duration of at least ${f.seconds}s, which is two samples. For example: step 5m`,
  ),
  'many-gauge-samples': defineMessage(
    { samples: numberFactSchema, max: numberFactSchema },
    (f) =>
      `Too much data to aggregate (about ${f.samples} samples, and the limit is ${f.max}). Specify a host, an interface or a shorter time range`,
  ),
  'many-samples': defineMessage(
    { samples: numberFactSchema, interfaces: numberFactSchema },
    (f) =>
      `Too much data to aggregate (about ${f.samples} samples from ${pluralize(f.interfaces, 'interface')}). Specify a host, an interface or a shorter time range`,
  ),
}

/** Nodes of every release print these messages as they are, so each must suit all of them. */
const unauthorized = {
  'reader-not-enrolled': defineMessage(
    { address: safeNameSchema },
    (f) =>
      `Read access is limited to accepted nodes and API tokens, and ${f.address} is not recognized as an enrolled node. On a node, check that its agent is connected: netq config show server. If it is not, run: sudo netq config restart agent. If it awaits approval, run on a telemetry server: netq accept agent <hostname>. Other clients need a token: netq add api-token <name>`,
  ),
  'reader-not-accepted': defineMessage(
    { hostname: safeTextSchema, fingerprint: safeTextSchema },
    (f) =>
      `${f.hostname} joined without an enrollment token, so it may report but not query. To accept it, run on a telemetry server: netq accept agent ${f.hostname} fingerprint ${f.fingerprint}`,
  ),
  'reader-needs-token': fixedMessage(
    'Read access is limited to API tokens. To create one, run on a telemetry server: netq add api-token <name>. Then enter it on the node: sudo netq config add api-token',
  ),
}

const forbidden = {
  'join-token-invalid': fixedMessage(
    'This line has expired, was used, or was replaced by a newer one. Nothing was changed. For a new line, run on a server of the cluster: netq setup join <address of this machine>',
  ),
  'audit-restricted': fixedMessage(
    'Only administrators may read the audit log. Run the command on a telemetry server as root or a member of the netq group, or request /api/v1/audit with an API token that has the scope audit.',
  ),
  'not-a-reader': defineMessage(
    { command: safeTextSchema },
    (f) =>
      `Reading requires root or membership in the netq-reader, netq-operator or netq group. To get access, have this run here, and then log in again: ${f.command}`,
  ),
  'not-an-administrator': defineMessage(
    // `group` is another group that suffices.
    { command: safeTextSchema, group: safeNameSchema.optional() },
    (f) =>
      `${f.command} requires root or membership in the netq${f.group ? ` or ${f.group}` : ''} group; run it again with sudo. Nothing was changed.`,
  ),
  'token-cannot-accept': fixedMessage(
    'This needs a valid API token with the scope accept. Nothing was changed.',
  ),
  'token-cannot-acknowledge': fixedMessage(
    'This needs a valid API token with the scope acknowledge. Nothing was changed.',
  ),
  'token-cannot-change': fixedMessage(
    'This needs a valid API token with the scope change. Nothing was changed.',
  ),
  'token-cannot-configure': fixedMessage(
    'This needs a valid API token with the scope configure. Nothing was changed.',
  ),
  'token-cannot-silence': fixedMessage(
    'This needs a valid API token with the scope silence. Nothing was changed.',
  ),
  // Web console.
  'not-logged-in': fixedMessage('Your session has ended. Log in again. Nothing was changed.'),
  'role-required': defineMessage(
    { user: safeTextSchema, role: safeNameSchema, command: safeTextSchema, required: safeNameSchema },
    (f) =>
      `${f.user} has the role ${f.role}, and ${f.command} requires the role ${f.required}. Nothing was changed.`,
  ),
  'may-only-look': defineMessage(
    // `group` is another group that suffices.
    { user: safeTextSchema, command: safeTextSchema, group: safeNameSchema.optional() },
    (f) =>
      `${f.user} has read-only access. ${f.command} requires a login on this server as a member of the netq${f.group ? ` or ${f.group}` : ''} group (log in again if cts-auth has restarted). Nothing was changed`,
  ),
}

const notFound = {
  'no-alert': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `Alert ${f.id} does not exist, or was resolved a while ago. Nothing was changed. To list the open alerts: netq show alerts`,
  ),
  'no-loss': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `No current loss has the ID ${f.id}. Nothing was changed. To list the losses: netq check reachability`,
  ),
  'no-question': defineMessage(
    { method: safeNameSchema, path: safeTextSchema },
    (f) => `Route ${f.method}:${f.path} not found`,
  ),
  'no-server': defineMessage(
    { server: safeTextSchema, servers: nameListSchema },
    (f) =>
      `${f.server} is not a member of this cluster (${f.servers.join(', ')}). To list the servers: netq config ts show server`,
  ),
  'no-other-server': defineMessage(
    { server: safeTextSchema },
    (f) => `${f.server} is not a peer of this server`,
  ),
  'not-to-be-trusted': defineMessage(
    { server: safeTextSchema },
    (f) =>
      `${f.server} is not a configured peer of this server. Nothing was changed. To list the servers: netq config ts show server`,
  ),
  'no-certificate': fixedMessage('No certificate is installed on this server. Nothing was changed.'),
  'no-backup': defineMessage(
    { file: safeTextSchema },
    (f) =>
      `${f.file} is neither a backup on this server nor an absolute path. Nothing was changed. To list the backups: netq config ts show backups`,
  ),
  'unknown-change': defineMessage(
    { name: safeTextSchema },
    (f) => `Unknown change ${f.name}. To list the changes: netq change list`,
  ),
  'no-silence': defineMessage(
    { name: safeTextSchema },
    (f) =>
      `No silence has the name or exactly the pattern ${f.name}. Nothing was changed. To list the silences: netq show silences`,
  ),
  'no-check': defineMessage(
    { check: safeTextSchema, known: textListSchema },
    (f) =>
      `Unknown check ${f.check}. Nothing was changed. Available checks: ${f.known.map(toCheckKeyword).join(', ')}`,
  ),
  'no-selected-node': defineMessage(
    { selector: safeTextSchema },
    (f) =>
      `No node matches ${f.selector}, so nothing was looked up or checked. To list the labels: netq show labels`,
  ),
  'unknown-question': defineMessage(
    { question: safeTextSchema },
    (f) =>
      `This server does not support the query "${f.question}": the netq client and netqd are different versions`,
  ),
}

/** The request conflicts with the current state. */
const conflicts = {
  'server-misplaced': defineMessage(
    { why: unreachableReasons.schema },
    (f) =>
      `${unreachableReasons.format(f.why)}. If its address should not have changed, restore it, or set NETQ_ADDRESS behind NAT. Nothing was changed`,
  ),
  'identity-in-use': fixedMessage(
    'This server is a cluster member at its own address, and needs its identity. Nothing was changed. Run the command on the clone, or on the server whose address has changed',
  ),
  'data-still-needed': defineMessage(
    { absent: textListSchema },
    (f) =>
      `This server may have the only copy of acknowledged changes, because no majority of the members reports that it accepts writes${f.absent.length > 0 ? ` (no response from ${f.absent.join(', ')})` : ''}. Nothing was changed. Give this server its former address. Otherwise, start the other members, fix what netq config ts check reports there, and allow port 9001 from this server`,
  ),
  'alert-pending': defineMessage(
    { id: safeNameSchema },
    (f) =>
      `Alert ${f.id} is pending, and can be acknowledged or accepted once it fires. Nothing was changed.`,
  ),
  'alert-resolved': defineMessage(
    { id: safeNameSchema },
    (f) => `Alert ${f.id} is already resolved. Nothing was changed.`,
  ),
  'several-new': defineMessage(
    { added: nameListSchema, order: nameListSchema },
    (f) =>
      `Only one server can be replaced at a time, but ${f.added.join(' and ')} are new. The current servers are ${f.order.join(' ')}. Nothing was changed`,
  ),
  'new-first': defineMessage(
    { server: safeNameSchema },
    (f) =>
      `${f.server} is a new server and cannot be listed first. Nothing was changed. List it second or third, then change the order afterward`,
  ),
  'upgrade-required': defineMessage(
    { servers: nameListSchema },
    (f) =>
      `Settings cannot be changed, and backups not restored, while ${f.servers.join(', ')} ${f.servers.length > 1 ? 'run' : 'runs'} an earlier release. Nothing was changed. Upgrade all servers first.`,
  ),
  'store-not-migrated': defineMessage(
    { reason: safeTextSchema },
    (f) =>
      `The store still has the format of the previous release: ${f.reason}. Nothing was changed. Try again once it is migrated.`,
  ),
  'change-open': defineMessage(
    { name: safeTextSchema },
    (f) =>
      `Change ${f.name} is already open, with other options. Nothing was changed. Use another name, or abandon it: netq change delete ${f.name}`,
  ),
  'change-not-passed': defineMessage(
    { name: safeTextSchema },
    (f) =>
      `Change ${f.name} did not pass, and a new snapshot would hide why. Nothing was changed. Delete it or, after a repair, run: netq change end ${f.name} again`,
  ),
  'configuration-outdated': fixedMessage(
    'The configuration is being changed on another server, or this server lags behind the master. Nothing was changed. Try again, on the master.',
  ),
  'join-not-listed': defineMessage(
    { server: safeTextSchema },
    (f) =>
      `${f.server} is not in the server list. Nothing was changed. To add it, name all three servers: netq setup join <ip-master> <ip-replica> <ip-replica>`,
  ),
  'join-not-needed': defineMessage(
    { server: safeTextSchema },
    (f) => `${f.server} has joined already. Nothing was changed. To see it: netq config ts show server`,
  ),
  'join-as-first': defineMessage(
    { server: safeTextSchema },
    (f) =>
      `${f.server} is first in the server list, where an empty server cannot join. Nothing was changed. First enter the list with the master first: netq config ts add server`,
  ),
  'join-withdrawn': fixedMessage(
    'The server list that this line was made for is no longer pending. Nothing was changed. To start again, run on a server of the cluster: netq setup join <ip-master> <ip-replica> <ip-replica>',
  ),
  'join-default-hostname': defineMessage(
    { hostname: safeTextSchema },
    (f) =>
      `This machine has the default hostname ${f.hostname}, which its agent cannot own. Nothing was changed. Give it a name, and run the line again.`,
  ),
  'join-hostname-taken': defineMessage(
    { hostname: safeTextSchema },
    (f) =>
      `The hostname ${f.hostname} belongs to another node. Nothing was changed. Rename this machine or decommission that node, and run the line again.`,
  ),
  'join-other-machine': defineMessage(
    { server: safeTextSchema },
    (f) =>
      `This line is for ${f.server}, and another machine answers at that address. This server has not joined, and the line is still valid.`,
  ),
  'join-unverified': defineMessage(
    { server: safeTextSchema, problem: safeTextSchema },
    (f) =>
      `The cluster cannot verify ${f.server} on port 9001, so this server has not joined, and the line is still valid. ${f.problem}`,
  ),
  'no-downloads': fixedMessage(
    'This server has no agent packages of its version. Nothing was changed. Install netq-downloads, which this builds: npm run deb -- --downloads',
  ),
  'own-address-unknown': fixedMessage(
    'This server cannot tell at which address the nodes reach it. Nothing was changed. Run: netq setup node address <ip>',
  ),
  'still-leaving': fixedMessage(
    'This server is still leaving its previous cluster. Nothing was changed. Run the command again when that completes. To see its progress: netq config ts show server config',
  ),
  'change-under-way': fixedMessage('Another change is in progress on this server. Nothing was changed'),
  'restore-under-way': fixedMessage(
    'Another restore is in progress. Nothing was changed. Run the command again when it has finished',
  ),
  'drill-needs-spare': defineMessage(
    { uses: textListSchema },
    (f) =>
      `A drill would silence this server, which is in use: it has ${f.uses.join(', ')}. Nothing was changed. Run the drill on a newly installed standalone server`,
  ),
  'drill-held': fixedMessage(
    'This server holds a restore drill, and must contact nothing. Nothing was changed. To end the drill first: netq config ts del drill',
  ),
  'no-drill': fixedMessage('This server holds no restore drill. Nothing was changed'),
  'in-no-cluster': fixedMessage('the server is not a member of a cluster'),
  'not-taken-over': defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'not-asked-for': fixedMessage('the change is no longer pending'),
}

/** The request will succeed if the client repeats it. */
const retryRequired = {
  'starting-anew': defineMessage({ why: safeTextSchema }, (f) => `cts-auth is restarting: ${f.why}`),
}

/** Something that the request depends on is unavailable. */
const unavailable = {
  'backups-unreadable': defineMessage(
    { directory: safeTextSchema, failure: optionalField(safeNameSchema) },
    (f) =>
      `Cannot list the backups: ${describeDirectoryFault(f)}. Nothing was changed. Check its disk or file server.`,
  ),
  'change-not-evaluated': defineMessage(
    { name: safeTextSchema, problem: safeTextSchema },
    (f) =>
      `Change ${f.name} could not be evaluated: ${f.problem}. No report was stored. Try another server, or abandon it: netq change delete ${f.name}`,
  ),
  'change-still-silenced': defineMessage(
    { name: safeTextSchema, problem: safeTextSchema },
    (f) =>
      `Change ${f.name} has ended, but its silence may remain: ${f.problem}. To end that too, run: netq change end ${f.name}`,
  ),
  'read-access-unknown': fixedMessage(
    'This server cannot tell who may read, because its Redis is down or has no data yet. To see the recovery status, run on it: netq config ts show server config',
  ),
  'settings-outdated': fixedMessage(
    "This server's Redis is down or has no link to the master, so its settings may be outdated. Nothing was changed. Run the command on another server",
  ),
  'no-master': noMasterMessage('restore'),
  'nobody-to-keep-it': noMasterMessage('save the setting'),
  'no-writes': defineMessage(
    { why: safeTextSchema },
    (f) =>
      `The master is not accepting writes: ${f.why}. Nothing was changed. For details: netq config ts check`,
  ),
  'baseline-not-edited': defineMessage(
    { problem: safeTextSchema },
    (f) =>
      `Cannot change the baseline: ${stripPeriod(f.problem)}. Nothing was changed. Try again, and if it fails again, run: netq config ts check`,
  ),
  'not-restored': defineMessage(
    { problem: safeTextSchema },
    (f) => `${stripPeriod(f.problem)}. Nothing was changed`,
  ),
  failed: defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  'no-past': defineMessage(
    { command: safeTextSchema.optional() },
    ({ command = 'sudo systemctl start netq-history' }) =>
      `This server has no history because netq-history has never run on it. To start it: ${command}`,
  ),
  'history-format-newer': defineMessage(
    { found: numberFactSchema, supported: numberFactSchema },
    (f) =>
      `The history on this server has format version ${f.found}, and this release of netq reads up to version ${f.supported}. It is intact, but cannot be queried or extended. Upgrade netq on this server, or query another server`,
  ),
  'history-not-migrated': defineMessage(
    { found: numberFactSchema, supported: numberFactSchema },
    (f) =>
      `The history on this server has format version ${f.found}, and netq-history has not finished migrating it to version ${f.supported}. Try again later, or query another server. For details, see /var/log/cts/netq-history.log`,
  ),
}

const errorTemplates = {
  ...withHttpStatus(400, badRequest),
  ...withHttpStatus(401, unauthorized),
  ...withHttpStatus(403, forbidden),
  ...withHttpStatus(404, notFound),
  ...withHttpStatus(409, conflicts),
  ...withHttpStatus(HTTP_RETRY_STATUS, retryRequired),
  ...withHttpStatus(503, unavailable),
  ...settingErrors,
}

/**
 * The reasons that a request is rejected, leaving everything unchanged. A message may lack its final period,
 * which the caller adds (see ensurePeriod).
 */
export const apiErrors = defineCatalog(errorTemplates)

export type ErrorValue = CatalogValue<typeof apiErrors>

export const errorCodeToHttpStatus = (code: ErrorValue['code']): number => errorTemplates[code].status

/** A request was rejected for a cataloged reason, and nothing was changed. */
export class ApiError extends UserError {
  readonly reason: ErrorValue

  constructor(reason: ErrorValue, options?: ErrorOptions) {
    super(apiErrors.format(reason), options)
    this.reason = reason
  }
}
