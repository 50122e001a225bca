import { pluralize, stripPeriod } from '../../text/format/prose.ts'
import { TIME_OR_SNAPSHOT_EXAMPLES } from '../../text/parse/time.ts'
import { nameList, numberFact, optional, safeName, safeText, textList } from '../schemas.ts'
import { toLimitLabel } from '../settings/limits.ts'
import { type CatalogValue, defineCatalog, fixedText, template } from './catalog.ts'
import { UserError } from './exit.ts'
import { HTTP_RETRY_STATUS } from './problem.ts'

const listHint = (plural: string, keyword: string) =>
  `Nothing was changed. To list the ${plural}: netq config ts show ${keyword}`
const unknownSetting = (noun: string, plural: string, keyword: string) =>
  template({ name: safeText }, (f) => `Unknown ${noun} ${f.name}. ${listHint(plural, keyword)}`)
const duplicateSetting = (noun: string, plural: string, keyword: string) =>
  template({ name: safeText }, (f) => `${noun} ${f.name} already exists. ${listHint(plural, keyword)}`)
const tooManySettings = (plural: string, keyword: string) =>
  fixedText(
    `The limit of 100 ${plural} has been reached. Nothing was changed. To delete one: netq config ts del ${keyword} <name>`,
  )
/** The message for an action that needs a master when there is none. */
export const noMasterMessage = (action: string) =>
  fixedText(
    `Cannot ${action}: the cluster has no master. Nothing was changed. To check the servers: netq config ts show server`,
  )

