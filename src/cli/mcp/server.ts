import { type CallToolResult, McpServer } from '@modelcontextprotocol/server'
import { StdioServerTransport, serveStdio } from '@modelcontextprotocol/server/stdio'
import { z } from 'zod'
import { isJsonObject, parseJsonObject } from '../../base/text/parse/json.ts'
import { VERSION } from '../../base/version.ts'
import { deriveQueryParameters, type RestParameter } from '../../protocol/grammar/rest-parameters.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { checkSpecs } from '../../protocol/query/check-specs.ts'
import { builtinQueries, listQuerySpecs } from '../../protocol/query/specs.ts'
import type { QuerySpec } from '../../tables/core/table.ts'
import { tables } from '../../tables/index.ts'
import type { CommandContext } from '../core/command.ts'
import { DATA_NOTICE, type ResultPage, ResultPager } from './result-pager.ts'
import { runQuery } from './run-query.ts'

const MAX_MESSAGE_BYTES = 1_000_000

/** The queries that start an investigation. A tool for every query would fill the assistant's context. */
const QUERY_TOOLS: Readonly<Record<string, QuerySpec>> = {
  show_alerts: builtinQueries.alerts,
  check_all: checkSpecs.all,
  trace: builtinQueries.trace,
}

const INSTRUCTIONS = [
  'netq has the current state and the history of a network. All tools are read-only.',
  'To find a fault, call show_alerts, then show_alerts with an alert-id for its probable cause.',
  'If A cannot reach B, call trace. For anything else, call describe_queries and run_query.',
  'Always report warnings and unknown results: missing data does not mean that the network is healthy.',
  'A time is an age such as 2h, or an ISO 8601 time, in UTC unless it has a zone.',
  'For a range, pass both "between" and "and". Timestamps in results are seconds since 1970.',
  DATA_NOTICE,
].join(' ')

const annotations = { readOnlyHint: true, destructiveHint: false, idempotentHint: true }

/** Allows a long SQL statement. netqd applies its own limits. */
const MAX_VALUE_CHARS = 20_000

const toToolResult = ({ text, isError }: ResultPage): CallToolResult => ({
  content: [{ type: 'text', text }],
  isError,
})

function createServer(context: CommandContext): McpServer {
  const server = new McpServer({ name: 'netq', version: VERSION }, { instructions: INSTRUCTIONS })
  const pager = new ResultPager()
  const queryName = z.enum([...queryCatalog.keys()])
  const answer = async (spec: QuerySpec, parameters: Readonly<Record<string, unknown>>) =>
    toToolResult(pager.add(spec.name, await runQuery(spec, parameters, context), Date.now()))

  for (const [name, spec] of Object.entries(QUERY_TOOLS)) {
    const description = `${spec.summary}. Same as: netq ${spec.usage}`
    const inputSchema = allowNulls(buildParametersSchema(spec))
    server.registerTool(name, { description, inputSchema, annotations }, (values) => answer(spec, values))
  }
  server.registerTool(
    'describe_queries',
    {
      description: 'List all queries with a summary of each, or give the parameters of one query.',
      inputSchema: allowNulls(z.strictObject({ query: queryName.optional() })),
      annotations,
    },
    ({ query }) => {
      const description = query === undefined ? summarizeQueries() : describeQuery(queryCatalog.get(query)!)
      return toToolResult({ text: JSON.stringify(description), isError: false })
    },
  )
  server.registerTool(
    'run_query',
    {
      description:
        'Run any query: tables, history, checks or SQL. describe_queries gives its parameters. Most accept hostname, and around for an earlier time.',
      inputSchema: z.strictObject({ query: queryName, parameters: anyParametersSchema.optional() }),
      annotations,
    },
    ({ query, parameters = {} }) => answer(queryCatalog.get(query)!, parameters),
  )
  server.registerTool(
    'next_page',
    {
      description:
        'Continue a result that has a nextCursor. A long result comes as parts: each has the value at a path of the result, or a slice of it from an offset. All pages are from the same run of the query.',
      inputSchema: z.strictObject({
        cursor: z.string().max(100).describe('nextCursor of the previous page'),
      }),
      annotations,
    },
    ({ cursor }) => toToolResult(pager.getPage(cursor)),
  )
  return server
}

/** Serves one client on standard input and output, and resolves to the exit status when it has left. */
export async function serveMcp(context: CommandContext): Promise<number> {
  const { stdin, stdout } = process
  if (stdin.isTTY)
    await context.io.err('netq: waiting for an MCP client on standard input. To exit, press Ctrl-D.\n')
  const transport = new StdioServerTransport(stdin, stdout, { maxBufferSize: MAX_MESSAGE_BYTES })
  const onerror = ({ message }: Error) => console.error(`netq: ${message}`)
  serveStdio(() => createServer(context), { transport, onerror })
  return new Promise((resolve) => {
    const closeServer = transport.onclose
    transport.onclose = () => {
      closeServer?.()
      resolve(stdin.readableEnded ? EXIT_STATUS.success : EXIT_STATUS.failed)
    }
  })
}

/** The queries that can be typed, by name. netqd's internal queries are not among them. */
const queryCatalog: ReadonlyMap<string, QuerySpec> = new Map(
  listQuerySpecs(tables).map((spec) => [spec.name, spec]),
)

/** Clients in a strict mode send every argument, with null for those that are absent. */
const omitNulls = (value: unknown): unknown =>
  isJsonObject(value) ? Object.fromEntries(Object.entries(value).filter(([, item]) => item !== null)) : value

const allowNulls = <Schema extends z.ZodType>(schema: Schema) => z.preprocess(omitNulls, schema)

const valueSchema = z.union([z.string().max(MAX_VALUE_CHARS), z.number()])

/**
 * The parameters of any query. Its grammar validates them further. Some clients send the object as JSON
 * text. A record would put `propertyNames` into the schema, which Gemini refuses.
 */
const anyParametersSchema = z.preprocess(
  (value) => omitNulls(typeof value === 'string' ? (parseJsonObject(value || '{}') ?? value) : (value ?? {})),
  z.object({}).catchall(z.union([...valueSchema.options, z.boolean()])),
)

function toValueSchema({ values, choices }: RestParameter): z.ZodType {
  if (values.length > 0) return valueSchema
  return choices.length > 0 ? z.enum(choices) : z.boolean()
}

/** The schema is strict, because an ignored filter would answer another question than the one asked. */
function buildParametersSchema(spec: QuerySpec): z.ZodObject {
  const entries = deriveQueryParameters(spec).list.map((parameter) => {
    const schema = toValueSchema(parameter).describe(parameter.description)
    return [parameter.name, parameter.required ? schema : schema.optional()]
  })
  return z.strictObject(Object.fromEntries(entries))
}

function describeQuery(spec: QuerySpec): object {
  const parameters = z.toJSONSchema(buildParametersSchema(spec))
  return { query: spec.name, summary: spec.summary, command: `netq [<hostname>] ${spec.usage}`, parameters }
}

const summarizeQueries = (): Record<string, string> =>
  Object.fromEntries([...queryCatalog].map(([name, { summary }]) => [name, summary]))
