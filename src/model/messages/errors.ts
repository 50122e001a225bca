import { pluralize } from '../../text/format/plural.ts'
import { stripPeriod } from '../../text/format/punctuate.ts'
import { TIME_OR_SNAPSHOT_EXAMPLES } from '../../text/parse/time.ts'
import { ASK_AGAIN } from '../protocol/local-api.ts'
import { amount, kind, list, name, names, optional, plain, text, type Value, vocabulary } from './catalog.ts'
import { Refusal } from './exit.ts'

/** Who asks is wrong. */
const wrong = {
  /** What it was asked is not well formed; the words are those of whoever reads it. */
  malformed: kind({ problem: text }, (f) => f.problem),
  'addresses-missing': plain('The addresses are missing. Nothing was changed.'),
  'bad-addresses': kind({ problem: text }, (f) => f.problem),
  'not-this-server': kind(
    { order: list, own: list },
    (f) =>
      `None of ${f.order.join(', ')} is an address of this server (${f.own.join(', ')}). Nothing was changed. Run the command on one of the three servers, with its own address among them`,
  ),
  'bad-fingerprint': kind(
    { fingerprint: text },
    (f) =>
      `${f.fingerprint} names no certificate: that takes the first 8 pairs of its fingerprint at least, such as 0A:1B:2C:3D:4E:5F:60:71. Nothing was changed`,
  ),
  'host-missing': plain('The name of the host is missing. Nothing was changed.'),
  'bad-agent-fingerprint': kind(
    { fingerprint: text },
    (f) =>
      `${f.fingerprint} is no fingerprint of an agent, such as 3F0A-915C-D277-08EE. Nothing was changed. The agent's own is said by, on its node: netq config show server`,
  ),
  'fingerprint-of-several': kind(
    { hostname: text },
    (f) => `A fingerprint is of one agent, and ${f.hostname} may be several. Nothing was changed.`,
  ),
  'bad-choice': plain('Enrolment is open, token or approve. Nothing was changed.'),
  'bad-clear-text': plain('Clear text is allowed or refused. Nothing was changed.'),
  'file-missing': plain('The file is missing. Nothing was changed.'),
  'not-listed': plain(
    'The console restores only what `netq config ts show backups` lists. Nothing was changed.',
  ),
  'no-severity': kind(
    { severity: text, known: list },
    (f) => `There is no severity ${f.severity}. It is one of ${f.known.join(', ')}`,
  ),
  'no-type': kind(
    { type: text, known: list },
    (f) => `There is no type ${f.type}. It is one of ${f.known.join(', ')}`,
  ),
  'silence-past': plain('The end of that silence is past. Nothing was changed. Give it a later end'),
  'silence-long': plain(
    'A silence lasts for a year at most. Nothing was changed. For longer use a filter with output None',
  ),
  'token-missing': plain('The name is missing. Nothing was changed.'),
  'bad-token-name': plain(
    'The name of a token has 1 to 64 letters, digits, dots, dashes and underscores, and begins with a letter or a digit. Nothing was changed.',
  ),
  'bad-suppression': plain(
    'A suppression has a name of 1 to 64 letters, digits, dots, dashes and underscores. Nothing was changed.',
  ),
  'bad-validation': plain(
    'A validation has a name of 1 to 64 letters, digits, dots, dashes and underscores. Nothing was changed.',
  ),
  'often-validation': plain('A check is made once a minute at most. Nothing was changed.'),
  'bad-moment-name': plain(
    'The name of a moment has 1 to 64 letters, digits, dots, dashes and underscores, begins with a letter, and is not `now`. Nothing was changed.',
  ),
  'bad-moment': plain('A moment that gets a name is not in the future. Nothing was changed.'),
  'no-limit': kind(
    { known: list },
    (f) => `There is no limit of that name. Nothing was changed. There are: ${f.known.join(', ')}`,
  ),
  'no-limit-of-table': kind(
    { known: list },
    (f) => `No table has this limit for itself. Nothing was changed. Tables can have: ${f.known.join(', ')}`,
  ),
  'bad-limit': plain('A limit is a whole number, 1 to 1000000000. Nothing was changed.'),
  mistakes: kind({ mistakes: list }, (f) => {
    // A file of another kind has one in each line.
    const more = f.mistakes.length > 5 ? `... and ${f.mistakes.length - 5} mistakes more\n` : ''
    const first = f.mistakes.slice(0, 5).map((mistake) => `${mistake}\n`)
    return `${first.join('')}${more}Nothing was changed.`
  }),
  // Of a question.
  'bad-argument': kind({ problem: text }, (f) => f.problem),
  'no-ip': kind({ word: text }, (f) => `${JSON.stringify(f.word)} is no IP address, so nothing was traced`),
  'not-routed': kind(
    { ip: text },
    (f) =>
      `${f.ip} is no address of one host in the network, so nothing was traced. Name one that packets are routed to`,
  ),
  'no-time': kind(
    { word: text },
    (f) => `"${f.word}" is no time, so nothing was looked up. A time is ${TIME_OR_SNAPSHOT_EXAMPLES}`,
  ),
  'times-to-come': kind(
    { now: text },
    (f) => `both times are in the future (it is ${f.now} here), so nothing was looked up`,
  ),
  'time-to-come': kind({ time: text }, (f) => `${f.time} is still to come, so nothing was looked up`),
  'not-earlier': kind(
    { time: text, at: text },
    (f) => `${f.time} is not before ${f.at}, so nothing was compared`,
  ),
  'same-times': plain('both times are the same, so nothing was looked up'),
  'before-the-past': kind(
    { time: text, since: optional(text) },
    (f) =>
      `The past ${f.since === undefined ? 'begins to be kept just now' : `is kept since ${f.since}`} on this server, so nothing is known of ${f.time}`,
  ),
  'no-test': kind(
    { test: text, tests: list },
    (f) => `There is no test ${f.test}, so nothing was judged. The tests are ${f.tests.join(', ')}`,
  ),
  'no-test-left': kind(
    { tests: list },
    (f) => `That leaves no test, so nothing was judged. The tests are ${f.tests.join(', ')}`,
  ),
  'numbered-alone': plain(
    'The numbered form has no place for what explain and against say, so nothing was judged. Leave out one of them',
  ),
  'takes-long': kind(
    { limit: text },
    (f) => `That takes more than ${f.limit} to answer, so it was given up. Ask of one host, or for less`,
  ),
  'bad-query': kind({ problem: text }, (f) => {
    const there = 'To see what there is: netq query show tables, and netq query show fields <table>'
    const isUnknown = /^no such (table|column): [\w.]+$/.test(f.problem)
    return `The query is not understood: ${f.problem}${isUnknown ? `. ${there}` : ''}`
  }),
  'only-select': plain(
    'Only SELECT is allowed, as a query changes nothing and knows of no files. Nothing was changed',
  ),
  'no-table': kind(
    { table: text },
    (f) => `There is no table ${f.table}. To see them: netq query show tables`,
  ),
  'long-to-follow': plain('That answer is too long to be followed. Ask of one host, or for less'),
  'only-now': plain('Only how it is now can be followed, so nothing was looked up. Leave out the time'),
  'many-changes': plain(
    'That is too much to look through at once, so nothing is shown. Ask for one host, or for one table',
  ),
  'many-samples': kind(
    { samples: amount, interfaces: amount },
    (f) =>
      `that is about ${f.samples} samples of ${pluralize(f.interfaces, 'interface')}, more than can be added up at once: name a host or an interface, or a shorter time`,
  ),
}