const badRequest = {
  /** `problem` is the parser's own message. */
  malformed: template({ problem: safeText }, (f) => f.problem),
  'addresses-missing': fixedText('No server addresses were given. Nothing was changed.'),
  'bad-addresses': template({ problem: safeText }, (f) => f.problem),
  'not-this-server': template(
    { order: textList, own: textList },
    (f) =>
      `None of ${f.order.join(', ')} is an address of this server (${f.own.join(', ')}). Nothing was changed. Run the command on one of the three listed servers`,
  ),
  'bad-fingerprint': template(
    { fingerprint: safeText },
    (f) =>
      `Invalid certificate fingerprint ${f.fingerprint}: give at least its first 8 bytes, such as 0A:1B:2C:3D:4E:5F:60:71. Nothing was changed`,
  ),
  'host-missing': fixedText('No hostname was given. Nothing was changed.'),
  'bad-agent-fingerprint': template(
    { fingerprint: safeText },
    (f) =>
      `Invalid agent fingerprint ${f.fingerprint}: expected a value such as 3F0A-915C-D277-08EE. Nothing was changed. To see an agent's fingerprint, run on its node: netq config show server`,
  ),
  'fingerprint-of-several': template(
    { hostname: safeText },
    (f) =>
      `A fingerprint identifies a single agent, so it cannot be used with the pattern ${f.hostname}. Nothing was changed.`,
  ),
  'bad-choice': fixedText('The enrollment mode must be open, token or approve. Nothing was changed.'),
  'bad-clear-text': fixedText('The clear-text setting must be allowed or refused. Nothing was changed.'),
  'file-missing': fixedText('No file was given. Nothing was changed.'),
  'not-listed': fixedText(
    'The console can only restore backups listed by `netq config ts show backups`. Nothing was changed.',
  ),
  'no-severity': template(
    { severity: safeText, known: textList },
    (f) => `Unknown severity ${f.severity}. Valid severities: ${f.known.join(', ')}`,
  ),
  'no-type': template(
    { type: safeText, known: textList },
    (f) => `Unknown event type ${f.type}. Valid types: ${f.known.join(', ')}`,
  ),
  'silence-past': fixedText('The end of the silence must be in the future. Nothing was changed'),
  'silence-long': fixedText(
    'A silence can last at most one year. Nothing was changed. To drop events permanently, add a filter with output None',
  ),
  'token-missing': fixedText('No name was given. Nothing was changed.'),
  'bad-token-name': fixedText(
    'A token name must be 1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit. Nothing was changed.',
  ),
  'bad-suppression': fixedText(
    'A suppression name must be 1 to 64 letters, digits, dots, dashes or underscores. Nothing was changed.',
  ),
  'bad-validation': fixedText(
    'A validation name must be 1 to 64 letters, digits, dots, dashes or underscores. Nothing was changed.',
  ),
  'often-validation': fixedText('The validation interval must be at least one minute. Nothing was changed.'),
  'bad-moment-name': fixedText(
    'A snapshot name must be 1 to 64 letters, digits, dots, dashes or underscores, must start with a letter, and cannot be `now`. Nothing was changed.',
  ),
  'bad-moment': fixedText('The time of a snapshot cannot be in the future. Nothing was changed.'),
  'no-limit': template(
    { known: textList },
    (f) => `Unknown limit. Nothing was changed. Valid limits: ${f.known.map(toLimitLabel).join(', ')}`,
  ),
  'no-limit-of-table': template(
    { known: textList },
    (f) =>
      `Unknown table, or this limit cannot be set per table. Nothing was changed. Per-table limits: ${f.known.map(toLimitLabel).join(', ')}`,
  ),
  'bad-limit': fixedText('A limit must be an integer from 1 to 1000000000. Nothing was changed.'),
  mistakes: template({ mistakes: textList }, (f) => {
    // A file in the wrong format has an error on every line.
    const more = f.mistakes.length > 5 ? `... and ${pluralize(f.mistakes.length - 5, 'more error')}\n` : ''
    const first = f.mistakes.slice(0, 5).map((mistake) => `${mistake}\n`)
    return `${first.join('')}${more}Nothing was changed.`
  }),
  // Queries.
  'bad-argument': template({ problem: safeText }, (f) => f.problem),
  'no-ip': template(
    { word: safeText },
    (f) => `Cannot trace: ${JSON.stringify(f.word)} is not an IP address`,
  ),
  'not-routed': template({ ip: safeText }, (f) => `Cannot trace: ${f.ip} is not a routable unicast address`),
  'no-time': template(
    { word: safeText },
    (f) => `Invalid time "${f.word}". Expected ${TIME_OR_SNAPSHOT_EXAMPLES}`,
  ),
  'times-to-come': template(
    { now: safeText },
    (f) => `Invalid time range: both times are in the future (the server time is ${f.now})`,
  ),
  'time-to-come': template({ time: safeText }, (f) => `Invalid time: ${f.time} is in the future`),
  'not-earlier': template(
    { time: safeText, at: safeText },
    (f) => `Cannot compare: ${f.time} is not earlier than ${f.at}`,
  ),
  'same-times': fixedText('Invalid time range: the start and end are the same'),
  'before-the-past': template(
    { time: safeText, since: optional(safeText) },
    (f) =>
      `No history for ${f.time}: ${f.since === undefined ? 'this server has only just started recording history' : `history on this server starts at ${f.since}`}`,
  ),
  'no-test': template(
    { test: safeText, tests: textList },
    (f) => `Unknown test ${f.test}. Available tests: ${f.tests.join(', ')}`,
  ),
  'no-test-left': template(
    { tests: textList },
    (f) => `The selection excludes every test. Available tests: ${f.tests.join(', ')}`,
  ),
  'numbered-alone': fixedText('The numbered option cannot be combined with explain or against'),
  'takes-long': template(
    { limit: safeText },
    (f) =>
      `The query was canceled because it exceeded the limit of ${f.limit}. Query a single host or narrow the query`,
  ),
  'bad-query': template({ problem: safeText }, (f) => {
    const hint =
      'List the tables with netq query show tables. To list the columns of one: netq query show fields <table>'
    const isUnknown = /^no such (table|column): [\w.]+$/.test(f.problem)
    return `Invalid query: ${f.problem}${isUnknown ? `. ${hint}` : ''}`
  }),
  'only-select': fixedText(
    'Only SELECT is allowed: queries are read-only and cannot access files. Nothing was changed',
  ),
  'no-table': template(
    { table: safeText },
    (f) => `Unknown table ${f.table}. To list the tables: netq query show tables`,
  ),
  'long-to-follow': fixedText('The result is too large to watch. Query a single host or narrow the query'),
  'only-now': fixedText('Only the current state can be watched. Remove the time argument'),
  'many-changes': fixedText('Too many changes to scan in one query. Query a single host or table'),
  'many-samples': template(
    { samples: numberFact, interfaces: numberFact },
    (f) =>
      `Too much data to aggregate (about ${f.samples} samples from ${pluralize(f.interfaces, 'interface')}). Specify a host, an interface or a shorter time range`,
  ),
}

