import { VERSION } from '../../base/version.ts'
import { MAX_COMMENT_CHARS } from '../../protocol/alerts/alert.ts'
import { MAX_PAGE_ROWS } from '../../protocol/cluster/local-api.ts'
import { parseRangePlaceholder } from '../../protocol/grammar/placeholder-types.ts'
import type { RestParameter } from '../../protocol/grammar/rest-parameters.ts'
import { PROBLEM_CONTENT_TYPE } from '../../protocol/messages/problem.ts'
import { REST_PATH_PREFIX } from '../../protocol/query/routes.ts'
import { isSiteQuery } from '../../settings/sites/site-query.ts'
import { publicTables } from '../../tables/index.ts'
import { acknowledgmentSchema } from '../alerts/json.ts'
import { unreadableTableSchema } from '../core/collection-warnings.ts'
import { DOCUMENT_FORMATS, type DocumentFormat } from '../core/document-formats.ts'
import {
  booleanSchema,
  createEnumSchema,
  createObjectSchema,
  type JsonSchema,
  messageJsonSchema,
  nullableNumberSchema,
  numberSchema,
  openObjectSchema,
  type ResultSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { describeTableFields } from '../core/row-schema.ts'
import { SILENCE_FIELDS } from '../show/silences.ts'
import { SITE_PARAMETER, SITE_RESULT_FIELDS, SITE_ROW_FIELDS, siteStatusComponent } from '../sites/schema.ts'
import { DEFAULT_PAGE_ROWS, getRestRoutes, type RestRoute } from './routes.ts'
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
  type RestWriteRoute,
  silenceRoute,
  silencesRoute,
} from './write-routes.ts'

/** Error responses that all endpoints share, by status. */
const PROBLEM_DESCRIPTIONS = {
  400: 'The request is invalid. See `detail` for the reason.',
  401: 'The API token is missing, unknown or expired.',
  403: "The API token's scope does not cover the query.",
  404: 'Unknown query.',
  413: 'The request has a body, which is not allowed.',
  429: 'Rate limit exceeded.',
  500: 'Internal error in netq. See the netqd log on the server for details.',
  503: 'The server is overloaded or a dependency is unavailable. See `detail` for the reason.',
} as const

const problemResponseRefs = Object.fromEntries(
  Object.keys(PROBLEM_DESCRIPTIONS).map((status) => [
    status,
    { $ref: `#/components/responses/Problem${status}` },
  ]),
)

/** Builds the OpenAPI 3.1 document of the REST API. */
export function buildOpenApiDocument(): object {
  const routes = [...getRestRoutes().values()]
  return {
    openapi: '3.1.0',
    info: {
      title: 'netq',
      version: VERSION,
      description:
        'Access to the network state that agents report to the telemetry servers. Each GET endpoint matches a command ' +
        'such as `netq [<hostname>] show bgp` or `netq check bgp`, and returns the `json` output of that command.',
    },
    servers: [{ url: '/' }],
    security: [{ token: [] }],
    paths: {
      ...Object.fromEntries(
        routes.map((route) => [REST_PATH_PREFIX + route.line.name, { get: buildOperation(route) }]),
      ),
      ...buildAlertPaths(),
      ...buildConfigurationPaths(),
      ...buildChangeGatePaths(getRestRoutes().get('change-report')!),
      ...buildSilencePaths(getRestRoutes().get('silences')!),
      [REST_PATH_PREFIX + WATCH_STREAM_ROUTE]: {
        get: buildStreamOperation(routes.map(({ line }) => line.name)),
      },
    },
    components: {
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description: 'To create a token, run on a telemetry server: netq add api-token <name>',
        },
      },
      schemas: {
        Note: messageJsonSchema,
        Problem: problemComponent,
        Unreadable: unreadableComponent,
        SiteStatus: siteStatusComponent,
        AnyRow: {
          description: 'A row of the table that the change names.',
          type: ['object', 'null'],
          properties: describeTableFields(publicTables),
        },
      },
      responses: Object.fromEntries(
        Object.entries(PROBLEM_DESCRIPTIONS).map(([status, description]) => [
          `Problem${status}`,
          buildProblemResponse(description),
        ]),
      ),
    },
  }
}

