import { pluralize } from '../../text/format/plural.ts'
import { stripPeriod } from '../../text/format/punctuate.ts'
import { TIME_OR_SNAPSHOT_EXAMPLES } from '../../text/parse/time.ts'
import { HTTP_RETRY_STATUS } from '../protocol/local-api.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  nameList,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
  textList,
} from './catalog.ts'
import { UserError } from './exit.ts'

/** Who asks is wrong. */
const badRequest = {
  /** What it was asked is not well formed; the words are those of whoever reads it. */
  malformed: template({ problem: safeText }, (f) => f.problem),
  'addresses-missing': fixedText('The addresses are missing. Nothing was changed.'),
  'bad-addresses': template({ problem: safeText }, (f) => f.problem),
  'not-this-server': template(
    { order: textList, own: textList },
    (f) =>
      `None of ${f.order.join(', ')} is an address of this server (${f.own.join(', ')}). Nothing was changed. Run the command on one of the three servers, with its own address among them`,
  ),
  'bad-fingerprint': template(
    { fingerprint: safeText },
    (f) =>
      `${f.fingerprint} names no certificate: that takes the first 8 pairs of its fingerprint at least, such as 0A:1B:2C:3D:4E:5F:60:71. Nothing was changed`,
  ),
  'host-missing': fixedText('The name of the host is missing. Nothing was changed.'),
  'bad-agent-fingerprint': template(
    { fingerprint: safeText },
    (f) =>
      `${f.fingerprint} is no fingerprint of an agent, such as 3F0A-915C-D277-08EE. Nothing was changed. The agent's own is said by, on its node: netq config show server`,
  ),
  'fingerprint-of-several': template(
    { hostname: safeText },
    (f) => `A fingerprint is of one agent, and ${f.hostname} may be several. Nothing was changed.`,
  ),
  'bad-choice': fixedText('Enrolment is open, token or approve. Nothing was changed.'),
  'bad-clear-text': fixedText('Clear text is allowed or refused. Nothing was changed.'),
  'file-missing': fixedText('The file is missing. Nothing was changed.'),
  'not-listed': fixedText(
    'The console restores only what `netq config ts show backups` lists. Nothing was changed.',
  ),
  'no-severity': template(
    { severity: safeText, known: textList },
    (f) => `There is no severity ${f.severity}. It is one of ${f.known.join(', ')}`,
  ),
  'no-type': template(
    { type: safeText, known: textList },
    (f) => `There is no type ${f.type}. It is one of ${f.known.join(', ')}`,
  ),
  'silence-past': fixedText('The end of that silence is past. Nothing was changed. Give it a later end'),
  'silence-long': fixedText(
    'A silence lasts for a year at most. Nothing was changed. For longer use a filter with output None',
  ),
  'token-missing': fixedText('The name is missing. Nothing was changed.'),
  'bad-token-name': fixedText(
    'The name of a token has 1 to 64 letters, digits, dots, dashes and underscores, and begins with a letter or a digit. Nothing was changed.',
  ),
  'bad-suppression': fixedText(
    'A suppression has a name of 1 to 64 letters, digits, dots, dashes and underscores. Nothing was changed.',
  ),
  'bad-validation': fixedText(
    'A validation has a name of 1 to 64 letters, digits, dots, dashes and underscores. Nothing was changed.',
  ),
  'often-validation': fixedText('A check is made once a minute at most. Nothing was changed.'),
  'bad-moment-name': fixedText(
    'The name of a moment has 1 to 64 letters, digits, dots, dashes and underscores, begins with a letter, and is not `now`. Nothing was changed.',
  ),
  'bad-moment': fixedText('A moment that gets a name is not in the future. Nothing was changed.'),
  'no-limit': template(
    { known: textList },
    (f) => `There is no limit of that name. Nothing was changed. There are: ${f.known.join(', ')}`,
  ),
  'no-limit-of-table': template(
    { known: textList },
    (f) => `No table has this limit for itself. Nothing was changed. Tables can have: ${f.known.join(', ')}`,
  ),
  'bad-limit': fixedText('A limit is a whole number, 1 to 1000000000. Nothing was changed.'),
  mistakes: template({ mistakes: textList }, (f) => {
    // A file of another kind has one in each line.
    const more = f.mistakes.length > 5 ? `... and ${f.mistakes.length - 5} mistakes more\n` : ''
    const first = f.mistakes.slice(0, 5).map((mistake) => `${mistake}\n`)
    return `${first.join('')}${more}Nothing was changed.`
  }),
  // Of a question.
  'bad-argument': template({ problem: safeText }, (f) => f.problem),
  'no-ip': template(
    { word: safeText },
    (f) => `${JSON.stringify(f.word)} is no IP address, so nothing was traced`,
  ),
  'not-routed': template(
    { ip: safeText },
    (f) =>
      `${f.ip} is no address of one host in the network, so nothing was traced. Name one that packets are routed to`,
  ),
  'no-time': template(
    { word: safeText },
    (f) => `"${f.word}" is no time, so nothing was looked up. A time is ${TIME_OR_SNAPSHOT_EXAMPLES}`,
  ),
  'times-to-come': template(
    { now: safeText },
    (f) => `both times are in the future (it is ${f.now} here), so nothing was looked up`,
  ),
  'time-to-come': template({ time: safeText }, (f) => `${f.time} is still to come, so nothing was looked up`),
  'not-earlier': template(
    { time: safeText, at: safeText },
    (f) => `${f.time} is not before ${f.at}, so nothing was compared`,
  ),
  'same-times': fixedText('both times are the same, so nothing was looked up'),
  'before-the-past': template(
    { time: safeText, since: optional(safeText) },
    (f) =>
      `The past ${f.since === undefined ? 'begins to be kept just now' : `is kept since ${f.since}`} on this server, so nothing is known of ${f.time}`,
  ),
  'no-test': template(
    { test: safeText, tests: textList },
    (f) => `There is no test ${f.test}, so nothing was judged. The tests are ${f.tests.join(', ')}`,
  ),
  'no-test-left': template(
    { tests: textList },
    (f) => `That leaves no test, so nothing was judged. The tests are ${f.tests.join(', ')}`,
  ),
  'numbered-alone': fixedText(
    'The numbered form has no place for what explain and against say, so nothing was judged. Leave out one of them',
  ),
  'takes-long': template(
    { limit: safeText },
    (f) => `That takes more than ${f.limit} to answer, so it was given up. Ask of one host, or for less`,
  ),
  'bad-query': template({ problem: safeText }, (f) => {
    const there = 'To see what there is: netq query show tables, and netq query show fields <table>'
    const isUnknown = /^no such (table|column): [\w.]+$/.test(f.problem)
    return `The query is not understood: ${f.problem}${isUnknown ? `. ${there}` : ''}`
  }),
  'only-select': fixedText(
    'Only SELECT is allowed, as a query changes nothing and knows of no files. Nothing was changed',
  ),
  'no-table': template(
    { table: safeText },
    (f) => `There is no table ${f.table}. To see them: netq query show tables`,
  ),
  'long-to-follow': fixedText('That answer is too long to be followed. Ask of one host, or for less'),
  'only-now': fixedText('Only how it is now can be followed, so nothing was looked up. Leave out the time'),
  'many-changes': fixedText(
    'That is too much to look through at once, so nothing is shown. Ask for one host, or for one table',
  ),
  'many-samples': template(
    { samples: numberFact, interfaces: numberFact },
    (f) =>
      `that is about ${f.samples} samples of ${pluralize(f.interfaces, 'interface')}, more than can be added up at once: name a host or an interface, or a shorter time`,
  ),
}