/** Who asks may not. */
const forbidden = {
  'not-an-administrator': kind(
    { command: text },
    (f) => `${f.command} needs root or the group netq: type it again with sudo. Nothing was changed.`,
  ),
  // In the console.
  'not-logged-in': plain('You are not logged in any more: log in again. Nothing was changed.'),
  'may-only-look': kind(
    { user: text, command: text },
    (f) =>
      `${f.user} may look, and not change anything: ${f.command} takes a log-in on this server with an account of its group netq, and another one when cts-auth has restarted. Nothing was changed`,
  ),
}

/** What is named is not there. */
const unknown = {
  'no-question': kind({ method: name, path: text }, (f) => `Route ${f.method}:${f.path} not found`),
  'no-server': kind(
    { server: text, servers: names },
    (f) =>
      `${f.server} is not a server of this cluster, which has ${f.servers.join(', ')}. To see them all: netq config ts show server`,
  ),
  'no-other-server': kind({ server: text }, (f) => `${f.server} is no other server of this cluster`),
  'not-to-be-trusted': kind(
    { server: text },
    (f) =>
      `This server was told of no other server ${f.server}. Nothing was changed. To see those that it knows: netq config ts show server`,
  ),
  'no-backup': kind(
    { file: text },
    (f) =>
      `${f.file} is no backup of this server, and no path that begins with /. Nothing was changed. To see those that there are: netq config ts show backups`,
  ),
  'no-integration': kind(
    { name: text, known: list },
    (f) => `There is no integration ${f.name}. Nothing was sent. There are: ${f.known.join(', ')}`,
  ),
  'no-filter': kind(
    { name: text, known: list },
    (f) => `There is no filter ${f.name}. Nothing was changed. The filters are ${f.known.join(', ')}`,
  ),
  'nothing-called': kind(
    { what: text, name: text, known: list },
    (f) =>
      `There is no ${f.what} called ${f.name}. Nothing was changed. ${f.known.length === 0 ? `No ${f.what} is configured` : `There are: ${f.known.join(', ')}`}`,
  ),
  'no-token': kind(
    { name: text },
    (f) => `There is no token ${f.name}. Nothing was changed. To see them: netq config ts show api-token`,
  ),
  'no-moment': kind(
    { name: text },
    (f) => `No moment is called ${f.name}. Nothing was changed. To see them: netq config ts show moment`,
  ),
  'no-check': kind(
    { check: text, known: list },
    (f) => `There is no check ${f.check}. Nothing was changed. There are: ${f.known.join(', ')}`,
  ),
  'no-suppression': kind(
    { name: text },
    (f) =>
      `There is no suppression ${f.name}. Nothing was changed. To see them: netq config ts show suppression`,
  ),
  'no-validation': kind(
    { name: text },
    (f) =>
      `No operator has added a validation ${f.name}. Nothing was changed. To see them: netq config ts show validation`,
  ),
  'large-blueprint': plain('The blueprint has more than a million letters. Nothing was changed.'),
  'no-enrolment-token': kind(
    { name: text },
    (f) =>
      `There is no enrolment token ${f.name}. Nothing was changed. To see them: netq config ts show enrolment`,
  ),
  'no-log-level': plain('No log level is set. Nothing was changed'),
  'no-syslog-server': plain('No syslog server is set. Nothing was changed'),
  'unknown-question': kind(
    { question: text },
    (f) =>
      `this server has nothing called "${f.question}" to show: netq here and netqd there are of different versions`,
  ),
}