/** The route that streams changes to a query result. */
export const WATCH_STREAM_ROUTE = 'stream'

function buildStreamOperation(names: readonly string[]): object {
  return {
    operationId: WATCH_STREAM_ROUTE,
    summary: 'Watch a query: the initial result, then each change',
    description:
      'Streams the server-sent events `answer`, `change` and `problem`. Also accepts the parameters of the watched query.',
    parameters: [{ name: 'question', in: 'query', required: true, schema: { ...stringSchema, enum: names } }],
    responses: {
      200: { description: 'The event stream.', content: { 'text/event-stream': { schema: stringSchema } } },
      ...problemResponseRefs,
    },
  }
}

const describeScope = ({ scope }: RestWriteRoute): string => `Needs an API token with the scope \`${scope}\`.`

function buildAlertPaths(): object {
  const describe = (
    route: RestWriteRoute,
    remark: string,
    fields: Parameters<typeof createObjectSchema>[0],
  ) => {
    const schema = createObjectSchema({ id: stringSchema, ...fields, acknowledgment: acknowledgmentSchema })
    return {
      description: `${describeScope(route)} ${remark}`,
      parameters: [{ name: 'id', in: 'path', required: true, schema: stringSchema }],
      responses: {
        200: { description: 'The change is replicated.', content: { 'application/json': { schema } } },
        ...problemResponseRefs,
        404: buildProblemResponse('Unknown alert.'),
        409: buildProblemResponse('The alert is pending or resolved.'),
        413: buildProblemResponse('The body is too large.'),
      },
    }
  }
  const shared = describe(acknowledgmentRoute, 'Repeating the request is harmless.', {
    state: createEnumSchema('firing', 'acknowledged'),
  })
  const comment = { ...stringSchema, maxLength: MAX_COMMENT_CHARS }
  const body = createObjectSchema({ comment })
  const requestBody = { required: false, content: { 'application/json': { schema: body } } }
  const span = { ...stringSchema, description: 'a duration such as 2h' }
  const timedBody = { ...createObjectSchema({ comment, for: span }), required: [] }
  const message = createObjectSchema({
    code: stringSchema,
    facts: openObjectSchema,
    sentence: stringSchema,
  })
  return {
    [acknowledgmentRoute.path]: {
      post: { operationId: 'ack-alert', summary: 'Acknowledge a firing alert', ...shared, requestBody },
      delete: { operationId: 'unack-alert', summary: 'Remove the acknowledgment of an alert', ...shared },
    },
    [acceptanceRoute.path]: {
      post: {
        operationId: 'accept-alert',
        summary: 'Close a firing alert by accepting the present state',
        ...describe(acceptanceRoute, 'With `for`, it ends after that time.', {
          state: createEnumSchema('resolved', 'acknowledged'),
          results: { type: 'array', items: message },
        }),
        requestBody: { required: false, content: { 'application/json': { schema: timedBody } } },
      },
      delete: describeUndo(acceptanceRoute, 'id', 'unaccept-alert', 'Undo the acceptance of an alert'),
    },
    [namedAcceptanceRoute.path]: {
      delete: describeUndo(namedAcceptanceRoute, 'name', 'unaccept', 'Undo an acceptance of any kind'),
    },
  }
}

function describeUndo(
  route: RestWriteRoute,
  parameter: string,
  operationId: string,
  summary: string,
): object {
  const schema = createObjectSchema({ results: { type: 'array', items: messageJsonSchema } })
  return {
    operationId,
    summary,
    description: describeScope(route),
    parameters: [{ name: parameter, in: 'path', required: true, schema: stringSchema }],
    responses: {
      200: { description: 'The change is replicated.', content: { 'application/json': { schema } } },
      ...problemResponseRefs,
      404: buildProblemResponse('Unknown acceptance.'),
      409: buildProblemResponse('A server runs an older release.'),
    },
  }
}

