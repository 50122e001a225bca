import type { CliCommand } from '../../src/cli/core/command.ts'
import { QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { REST_PATH_PREFIX } from '../../src/protocol/query/routes.ts'
import { buildOpenApiDocument, WATCH_STREAM_ROUTE } from '../../src/query/rest/openapi.ts'
import {
  acceptanceRoute,
  acknowledgmentRoute,
  changeBeginRoute,
  changeEndRoute,
  changeRoute,
  configurationObjectRoute,
  configurationRoute,
  configurationSchemaRoute,
  namedAcceptanceRoute,
  silenceRoute,
  silencesRoute,
} from '../../src/query/rest/write-routes.ts'
import { getBareUsage, getCommandName, listDocumentedCommands, QUERY_SECTIONS } from './cli.ts'
import {
  assignToSections,
  bullets,
  code,
  codeBlock,
  codeList,
  escapeText,
  linkToHeading,
  page,
  prose,
  table,
  toSentence,
} from './markdown.ts'

/** The parts of a JSON Schema that netq's OpenAPI document uses. */
export interface OpenApiSchema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly description?: string
  readonly enum?: readonly string[]
  readonly items?: OpenApiSchema
  readonly properties?: Readonly<Record<string, OpenApiSchema>>
}

interface Parameter {
  readonly name: string
  readonly required: boolean
  readonly description?: string
  readonly schema: OpenApiSchema
}

export interface OpenApiOperation {
  readonly operationId: string
  readonly summary: string
  readonly description: string
  readonly parameters: readonly Parameter[]
  readonly responses: { 200: { content: Record<string, { schema: OpenApiSchema }> } }
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Partial<Record<'get' | 'post' | 'delete', OpenApiOperation>>>>
  readonly components: {
    readonly schemas: Record<string, OpenApiSchema>
    readonly responses: Record<string, { description: string }>
  }
}

/** A query, with the command that it corresponds to. */
interface Endpoint {
  readonly operation: OpenApiOperation
  readonly command: CliCommand
}

/** The members that any result can have. */
const COMMON_MEMBERS: Readonly<Record<string, string>> = {
  notes: `[Warnings](error-codes.md#warnings) about the freshness or completeness of the result, each with
    \`code\`, \`facts\` and \`sentence\`. Omitted if there are none.`,
  count: 'The number of matching records. It replaces the records if `count=true`.',
  truncatedResult: 'Whether records were left out.',
  staleSeconds: "The age of this server's replica. Present only if it is stale; null before the first sync.",
  unreadable: "The tables that a host's agent cannot collect. Their rows are stale.",
}