const forbidden = {
  'not-an-administrator': template(
    { command: safeText },
    (f) =>
      `${f.command} requires root or membership in the netq group; run it again with sudo. Nothing was changed.`,
  ),
  // Web console.
  'not-logged-in': fixedText('Your session has ended. Log in again. Nothing was changed.'),
  'may-only-look': template(
    { user: safeText, command: safeText },
    (f) =>
      `${f.user} has read-only access. ${f.command} requires logging in on this server as a member of the netq group, and logging in again after cts-auth restarts. Nothing was changed`,
  ),
}

const notFound = {
  'no-question': template(
    { method: safeName, path: safeText },
    (f) => `Route ${f.method}:${f.path} not found`,
  ),
  'no-server': template(
    { server: safeText, servers: nameList },
    (f) =>
      `${f.server} is not a member of this cluster (${f.servers.join(', ')}). To list the servers: netq config ts show server`,
  ),
  'no-other-server': template({ server: safeText }, (f) => `${f.server} is not a peer of this server`),
  'not-to-be-trusted': template(
    { server: safeText },
    (f) =>
      `${f.server} is not a configured peer of this server. Nothing was changed. To list the servers: netq config ts show server`,
  ),
  'no-backup': template(
    { file: safeText },
    (f) =>
      `${f.file} is neither a backup on this server nor an absolute path. Nothing was changed. To list the backups: netq config ts show backups`,
  ),
  'no-integration': template(
    { name: safeText, known: textList },
    (f) => `Unknown integration ${f.name}. Nothing was sent. Configured integrations: ${f.known.join(', ')}`,
  ),
  'no-filter': template(
    { name: safeText, known: textList },
    (f) => `Unknown filter ${f.name}. Nothing was changed. Configured filters: ${f.known.join(', ')}`,
  ),
  'nothing-called': template(
    { what: safeText, name: safeText, known: textList },
    (f) =>
      `Unknown ${f.what} ${f.name}. Nothing was changed. ${f.known.length === 0 ? `No ${f.what} is configured` : `Configured: ${f.known.join(', ')}`}`,
  ),
  'no-token': unknownSetting('API token', 'tokens', 'api-token'),
  'no-moment': unknownSetting('snapshot', 'snapshots', 'snapshot'),
  'no-check': template(
    { check: safeText, known: textList },
    (f) => `Unknown check ${f.check}. Nothing was changed. Available checks: ${f.known.join(', ')}`,
  ),
  'no-suppression': unknownSetting('suppression', 'suppressions', 'suppression'),
  'no-validation': template(
    { name: safeText },
    (f) =>
      `There is no user-defined validation named ${f.name}. Nothing was changed. To list the validations: netq config ts show validation`,
  ),
  'large-blueprint': fixedText(
    'The blueprint exceeds the limit of one million characters. Nothing was changed.',
  ),
  'no-enrolment-token': unknownSetting('enrollment token', 'tokens', 'enrollment'),
  'no-log-level': fixedText('No log level is set. Nothing was changed'),
  'no-syslog-server': fixedText('No syslog server is set. Nothing was changed'),
  'unknown-question': template(
    { question: safeText },
    (f) =>
      `This server does not support the query "${f.question}": the netq client and netqd are different versions`,
  ),
}

