import { securityFindings } from '../../src/admin/access/security-findings.ts'
import { dropReasons, pathWarnings, untraceableReasons } from '../../src/network/forwarding/path-outcomes.ts'
import { problemToExitStatus } from '../../src/protocol/messages/error-http.ts'
import { apiErrors, errorCodeToHttpStatus } from '../../src/protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../src/protocol/messages/exit-status.ts'
import { healthReasons } from '../../src/protocol/messages/health-reasons.ts'
import { createProblem } from '../../src/protocol/messages/problem.ts'
import { queryWarnings } from '../../src/protocol/messages/query-warnings.ts'
import { quotaReasons } from '../../src/protocol/messages/quota-reasons.ts'
import {
  type AnyCatalog,
  createSample,
  FULL_VARIANT,
  listCodeSchemas,
  listListenerCodes,
  readProductSource,
} from '../../test/support/catalogs.ts'
import {
  bullets,
  code,
  codeBlock,
  escapeText,
  linkToHeading,
  page,
  prose,
  requireDescriptions,
  table,
} from './markdown.ts'

/** The heading of the errors with each HTTP status. */
const ERROR_SECTIONS: Readonly<Record<number, string>> = {
  400: 'Invalid requests',
  401: 'Missing credentials',
  403: 'Missing permissions',
  404: 'Unknown names',
  409: 'Conflicts with the current state',
  425: 'Restarts',
  503: 'Unavailable services',
}

/** What a code means, if its message is only the text of one fact. */
const PASSED_THROUGH: Readonly<Record<string, string>> = {
  malformed: 'The request cannot be parsed.',
  'bad-addresses': 'The list of server addresses is invalid.',
  'bad-argument': 'An argument of the query is invalid.',
  'not-taken-over': 'The switchover did not complete.',
  failed: 'Any other failure on the server.',
}

/** The listener that sends each code, and its meaning. */
const LISTENER_CODES: Readonly<Record<string, readonly [listener: string, meaning: string]>> = {
  'not-http': ['HTTPS', 'The request is not valid HTTP.'],
  'too-slow': ['HTTPS', 'The request was not received in time.'],
  'too-large': ['HTTPS, netqd', 'The query (413) or the request headers (431) are too large.'],
  busy: ['HTTPS, netqd', 'The server is overloaded, or the client has exceeded the request rate limit.'],
  unavailable: ['netqd, netq-history', 'A service that the request needs is unavailable.'],
  'internal-error': ['Any', 'A bug in netq. The log of the service has the details.'],
  'bad-parameter': ['REST API', 'A parameter is unknown, missing, repeated or invalid.'],
  'no-token': ['REST API', 'The request has no bearer token.'],
  'unknown-token': ['REST API', 'The token is unknown. It may have been deleted.'],
  'expired-token': ['REST API', 'The token has expired.'],
  'insufficient-scope': ['REST API', "The token's scope does not cover the query."],
  'unknown-question': ['REST API', 'There is no such endpoint.'],
  'no-body': ['REST API', 'The request has a body, which is not allowed.'],
  'body-too-large': ['REST API', 'The body of a change exceeds 8 KB.'],
  'only-post-or-delete': ['REST API', 'An acknowledgment accepts only POST and DELETE.'],
  'only-get': ['REST API, console', 'The resource is read-only.'],
  'too-many': ['REST API, console', 'Too many requests with this token, or too many login attempts.'],
  'only-post': ['netqd', 'The endpoint of the CLI, and the acceptance of an alert, take only POST.'],
  'no-question': ['netqd', 'The path is unknown.'],
  malformed: ['netqd', 'The query cannot be parsed.'],
  'told-of-no-server': ['netqd on a node', 'No telemetry server is configured on this node.'],
  unanswered: ['netqd on a node', 'No telemetry server answered the query.'],
  'no-session': ['Console', 'The user is not logged in, or the session has ended.'],
  'login-prompt': ['Console', 'The login needs an answer to another prompt, such as a one-time code.'],
  wrong: ['Console', 'The login failed.'],
  'sso-failed': ['Console', 'A login through the identity provider failed.'],
  'other-page': ['Console', 'The request came from another origin.'],
  'no-page': ['Console', 'The path is unknown.'],
  'no-command': ['Console', 'The request to run a command was rejected.'],
}

const CLI_CODES = [
  ['`not-understood`', `${EXIT_STATUS.failed}`, 'The command line is invalid.'],
  [
    '`unanswered`',
    `${EXIT_STATUS.failed} or ${EXIT_STATUS.indeterminate}`,
    `No server responded. The status is ${EXIT_STATUS.indeterminate} if a change may have been applied.`,
  ],
  ['`not-confirmed`', `${EXIT_STATUS.negative}`, 'The command needs confirmation. Run it again with `yes`.'],
  [
    '`bad-configuration`',
    `${EXIT_STATUS.negative}`,
    "The agent's [configuration](configuration.md) is invalid.",
  ],
  [
    '`said`',
    `${EXIT_STATUS.negative} or ${EXIT_STATUS.failed}`,
    'An error without a code of its own. See `sentence`.',
  ],
]