/** Who asks may not. */
const forbidden = {
  'not-an-administrator': template(
    { command: safeText },
    (f) => `${f.command} needs root or the group netq: type it again with sudo. Nothing was changed.`,
  ),
  // In the console.
  'not-logged-in': fixedText('You are not logged in any more: log in again. Nothing was changed.'),
  'may-only-look': template(
    { user: safeText, command: safeText },
    (f) =>
      `${f.user} may look, and not change anything: ${f.command} takes a log-in on this server with an account of its group netq, and another one when cts-auth has restarted. Nothing was changed`,
  ),
}

/** What is named is not there. */
const notFound = {
  'no-question': template(
    { method: safeName, path: safeText },
    (f) => `Route ${f.method}:${f.path} not found`,
  ),
  'no-server': template(
    { server: safeText, servers: nameList },
    (f) =>
      `${f.server} is not a server of this cluster, which has ${f.servers.join(', ')}. To see them all: netq config ts show server`,
  ),
  'no-other-server': template({ server: safeText }, (f) => `${f.server} is no other server of this cluster`),
  'not-to-be-trusted': template(
    { server: safeText },
    (f) =>
      `This server was told of no other server ${f.server}. Nothing was changed. To see those that it knows: netq config ts show server`,
  ),
  'no-backup': template(
    { file: safeText },
    (f) =>
      `${f.file} is no backup of this server, and no path that begins with /. Nothing was changed. To see those that there are: netq config ts show backups`,
  ),
  'no-integration': template(
    { name: safeText, known: textList },
    (f) => `There is no integration ${f.name}. Nothing was sent. There are: ${f.known.join(', ')}`,
  ),
  'no-filter': template(
    { name: safeText, known: textList },
    (f) => `There is no filter ${f.name}. Nothing was changed. The filters are ${f.known.join(', ')}`,
  ),
  'nothing-called': template(
    { what: safeText, name: safeText, known: textList },
    (f) =>
      `There is no ${f.what} called ${f.name}. Nothing was changed. ${f.known.length === 0 ? `No ${f.what} is configured` : `There are: ${f.known.join(', ')}`}`,
  ),
  'no-token': template(
    { name: safeText },
    (f) => `There is no token ${f.name}. Nothing was changed. To see them: netq config ts show api-token`,
  ),
  'no-moment': template(
    { name: safeText },
    (f) => `No moment is called ${f.name}. Nothing was changed. To see them: netq config ts show moment`,
  ),
  'no-check': template(
    { check: safeText, known: textList },
    (f) => `There is no check ${f.check}. Nothing was changed. There are: ${f.known.join(', ')}`,
  ),
  'no-suppression': template(
    { name: safeText },
    (f) =>
      `There is no suppression ${f.name}. Nothing was changed. To see them: netq config ts show suppression`,
  ),
  'no-validation': template(
    { name: safeText },
    (f) =>
      `No operator has added a validation ${f.name}. Nothing was changed. To see them: netq config ts show validation`,
  ),
  'large-blueprint': fixedText('The blueprint has more than a million letters. Nothing was changed.'),
  'no-enrolment-token': template(
    { name: safeText },
    (f) =>
      `There is no enrolment token ${f.name}. Nothing was changed. To see them: netq config ts show enrolment`,
  ),
  'no-log-level': fixedText('No log level is set. Nothing was changed'),
  'no-syslog-server': fixedText('No syslog server is set. Nothing was changed'),
  'unknown-question': template(
    { question: safeText },
    (f) =>
      `this server has nothing called "${f.question}" to show: netq here and netqd there are of different versions`,
  ),
}