/** The request conflicts with the current state. */
const conflicts = {
  'clear-text-needs': template(
    { servers: textList },
    (f) =>
      `Cannot refuse clear text until all servers are healthy and support TLS: ${f.servers.join(' and ')} ${f.servers.length === 1 ? 'is' : 'are'} not ready. Check netq config ts show server, and upgrade any older servers. Nothing was changed.`,
  ),
  'several-new': template(
    { added: nameList, order: nameList },
    (f) =>
      `Only one server can be replaced at a time, but ${f.added.join(' and ')} are new. The current servers are ${f.order.join(' ')}. Nothing was changed`,
  ),
  'new-first': template(
    { server: safeName },
    (f) =>
      `${f.server} is a new server and cannot be listed first. Nothing was changed. List it second or third, then change the order afterward`,
  ),
  'of-another-type': template(
    { name: safeText, type: safeText },
    (f) =>
      `An integration named ${f.name} already exists with type ${f.type}. Nothing was changed. Choose another name`,
  ),
  'in-use': template(
    { name: safeText, filters: textList },
    (f) =>
      `${f.name} is still used by ${f.filters.length === 1 ? 'filter' : 'filters'} ${f.filters.join(', ')}. Nothing was changed. Change or delete ${f.filters.length === 1 ? 'it' : 'them'} first, for example: netq config ts del notifier filter ${f.filters[0]}`,
  ),
  'token-taken': duplicateSetting('API token', 'tokens', 'api-token'),
  'many-tokens': tooManySettings('API tokens', 'api-token'),
  'moment-taken': template(
    { name: safeText },
    (f) =>
      `Snapshot ${f.name} already exists. Nothing was changed. To reuse the name, delete it first: netq config ts del snapshot ${f.name}`,
  ),
  'many-moments': tooManySettings('snapshots', 'snapshot'),
  'suppression-taken': duplicateSetting('Suppression', 'suppressions', 'suppression'),
  'many-suppressions': tooManySettings('suppressions', 'suppression'),
  'validation-taken': duplicateSetting('Validation', 'validations', 'validation'),
  'many-validations': tooManySettings('validations', 'validation'),
  'enrolment-token-taken': duplicateSetting('Enrollment token', 'tokens', 'enrollment'),
  'many-enrolment-tokens': tooManySettings('enrollment tokens', 'enrollment-token'),
  'test-not-taken': template(
    { name: safeText, problem: safeText },
    (f) => `The test notification to ${f.name} failed: ${f.problem}`,
  ),
  'still-leaving': fixedText(
    'This server is still leaving its previous cluster. Nothing was changed. Run the command again when it has left. To see its progress: netq config ts show server config',
  ),
  'change-under-way': fixedText('Another change is in progress on this server. Nothing was changed'),
  'restore-under-way': fixedText(
    'Another restore is in progress. Nothing was changed. Run the command again when it has finished',
  ),
  'in-no-cluster': fixedText('the server is not a member of a cluster'),
  'not-taken-over': template({ problem: safeText }, (f) => f.problem),
  'not-asked-for': fixedText('the change is no longer pending'),
}

/** The request will succeed if the client repeats it. */
const retryRequired = {
  'starting-anew': template({ why: safeText }, (f) => `cts-auth is restarting: ${f.why}`),
}

/** Something that the request depends on is unavailable. */
const unavailable = {
  'no-master': noMasterMessage('restore'),
  'nobody-to-keep-it': noMasterMessage('save the setting'),
  'no-writes': template(
    { why: safeText },
    (f) =>
      `The master is not accepting writes: ${f.why}. Nothing was changed. For details: netq config ts check`,
  ),
  'not-restored': template({ problem: safeText }, (f) => `${stripPeriod(f.problem)}. Nothing was changed`),
  failed: template({ problem: safeText }, (f) => f.problem),
  'no-past': fixedText(
    'This server has no history because netq-history has never run on it. To start it: sudo systemctl start netq-history',
  ),
  'history-format-newer': template(
    { found: numberFact, supported: numberFact },
    (f) =>
      `The history on this server has format version ${f.found}, and this release of netq reads up to version ${f.supported}. It is intact, but cannot be queried or extended. Upgrade netq on this server, or query another server`,
  ),
  'history-not-migrated': template(
    { found: numberFact, supported: numberFact },
    (f) =>
      `The history on this server has format version ${f.found}, and netq-history has not finished migrating it to version ${f.supported}. Try again later, or query another server. For details: journalctl -u netq-history`,
  ),
}

/**
 * The reasons that a request is rejected, leaving everything unchanged. A message may lack its final period,
 * which the caller adds (see ensurePeriod).
 */
export const apiErrors = defineCatalog({
  ...{ ...badRequest, ...forbidden, ...notFound },
  ...{ ...conflicts, ...retryRequired, ...unavailable },
})

export type ErrorValue = CatalogValue<typeof apiErrors>

const HTTP_STATUSES = [
  [badRequest, 400],
  [forbidden, 403],
  [notFound, 404],
  [conflicts, 409],
  [retryRequired, HTTP_RETRY_STATUS],
  [unavailable, 503],
] as const
export const errorCodeToHttpStatus = (code: ErrorValue['code']) =>
  HTTP_STATUSES.find(([codes]) => Object.hasOwn(codes, code))![1]

/** A request was rejected for a cataloged reason, and nothing was changed. */
export class ApiError extends UserError {
  readonly reason: ErrorValue

  constructor(reason: ErrorValue, options?: ErrorOptions) {
    super(apiErrors.format(reason), options)
    this.reason = reason
  }
}