/** What is so now does not go with it. */
const conflicts = {
  'clear-text-needs': kind(
    { servers: list },
    (f) =>
      `Clear text can be refused once all servers are in order and offer TLS, and ${f.servers.join(' and ')} ${f.servers.length === 1 ? 'is not there' : 'are not there'} yet: see netq config ts show server, and upgrade what is older. Nothing was changed.`,
  ),
  'several-new': kind(
    { added: names, order: names },
    (f) =>
      `${f.added.join(' and ')} are new, and only one server can be replaced at a time: the servers are ${f.order.join(' ')}. Nothing was changed`,
  ),
  'new-first': kind(
    { server: name },
    (f) =>
      `${f.server} is new and cannot be the first. Nothing was changed. Put it second or third, and change the order after`,
  ),
  'of-another-type': kind(
    { name: text, type: text },
    (f) => `${f.name} is an integration of type ${f.type}. Nothing was changed. Take another name`,
  ),
  'in-use': kind(
    { name: text, filters: list },
    (f) =>
      `${f.filters.length === 1 ? 'The filter' : 'The filters'} ${f.filters.join(', ')} ${f.filters.length === 1 ? 'uses' : 'use'} ${f.name}: ` +
      `change that first. Nothing was changed. E.g.: netq config ts del notifier filter ${f.filters[0]}`,
  ),
  'token-taken': kind(
    { name: text },
    (f) =>
      `There is a token ${f.name} already. Nothing was changed. To see them: netq config ts show api-token`,
  ),
  'many-tokens': plain(
    'There are 100 tokens already. Nothing was changed. To delete one: netq config ts del api-token <name>',
  ),
  'moment-taken': kind(
    { name: text },
    (f) =>
      `There is a moment ${f.name} already. Nothing was changed. To have it name another one: netq config ts del moment ${f.name}`,
  ),
  'many-moments': plain(
    '100 moments have names already. Nothing was changed. To delete one: netq config ts del moment <name>',
  ),
  'suppression-taken': kind(
    { name: text },
    (f) =>
      `There is a suppression ${f.name} already. Nothing was changed. To see them: netq config ts show suppression`,
  ),
  'many-suppressions': plain(
    'There are 100 suppressions already. Nothing was changed. To delete one: netq config ts del suppression <name>',
  ),
  'validation-taken': kind(
    { name: text },
    (f) =>
      `There is a validation ${f.name} already. Nothing was changed. To see them: netq config ts show validation`,
  ),
  'many-validations': plain(
    'There are 100 validations already. Nothing was changed. To delete one: netq config ts del validation <name>',
  ),
  'enrolment-token-taken': kind(
    { name: text },
    (f) =>
      `There is an enrolment token ${f.name} already. Nothing was changed. To see them: netq config ts show enrolment`,
  ),
  'many-enrolment-tokens': plain(
    'There are 100 enrolment tokens already. Nothing was changed. To delete one: netq config ts del enrolment-token <name>',
  ),
  'test-not-taken': kind(
    { name: text, problem: text },
    (f) => `${f.name} has not taken the test: ${f.problem}`,
  ),
  'still-leaving': plain(
    'This server has still to leave the cluster that it was in. Nothing was changed. Run the command again when it has; what it does is said by: netq config ts show server config',
  ),
  'change-under-way': plain('Another change is under way on this server. Nothing was changed'),
  'restore-under-way': plain(
    'Another backup is being restored. Nothing was changed; run the command again after that',
  ),
  'in-no-cluster': plain('the server that was asked is in no cluster'),
  'not-taken-over': kind({ problem: text }, (f) => f.problem),
  'not-asked-for': plain('it is not asked for any more'),
}