export function renderErrorCodesPage(): string {
  const sections = ['Errors', 'CLI errors', 'Listener errors', 'Warnings', 'Health', 'Limits', 'Trace']
  return page(
    'Error codes',
    prose(`Every error and warning has a code. Codes are [stable](stability.md) and messages are not, so programs
      should match on the code. With \`json\`, the CLI prints an error as one line:`),
    codeBlock('json', formatCliExample()),
    prose(`Over HTTP, an error is a problem document (RFC 9457) with the same \`code\` and \`facts\`, and the
      message in \`detail\`. In the messages below, \`<name>\` stands for a value. Some messages vary with their
      facts; one form is shown.`),
    bullets(sections.map(linkToHeading)),
    '## Errors',
    prose(`A server rejects a command or a query with one of these codes. The column Exit has the
      [exit status](cli.md#exit-statuses) of the CLI.`),
    renderApiErrors(),
    '## CLI errors',
    'The CLI itself reports these codes.',
    table(['Code', 'Exit', 'Meaning'], CLI_CODES),
    '## Listener errors',
    prose(`The HTTP listeners send these codes when they cannot process a request at all. "HTTPS" stands for the
      ports of both the REST API and the console.`),
    renderListenerCodes(),
    '## Warnings',
    prose(`A warning qualifies the result of a query. It is printed with the result, and listed under \`notes\`
      in JSON. See [data freshness](../concepts/data-freshness.md).`),
    renderCatalog(queryWarnings),
    '## Health',
    prose(`The health endpoints and \`netq config ts check\` give these reasons. See
      [monitoring](../operations/monitoring.md).`),
    renderCatalog(healthReasons),
    '## Security findings',
    prose(`\`netq config ts show security\` reports these. See [access control](../operations/access.md).`),
    renderCatalog(securityFindings),
    '## Limits',
    prose(`The store rejects the updates of a host for these reasons. The agent keeps the updates in its spool
      and retries. At a limit of rows or memory, the host gives up its largest table instead. See
      [limits](../operations/limits.md).`),
    renderCatalog(quotaReasons),
    '## Trace',
    'A path of a [trace](../guides/trace.md) ends in a drop for one of these reasons:',
    renderCatalog(dropReasons),
    'A path cannot be traced further for one of these reasons:',
    renderCatalog(untraceableReasons),
    'These conditions are reported but do not end a path:',
    renderCatalog(pathWarnings),
  )
}

function formatCliExample(): string {
  const error = apiErrors.create('no-table', { table: 'bpg' })
  return JSON.stringify({ ...apiErrors.toMessage(error), exit: EXIT_STATUS.negative })
}

function renderApiErrors(): string[] {
  const messages = listMessages(apiErrors)
  const byStatus = Map.groupBy(apiErrors.codes, errorCodeToHttpStatus)
  requireDescriptions('HTTP status', [...byStatus.keys()].map(String), Object.keys(ERROR_SECTIONS))
  return [...byStatus].flatMap(([status, codes]) => {
    const rows = codes.map((name) => {
      const exit =
        problemToExitStatus(createProblem(status, name, '')) ??
        (status < 500 ? EXIT_STATUS.negative : EXIT_STATUS.failed)
      const meaning = PASSED_THROUGH[name] ? ` (${PASSED_THROUGH[name]})` : ''
      return [code(name), `${status}`, `${exit}`, messages.get(name) + meaning]
    })
    return [`### ${ERROR_SECTIONS[status]}`, table(['Code', 'HTTP', 'Exit', 'Message'], rows)]
  })
}

function renderListenerCodes(): string {
  const byCode = Map.groupBy(listListenerCodes(readProductSource()), (entry) => entry.code)
  requireDescriptions('listener code', [...byCode.keys()], Object.keys(LISTENER_CODES))
  const rows = Object.entries(LISTENER_CODES).map(([name, description]) => {
    const statuses = new Set(byCode.get(name)!.map(({ status }) => status))
    return [code(name), [...statuses].sort().join(', '), ...description]
  })
  return table(['Code', 'HTTP', 'Listener', 'Meaning'], rows)
}

const renderCatalog = (catalog: AnyCatalog) =>
  table(
    ['Code', 'Message'],
    [...listMessages(catalog)].map(([name, message]) => [code(name), message]),
  )

/** Returns the message of each code, with placeholders for its facts. */
function listMessages(catalog: AnyCatalog): Map<string, string> {
  return new Map(
    listCodeSchemas(catalog).map((schema) => {
      const sample = createSample(schema, '', FULL_VARIANT)
      return [schema.shape.code.value, escapeText(toPlaceholders(catalog.format(sample as never).trim()))]
    }),
  )
}

/** Replaces the sample values in a message: a list of two items, the number 90 in any unit, and a status. */
const toPlaceholders = (message: string) =>
  message
    .replace(/<(\w+)1>[^<]{1,5}<\1(?:2)>/g, '<$1>')
    .replaceAll('1m:30s', '<duration>')
    .replace(/\b90(\.0)?\b|\b0(?= MiB)/g, '<n>')
    .replace(/: ok$/, ': <status>')