export function renderRestApiPage(): string {
  const { paths, components } = buildOpenApiDocument() as OpenApiDocument
  const endpoints = listDocumentedCommands().flatMap((command): Endpoint[] => {
    const operation = 'queryName' in command ? paths[REST_PATH_PREFIX + command.queryName]?.get : undefined
    return operation ? [{ operation, command }] : []
  })
  const queries = [...Map.groupBy(endpoints, ({ operation }) => operation).values()].map(([first]) => first!)
  if (queries.length + 11 !== Object.keys(paths).length)
    throw new Error('An endpoint has no command. Describe it in scripts/docs/rest-api.ts.')
  const sections = assignToSections(QUERY_SECTIONS, queries, ({ command }) => getBareUsage(command))
  const stream = paths[REST_PATH_PREFIX + WATCH_STREAM_ROUTE]!.get!
  const acceptance = paths[acceptanceRoute.path]!.post!
  const acknowledgment = paths[acknowledgmentRoute.path]!
  const members = getResultMembers(queries[0]!.operation)
  return page(
    'REST API reference',
    prose(`Every telemetry server serves an API over HTTPS on port ${QUERY_HTTPS_PORT}. Each GET endpoint matches
      a [command](cli.md) and returns its \`json\` output. This page lists the endpoints; the
      [REST API guide](../guides/rest-api.md) shows how to create a token and trust the certificate.`),
    codeBlock('http', `GET ${REST_PATH_PREFIX}bgp?hostname=leaf01&vrf=red\nAuthorization: Bearer <token>`),
    prose(`\`GET ${REST_PATH_PREFIX}openapi.json\` needs no token. It returns the OpenAPI 3.1 document, which
      also has the schema of every record.`),
    bullets(
      [
        'Parameters',
        'Responses',
        ...sections.map(({ title }) => title),
        'Acknowledgments',
        'Change gate',
        'Configuration',
        'Silences',
        'Streaming',
      ].map(linkToHeading),
    ),
    '## Parameters',
    prose(`Parameters are optional unless marked as required, and each can be given once. Every endpoint accepts
      \`hostname\`. A flag, shown as \`count=true\`, has the effect of that keyword on the command line.
      \`between\` and \`and\` are the two ends of a time range. URL-encode patterns and SQL, without quotes.`),
    renderParameters(queries),
    '## Responses',
    prose(`A result has status 200 and is a JSON object. It holds a list of records under the name given with
      each endpoint, and can have the members below. If the command would exit with a status other than 0, as
      for a failed check, the header \`X-Netq-Exit\` has that status.`),
    table(
      ['Member', 'Type', 'Description'],
      Object.entries(COMMON_MEMBERS).map(([name, text]) => [
        code(name),
        [members[name]!.type].flat().join(' or '),
        text,
      ]),
    ),
    prose(`An error is a problem document (RFC 9457) with the members
      ${codeList(Object.keys(components.schemas.Problem!.properties!))}. See [error codes](error-codes.md).`),
    table(
      ['Status', 'Meaning'],
      Object.entries(components.responses).map(([name, { description }]) => [
        name.replace('Problem', ''),
        description,
      ]),
    ),
    sections.flatMap(({ title, items }) => [`## ${title}`, ...items.flatMap(renderEndpoint)]),
    '## Acknowledgments',
    `### POST ${acknowledgmentRoute.path}`,
    prose(`${toSentence(acknowledgment.post!.summary)} Command: \`netq ack alert\`. The optional body is
      \`{"comment": "text"}\`. The result has \`id\`, \`state\` and \`acknowledgment\`.
      ${acknowledgment.post!.description}`),
    `### DELETE ${acknowledgmentRoute.path}`,
    prose(`${toSentence(acknowledgment.delete!.summary)} Command: \`netq unack alert\`.
      ${acknowledgment.delete!.description}`),
    `### POST ${acceptanceRoute.path}`,
    prose(`${toSentence(acceptance.summary)} Command: \`netq accept alert\`. The body and the result are those
      of an acknowledgment, and \`results\` says what was accepted. ${acceptance.description}`),
    `### DELETE ${acceptanceRoute.path}`,
    prose(`Command: \`netq unaccept alert\`. ${paths[acceptanceRoute.path]!.delete!.description}`),
    `### DELETE ${namedAcceptanceRoute.path}`,
    prose(`Command: \`netq unaccept\`. ${paths[namedAcceptanceRoute.path]!.delete!.description}`),
    '## Change gate',
    prose(`${paths[changeRoute.path]!.delete!.description} \`expect\` and \`ignore\` are lists of
      [patterns](../guides/change-gate.md#declare-what-you-expect).`),
    `### POST ${changeBeginRoute.path}`,
    prose(`Command: \`netq change begin\`. The JSON body can have \`nodes\`, \`expect\`, \`ignore\`, \`comment\` and,
      with the scope of that name, \`silence\`.`),
    `### POST ${changeEndRoute.path}`,
    prose(`Command: \`netq change end\`. The JSON body can have \`expect\`, \`ignore\`, \`settle\`, \`timeout\` and
      \`again\`. Status 202 means that there is no result yet: repeat the request, with the reply's \`since\` added.
      Status 200 has the report, whose \`state\` is \`passed\`, \`failed\` or \`unknown\`.`),
    `### DELETE ${changeRoute.path}`,
    prose('Command: `netq change delete`.'),
    '## Configuration',
    prose(`${paths[configurationRoute.path]!.post!.description} Every write accepts \`dry-run=true\`, and lists its
      \`changes\`. See [Configuration as a file](../operations/configuration-file.md).`),
    `### GET ${configurationRoute.path}`,
    prose(
      'Command: `netq export json`. It omits the suppressions, validations and blueprint, which a token cannot change either.',
    ),
    `### GET ${configurationSchemaRoute.path}`,
    prose('Command: `netq export schema`.'),
    `### POST ${configurationRoute.path}`,
    prose(
      'Command: `netq apply`. The body is the file, as YAML or JSON. `prune=true` deletes what it omits.',
    ),
    `### PUT ${configurationObjectRoute.path}`,
    prose('Add or replace one object. The JSON body is its value in the file.'),
    `### DELETE ${configurationObjectRoute.path}`,
    prose('Delete one object.'),
    '## Silences',
    `### POST ${silencesRoute.path}`,
    prose(`Start or schedule a silence. Command: \`netq silence\`. The JSON body has \`hostnames\`, either \`for\` or
      \`until\`, and optionally \`from\`, \`interface\` and \`comment\`. The result has the new silence in
      \`silences\`, and what it matches in \`results\`. ${paths[silencesRoute.path]!.post!.description}`),
    `### DELETE ${silenceRoute.path}`,
    prose(`End or cancel a silence, by its name or its pattern. Command: \`netq unsilence\`. \`silences\` lists
      those that were removed. ${paths[silenceRoute.path]!.delete!.description}`),
    '## Streaming',
    `### GET ${REST_PATH_PREFIX}${WATCH_STREAM_ROUTE}`,
    prose(`${toSentence(stream.summary)} ${stream.description} The required parameter \`question\` is the last
      part of that query's path. Only the current state can be watched.`),
    codeBlock('http', `GET ${REST_PATH_PREFIX}${WATCH_STREAM_ROUTE}?question=interfaces&state=down`),
  )
}