/** Asked for once more it is done. */
const again = {
  'starting-anew': kind({ why: text }, (f) => `cts-auth restarts: ${f.why}`),
}

/** Something is missing that it takes. */
const missing = {
  'no-master': plain(
    'No server is the master now, so nothing can be restored. Nothing was changed; look with: netq config ts show server',
  ),
  'nobody-to-keep-it': plain(
    'No server is the master now, and only it can keep that. Nothing was changed; look with: netq config ts show server',
  ),
  'no-writes': kind(
    { why: text },
    (f) => `The master takes no writes now: ${f.why}. Nothing was changed; look with: netq config ts check`,
  ),
  'not-restored': kind({ problem: text }, (f) => `${stripPeriod(f.problem)}. Nothing was changed`),
  failed: kind({ problem: text }, (f) => f.problem),
  'no-past': plain(
    'This server keeps no past: netq-history has not run here yet. To start it: sudo systemctl start netq-history',
  ),
  'history-format-newer': kind(
    { found: amount, supported: amount },
    (f) =>
      `The history on this server has format version ${f.found}, and this release of netq reads up to version ${f.supported}. It is intact, but cannot be queried or extended. Upgrade netq on this server, or query another server`,
  ),
  'history-not-migrated': kind(
    { found: amount, supported: amount },
    (f) =>
      `The history on this server has format version ${f.found}, and netq-history has not finished migrating it to version ${f.supported}. Try again later, or query another server. For details: journalctl -u netq-history`,
  ),
}

/**
 * Why something is not done, or not answered, that was asked for: nothing was changed. Sentences without the
 * last full stop where a word follows.
 */
export const refusals = vocabulary({
  ...{ ...wrong, ...forbidden, ...unknown },
  ...{ ...conflicts, ...again, ...missing },
})

export type Refused = Value<typeof refusals>

/** The HTTP status of each. */
const STATUSES = [
  [wrong, 400],
  [forbidden, 403],
  [unknown, 404],
  [conflicts, 409],
  [again, ASK_AGAIN],
  [missing, 503],
] as const
export const statusOf = (code: Refused['code']) => STATUSES.find(([codes]) => Object.hasOwn(codes, code))![1]

/** What was asked for is not done, for this reason, and nothing was changed. */
export class Declined extends Refusal {
  readonly reason: Refused

  constructor(reason: Refused) {
    super(refusals.words(reason))
    this.reason = reason
  }
}