/** What is so now does not go with it. */
const conflicts = {
  'clear-text-needs': template(
    { servers: textList },
    (f) =>
      `Clear text can be refused once all servers are in order and offer TLS, and ${f.servers.join(' and ')} ${f.servers.length === 1 ? 'is not there' : 'are not there'} yet: see netq config ts show server, and upgrade what is older. Nothing was changed.`,
  ),
  'several-new': template(
    { added: nameList, order: nameList },
    (f) =>
      `${f.added.join(' and ')} are new, and only one server can be replaced at a time: the servers are ${f.order.join(' ')}. Nothing was changed`,
  ),
  'new-first': template(
    { server: safeName },
    (f) =>
      `${f.server} is new and cannot be the first. Nothing was changed. Put it second or third, and change the order after`,
  ),
  'of-another-type': template(
    { name: safeText, type: safeText },
    (f) => `${f.name} is an integration of type ${f.type}. Nothing was changed. Take another name`,
  ),
  'in-use': template(
    { name: safeText, filters: textList },
    (f) =>
      `${f.filters.length === 1 ? 'The filter' : 'The filters'} ${f.filters.join(', ')} ${f.filters.length === 1 ? 'uses' : 'use'} ${f.name}: ` +
      `change that first. Nothing was changed. E.g.: netq config ts del notifier filter ${f.filters[0]}`,
  ),
  'token-taken': template(
    { name: safeText },
    (f) =>
      `There is a token ${f.name} already. Nothing was changed. To see them: netq config ts show api-token`,
  ),
  'many-tokens': fixedText(
    'There are 100 tokens already. Nothing was changed. To delete one: netq config ts del api-token <name>',
  ),
  'moment-taken': template(
    { name: safeText },
    (f) =>
      `There is a moment ${f.name} already. Nothing was changed. To have it name another one: netq config ts del moment ${f.name}`,
  ),
  'many-moments': fixedText(
    '100 moments have names already. Nothing was changed. To delete one: netq config ts del moment <name>',
  ),
  'suppression-taken': template(
    { name: safeText },
    (f) =>
      `There is a suppression ${f.name} already. Nothing was changed. To see them: netq config ts show suppression`,
  ),
  'many-suppressions': fixedText(
    'There are 100 suppressions already. Nothing was changed. To delete one: netq config ts del suppression <name>',
  ),
  'validation-taken': template(
    { name: safeText },
    (f) =>
      `There is a validation ${f.name} already. Nothing was changed. To see them: netq config ts show validation`,
  ),
  'many-validations': fixedText(
    'There are 100 validations already. Nothing was changed. To delete one: netq config ts del validation <name>',
  ),
  'enrolment-token-taken': template(
    { name: safeText },
    (f) =>
      `There is an enrolment token ${f.name} already. Nothing was changed. To see them: netq config ts show enrolment`,
  ),
  'many-enrolment-tokens': fixedText(
    'There are 100 enrolment tokens already. Nothing was changed. To delete one: netq config ts del enrolment-token <name>',
  ),
  'test-not-taken': template(
    { name: safeText, problem: safeText },
    (f) => `${f.name} has not taken the test: ${f.problem}`,
  ),
  'still-leaving': fixedText(
    'This server has still to leave the cluster that it was in. Nothing was changed. Run the command again when it has; what it does is said by: netq config ts show server config',
  ),
  'change-under-way': fixedText('Another change is under way on this server. Nothing was changed'),
  'restore-under-way': fixedText(
    'Another backup is being restored. Nothing was changed; run the command again after that',
  ),
  'in-no-cluster': fixedText('the server that was asked is in no cluster'),
  'not-taken-over': template({ problem: safeText }, (f) => f.problem),
  'not-asked-for': fixedText('it is not asked for any more'),
}