const getResultMembers = ({ responses }: OpenApiOperation) =>
  responses[200].content['application/json']!.schema.properties!

/** A value that a usage line has twice, such as the hostname of `diff`, is described twice. */
const describeValue = ({ description = '' }: Parameter) =>
  [...new Set(description.split('; or '))].join('; or ')

/** Lists the parameters that take a value. Flags and choices are shown with each endpoint. */
function renderParameters(endpoints: readonly Endpoint[]): string {
  const parameters = endpoints
    .flatMap(({ operation }) => operation.parameters)
    .filter(({ schema }) => schema.type !== 'boolean' && !schema.enum)
    .sort((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)))
  const rows = [...Map.groupBy(parameters, describeValue)].map(([text, same]) => [
    codeList([...new Set(same.map(({ name }) => name))]),
    escapeText(text),
  ])
  return table(['Parameter', 'Value'], rows)
}

function renderEndpoint({ operation, command }: Endpoint): string[] {
  const parameters = operation.parameters.filter(({ name }) => name !== 'hostname').map(formatParameter)
  const [[listName, list] = ['', {}], ...others] = Object.entries(getResultMembers(operation)).filter(
    ([name]) => !(name in COMMON_MEMBERS),
  )
  const fields = Object.keys(list.items?.properties ?? {})
  return [
    `### GET ${REST_PATH_PREFIX}${operation.operationId}`,
    prose(`${toSentence(operation.summary)} Command: ${code(`netq ${getCommandName(command)}`)}.`),
    bullets([
      ...(parameters.length > 0 ? [`Parameters: ${parameters.join(', ')}`] : []),
      `Records in ${code(listName)}: ${fields.length > 0 ? codeList(fields) : 'the selected columns'}`,
      ...(others.length > 0 ? [`Other members: ${codeList(others.map(([name]) => name))}`] : []),
    ]),
  ]
}

function formatParameter({ name, required, schema }: Parameter): string {
  const notes = [...(required ? ['required'] : []), ...(schema.enum ? [codeList(schema.enum)] : [])]
  const label = code(schema.type === 'boolean' ? `${name}=true` : name)
  return notes.length > 0 ? `${label} (${notes.join(': ')})` : label
}