function buildChangeGatePaths(report: RestRoute): object {
  const toContent = (schema: JsonSchema) => ({ content: { 'application/json': { schema } } })
  const results = createObjectSchema({ results: { type: 'array', items: messageJsonSchema } })
  const describe = (
    route: RestWriteRoute,
    verb: string,
    summary: string,
    fields?: object,
    responses?: object,
  ) => ({
    operationId: `change-${verb}`,
    summary,
    description: `${describeScope(route)} The request can be repeated on any server.`,
    parameters: [{ name: 'name', in: 'path', required: true, schema: stringSchema }],
    ...(fields && { requestBody: { required: false, ...toContent(createObjectSchema(fields)) } }),
    responses: {
      200: { description: 'The request is replicated.', ...toContent(results) },
      ...problemResponseRefs,
      404: buildProblemResponse('Unknown change.'),
      409: buildProblemResponse('The name is in use, or a server runs an older release.'),
      413: buildProblemResponse('The body is too large.'),
      ...responses,
    },
  })
  const patterns = { type: 'array', items: { ...stringSchema, description: '`<kind>[@<nodes>][:<what>]`' } }
  const declarations = { expect: patterns, ignore: patterns }
  const duration = { ...stringSchema, description: 'a duration such as 90s' }
  const silence = {
    ...stringSchema,
    description: `a duration such as 2h; needs the scope \`${silencesRoute.scope}\``,
  }
  const settling = createObjectSchema({
    state: createEnumSchema('settling'),
    since: numberSchema,
    reason: stringSchema,
  })
  return {
    [changeBeginRoute.path]: {
      post: describe(changeBeginRoute, 'begin', 'Begin a planned change', {
        nodes: stringSchema,
        silence,
        ...declarations,
        comment: stringSchema,
      }),
    },
    [changeEndRoute.path]: {
      post: describe(
        changeEndRoute,
        'end',
        'End a planned change once the network has settled',
        { ...declarations, settle: duration, timeout: duration, again: booleanSchema, since: numberSchema },
        {
          200: {
            description: 'The report. Its `state` is the verdict.',
            ...toContent(buildResponseSchema(report.records)),
          },
          202: {
            description: 'No result yet. Repeat the request with this `since`.',
            ...toContent(settling),
          },
        },
      ),
    },
    [changeRoute.path]: { delete: describe(changeRoute, 'delete', 'Abandon or delete a planned change') },
  }
}

function buildConfigurationPaths(): object {
  const toContent = (schema: object) => ({ 'application/json': { schema } })
  const document = {
    type: 'object',
    additionalProperties: true,
    description: `See ${configurationSchemaRoute.path}.`,
  }
  const value = { type: ['string', 'null'] }
  const field = createObjectSchema({ key: stringSchema, before: value, after: value })
  const change = createObjectSchema({
    action: { type: 'string', enum: ['add', 'change', 'delete'] },
    section: stringSchema,
    name: stringSchema,
    fields: { type: 'array', items: field },
  })
  const source = createObjectSchema({
    kind: createEnumSchema('file', 'variable'),
    name: stringSchema,
    objects: { type: 'array', items: stringSchema },
  })
  const result = createObjectSchema({
    dryRun: { type: 'boolean' },
    changes: { type: 'array', items: change },
    sources: { type: 'array', items: source, description: 'empty, because only the CLI resolves references' },
    held: {
      type: 'array',
      items: createObjectSchema({ name: stringSchema, address: stringSchema }),
      description: 'the devices that are not polled until an administrator runs `netq accept device`',
    },
    warnings: { type: 'array', items: stringSchema },
  })
  const toFlag = (name: string) => ({ name, in: 'query', schema: { type: 'boolean' } })
  const target = [
    ...['section', 'name'].map((name) => ({ name, in: 'path', required: true, schema: stringSchema })),
    toFlag('dry-run'),
  ]
  const describe = (
    route: RestWriteRoute,
    operationId: string,
    summary: string,
    schema: object,
    parameters: object[] = [],
  ) => ({
    operationId,
    summary,
    description: describeScope(route),
    parameters,
    responses: {
      200: { description: 'The result.', content: toContent(schema) },
      ...problemResponseRefs,
      409: buildProblemResponse('A server runs an older release, or this one lags behind.'),
      413: buildProblemResponse('The body is too large.'),
    },
  })
  return {
    [configurationRoute.path]: {
      get: describe(
        configurationRoute,
        'export',
        'Export the configuration, without its secrets and the sections for administrators',
        document,
      ),
      post: {
        ...describe(
          configurationRoute,
          'apply',
          'Apply all of a file, or nothing',
          result,
          ['dry-run', 'prune'].map(toFlag),
        ),
        requestBody: { required: true, content: { ...toContent(document), 'application/yaml': {} } },
      },
    },
    [configurationSchemaRoute.path]: {
      get: describe(configurationSchemaRoute, 'export-schema', "Get the file's JSON Schema", document),
    },
    [configurationObjectRoute.path]: {
      put: {
        ...describe(configurationObjectRoute, 'set-object', 'Add or replace one object', result, target),
        requestBody: { required: true, content: toContent({}) },
      },
      delete: describe(configurationObjectRoute, 'delete-object', 'Delete one object', result, target),
    },
  }
}