/** Asked for once more it is done. */
const retryRequired = {
  'starting-anew': template({ why: safeText }, (f) => `cts-auth restarts: ${f.why}`),
}

/** Something is missing that it takes. */
const unavailable = {
  'no-master': fixedText(
    'No server is the master now, so nothing can be restored. Nothing was changed; look with: netq config ts show server',
  ),
  'nobody-to-keep-it': fixedText(
    'No server is the master now, and only it can keep that. Nothing was changed; look with: netq config ts show server',
  ),
  'no-writes': template(
    { why: safeText },
    (f) => `The master takes no writes now: ${f.why}. Nothing was changed; look with: netq config ts check`,
  ),
  'not-restored': template({ problem: safeText }, (f) => `${stripPeriod(f.problem)}. Nothing was changed`),
  failed: template({ problem: safeText }, (f) => f.problem),
  'no-past': fixedText(
    'This server keeps no past: netq-history has not run here yet. To start it: sudo systemctl start netq-history',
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
 * Why something is not done, or not answered, that was asked for: nothing was changed. Sentences without the
 * last full stop where a word follows.
 */
export const apiErrors = defineCatalog({
  ...{ ...badRequest, ...forbidden, ...notFound },
  ...{ ...conflicts, ...retryRequired, ...unavailable },
})

export type ErrorValue = CatalogValue<typeof apiErrors>

/** The HTTP status of each. */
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

/** What was asked for is not done, for this reason, and nothing was changed. */
export class ApiError extends UserError {
  readonly reason: ErrorValue

  constructor(reason: ErrorValue) {
    super(apiErrors.format(reason))
    this.reason = reason
  }
}