function buildSilencePaths(query: RestRoute): object {
  const schema = createObjectSchema({
    silences: { type: 'array', items: createObjectSchema(SILENCE_FIELDS) },
    results: { type: 'array', items: messageJsonSchema },
  })
  const describe = (route: RestWriteRoute) => ({
    description: describeScope(route),
    responses: {
      200: { description: 'The change is in effect.', content: { 'application/json': { schema } } },
      ...problemResponseRefs,
      404: buildProblemResponse('Unknown silence.'),
      409: buildProblemResponse('A server runs an older release.'),
      413: buildProblemResponse('The body is too large.'),
    },
  })
  const time = { type: ['string', 'number'], description: 'a timestamp, or seconds since the epoch' }
  const body = createObjectSchema({
    hostnames: {
      ...stringSchema,
      description: 'comma-separated hostnames or wildcards, or a label selector',
    },
    interface: stringSchema,
    from: time,
    until: time,
    for: { ...stringSchema, description: 'a duration such as 2h, in place of until' },
    weekly: { type: 'boolean', description: 'repeats the window every week, until the silence is deleted' },
    comment: { ...stringSchema, maxLength: MAX_COMMENT_CHARS },
  })
  const content = { 'application/json': { schema: { ...body, required: ['hostnames'] } } }
  const parameters = [{ name: 'name', in: 'path', required: true, schema: stringSchema }]
  return {
    [silencesRoute.path]: {
      get: buildOperation(query),
      post: {
        operationId: 'silence',
        summary: 'Start or schedule a silence',
        ...describe(silencesRoute),
        parameters: [],
        requestBody: { required: true, content },
      },
    },
    [silenceRoute.path]: {
      delete: {
        operationId: 'unsilence',
        summary: 'End or cancel a silence',
        ...describe(silenceRoute),
        parameters,
      },
    },
  }
}

const PAGE_PARAMETERS = [
  {
    name: 'limit',
    description: 'return one page of at most this many records; not with `count` or `changes`',
    schema: { type: 'integer', minimum: 1, maximum: MAX_PAGE_ROWS },
  },
  {
    name: 'cursor',
    description: `the \`nextCursor\` of the previous page; \`limit\` then defaults to ${DEFAULT_PAGE_ROWS}`,
    schema: { ...stringSchema, minLength: 1 },
  },
].map((parameter) => ({ ...parameter, in: 'query', required: false }))

const buildFormatParameters = (format: DocumentFormat) =>
  Object.entries({
    [format]: `return ${DOCUMENT_FORMATS[format].title} instead of JSON; warnings are then in the header \`X-Netq-Note\``,
    ...(format === 'csv' && {
      raw: 'with `csv`: do not escape text that a spreadsheet would evaluate as a formula',
    }),
  }).map(([name, description]) => ({
    name,
    in: 'query',
    required: false,
    description,
    schema: { ...booleanSchema, default: false },
  }))

const nextCursorSchema = {
  ...stringSchema,
  description: 'the `cursor` of the next page; omitted on the last',
}

function buildOperation({ line, records, parameters, isPaged, formats }: RestRoute): object {
  const hasSites = isSiteQuery(line.name)
  return {
    operationId: line.name,
    summary: line.summary,
    description: `\`netq [<hostname>] ${line.usage}\``,
    parameters: [
      ...parameters.list.map(buildParameter),
      ...(isPaged ? PAGE_PARAMETERS : []),
      ...formats.flatMap(buildFormatParameters),
      ...(hasSites ? [SITE_PARAMETER] : []),
    ],
    responses: {
      200: {
        description: 'The query result.',
        content: {
          'application/json': { schema: buildResponseSchema(records, isPaged, hasSites) },
          ...Object.fromEntries(
            formats.map((format) => [DOCUMENT_FORMATS[format].mediaType, { schema: stringSchema }]),
          ),
        },
      },
      ...problemResponseRefs,
    },
  }
}

function buildParameter(parameter: RestParameter): object {
  const { name, required, description } = parameter
  return { name, in: 'query', required, description, schema: buildParameterSchema(parameter) }
}

function buildParameterSchema({ values, choices }: RestParameter): JsonSchema {
  if (choices.length > 0 && values.length === 0) return { ...stringSchema, enum: choices }
  if (values.length === 0) return { ...booleanSchema, default: false }
  const range = parseRangePlaceholder(values[0]!)
  return range
    ? { type: 'integer', minimum: range.low, maximum: range.high }
    : { ...stringSchema, minLength: 1 }
}

function buildResponseSchema(
  { name, fields, columns, views = {}, otherFields, extraFields = {} }: ResultSchema,
  isPaged = false,
  hasSites = false,
): JsonSchema {
  return {
    type: 'object',
    properties: {
      notes: {
        type: 'array',
        items: { $ref: '#/components/schemas/Note' },
        description: 'warnings about the freshness or completeness of the result; omitted if there are none',
      },
      [name]: {
        type: 'array',
        items: {
          ...buildRecordSchema({ ...fields, ...(hasSites && SITE_ROW_FIELDS) }),
          ...(otherFields && { additionalProperties: otherFields }),
        },
        'x-columns': columns,
        ...(Object.keys(views).length > 0 && { 'x-views': views }),
      },
      count: { ...numberSchema, description: `number of matching records; replaces ${name} when count=true` },
      ...extraFields,
      truncatedResult: booleanSchema,
      ...(isPaged ? { nextCursor: nextCursorSchema } : {}),
      staleSeconds: {
        ...nullableNumberSchema,
        description:
          "age of this server's replica, present only when it is stale; null before the first sync",
      },
      unreadable: { type: 'array', items: { $ref: '#/components/schemas/Unreadable' } },
      ...(hasSites && SITE_RESULT_FIELDS),
    },
    required: ['truncatedResult'],
  }
}

/** A SQL result declares no fields. Its `columns` has their names and types. */
function buildRecordSchema(fields: ResultSchema['fields']): JsonSchema {
  if (Object.keys(fields).length > 0) return { type: 'object', properties: fields }
  const value = { type: ['string', 'number', 'boolean', 'array', 'null'], items: stringSchema }
  return { type: 'object', additionalProperties: value }
}

const unreadableComponent: JsonSchema = {
  description: 'A table that an agent failed to collect. Its rows are stale.',
  ...unreadableTableSchema,
  properties: { hostname: stringSchema, ...(unreadableTableSchema.properties as object) },
}

const problemComponent: JsonSchema = {
  description: 'Problem details (RFC 9457)',
  type: 'object',
  properties: {
    type: stringSchema,
    title: stringSchema,
    status: { type: 'integer' },
    code: stringSchema,
    detail: stringSchema,
    facts: openObjectSchema,
  },
  required: ['type', 'title', 'status', 'code', 'detail'],
}

function buildProblemResponse(description: string): object {
  return {
    description,
    content: { [PROBLEM_CONTENT_TYPE]: { schema: { $ref: '#/components/schemas/Problem' } } },
  }
}
