import type { Logger } from '../../base/platform/log.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import { type HttpReply, toErrorReply, toProblemReply } from '../../http/reply.ts'
import { NOTE_CODES_HEADER, type QueryRequest } from '../../protocol/cluster/local-api.ts'
import { errorToProblem } from '../../protocol/messages/error-http.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { classifyQuery } from '../../protocol/query/specs.ts'
import type { SiteStatus } from '../../protocol/values/site-failures.ts'
import { type Site, type SiteAccess, withLocalSite } from '../../settings/sites/schema.ts'
import { ALL_SITES, isSiteQuery, isSiteSelection, LOCAL_SITE } from '../../settings/sites/site-query.ts'
import type { QueryQueueClass } from '../../tables/core/table.ts'
import { findDocumentFormat } from '../core/document-formats.ts'
import { getJsonIndent } from '../core/handler.ts'
import { queryHandlers } from '../service/registry.ts'
import { MAX_CONCURRENT_SITE_QUERIES, type QueryQueues, type QueryScheduler } from '../service/scheduler.ts'
import { type ByteBudget, MAX_TOTAL_BYTES, readAnswer, SiteError } from './answer.ts'
import { evaluateResults, type MergedOutcome, type SiteResult } from './outcome.ts'
import { formatSiteReport } from './report.ts'
import { SiteClient, type SiteTimeouts } from './site-client.ts'

export interface SiteFanOutDeps {
  readSites(): Promise<readonly Site[]>
  /** Runs a query on this server's data. */
  show(request: QueryRequest, queryClass: QueryQueueClass): Promise<HttpReply>
  readonly scheduler: QueryScheduler
  readonly log: Logger
  readonly timeouts?: SiteTimeouts
}

type Json = Readonly<Record<string, unknown>>

interface JsonShape {
  /** The list that the result has even if no site answered. Undefined for a count. */
  readonly list: string | undefined
  readonly hasVerdict: boolean
}

/** The keys of the merged result, which a site's list must not replace. */
const RESERVED_KEYS = ['notes', 'verdict', 'count', 'truncatedResult', 'complete', 'sites']

/** Runs the queries that name sites. The caller has authorized the query as it would for this cluster. */
export class SiteFanOut {
  private readonly deps: SiteFanOutDeps
  private readonly localQueues: QueryQueues
  private readonly clients = new Map<string, SiteClient>()
  private lastKnownSites: readonly Site[] | undefined

  constructor(deps: SiteFanOutDeps) {
    this.deps = deps
    this.localQueues = deps.scheduler.createQueues(MAX_CONCURRENT_SITE_QUERIES)
  }

  async show({ site: selection = ALL_SITES, ...request }: QueryRequest): Promise<HttpReply> {
    const handler = queryHandlers.get(request.question)
    const hasVerdict = handler?.hasVerdict === true
    // For a check, 1 would mean that it failed.
    const refusal = hasVerdict ? { exitStatus: EXIT_STATUS.failed } : {}
    let results: SiteResult[]
    try {
      results = await this.querySites(request, selection)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      return toProblemReply(errorToProblem(error), refusal)
    }
    const problems = results.map(({ result }) => (result instanceof SiteError ? result.problem : undefined))
    const [first] = problems
    // The query itself is wrong.
    if (first && problems.every((problem) => problem?.code === first.code))
      return toProblemReply({ ...first, detail: `${results[0]!.site}: ${first.detail}` }, refusal)
    const outcome = evaluateResults(results, request, hasVerdict)
    const reply = { status: 200, ...(outcome.exit !== EXIT_STATUS.success && { exitStatus: outcome.exit }) }
    if (request.args.json === true) {
      const list = request.args.count === true ? undefined : handler!.command!.records.name
      const json = toSafeJson(mergeJson(outcome, { list, hasVerdict }), getJsonIndent(request))
      return { ...reply, type: 'application/json', body: `${json}\n` }
    }
    const warningText = outcome.notes.map(({ sentence }) => sentence).join('\n')
    return {
      ...reply,
      type: 'text/plain',
      body: formatSiteReport(outcome, hasVerdict),
      ...(warningText && { warningText }),
    }
  }

  close(): void {
    for (const client of this.clients.values()) client.close()
  }

  private async querySites(request: QueryRequest, selection: string): Promise<SiteResult[]> {
    requireSiteQuery(request, selection)
    const sites = selectSites(withLocalSite(await this.readSites()), selection)
    if (request.page?.cursor !== undefined && sites.length > 1)
      throw toArgumentError('A cursor belongs to one site, so name only that site')
    const forwarded: QueryRequest = {
      ...request,
      inOneLine: true,
      forSite: true,
      ...(request.args.json !== true && { asBlocks: true }),
    }
    const budget = { remaining: MAX_TOTAL_BYTES }
    return Promise.all(
      sites.map(async ({ name, access }) => ({
        site: name,
        ...(access
          ? await this.getClient(name, access).query(forwarded, budget)
          : { server: null, result: await this.queryLocalSite(forwarded, budget) }),
      })),
    )
  }

  /** The other sites can still be asked while this server's store is down. */
  private async readSites(): Promise<readonly Site[]> {
    const sites = await this.deps.readSites().catch((error) => this.lastKnownSites ?? Promise.reject(error))
    this.lastKnownSites = sites
    for (const [name, client] of this.clients) {
      const access = sites.find((site) => site.name === name)?.access
      if (JSON.stringify(access) === JSON.stringify(client.access)) continue
      client.close()
      this.clients.delete(name)
    }
    return sites
  }

  private getClient(name: string, access: SiteAccess): SiteClient {
    const client = this.clients.get(name) ?? new SiteClient(access, this.deps.timeouts)
    this.clients.set(name, client)
    return client
  }

  private async queryLocalSite(request: QueryRequest, budget: ByteBudget): Promise<SiteResult['result']> {
    const queryClass = classifyQuery(request)
    const read = ({ status, type, body, warningText, exitStatus, headers }: HttpReply) => {
      const noteCodes = headers?.[NOTE_CODES_HEADER] ?? ''
      const chunks = typeof body === 'string' ? [body] : body
      return readAnswer(
        request,
        { status, type, body: chunks, warningText, noteCodes, exit: exitStatus },
        budget,
      )
    }
    try {
      const execute = () => this.deps.show(request, queryClass)
      return await this.localQueues[queryClass].run(LOCAL_SITE, { execute, deliver: read })
    } catch (error) {
      if (error instanceof SiteError) return error
      return new SiteError('unreachable', toErrorReply(error, this.deps.log).problem!.detail)
    }
  }
}

const toArgumentError = (problem: string) => new ApiError(apiErrors.create('bad-argument', { problem }))

function requireSiteQuery({ question, args }: QueryRequest, selection: string): void {
  if (!isSiteSelection(selection)) throw toArgumentError('Select all, or give site names separated by commas')
  if (!isSiteQuery(question) || !queryHandlers.has(question))
    throw toArgumentError('This query cannot be sent to sites. Run it at the site itself')
  const format = args.numbered === true ? 'numbered' : findDocumentFormat(args)
  if (format) throw toArgumentError(`The results of sites cannot be combined as ${format}. Use text or json`)
}

function selectSites<T extends Pick<Site, 'name'>>(sites: readonly T[], selection: string): readonly T[] {
  const names = selection.split(',').map((name) => (name === LOCAL_SITE ? sites[0]!.name : name))
  const known = sites.map(({ name }) => name)
  const unknown = names.find((name) => name !== ALL_SITES && !known.includes(name))
  if (unknown !== undefined) throw new ApiError(apiErrors.create('unknown-site', { name: unknown, known }))
  return names.includes(ALL_SITES) ? sites : sites.filter(({ name }) => names.includes(name))
}

/** Joins the lists of the sites, with `site` in each row. The other keys of each site go to `sites`. */
function mergeJson({ sites, notes, isComplete }: MergedOutcome, { list, hasVerdict }: JsonShape): object {
  const lists = new Map<string, Json[]>(list === undefined ? [] : [[list, []]])
  const statuses = sites.map(({ site, state, server, problem, answer }): SiteStatus => {
    const others: [string, unknown][] = []
    for (const [key, value] of Object.entries(answer && 'json' in answer ? answer.json : {})) {
      if (!Array.isArray(value) || !value.every(isJsonObject) || RESERVED_KEYS.includes(key)) {
        others.push([key, value])
        continue
      }
      const rows = lists.get(key) ?? []
      // The name comes first, and a row cannot claim to be from another site.
      for (const row of value) rows.push(Object.assign({ site, ...row }, { site }))
      lists.set(key, rows)
    }
    return {
      site,
      local: server === null,
      state,
      server,
      ...(problem !== undefined && { problem }),
      ...(answer && { result: Object.fromEntries(others) }),
    }
  })
  const results = statuses.flatMap(({ result }) => (result ? [result] : []))
  const verdicts = [...results.map(({ verdict }) => verdict), ...(isComplete ? [] : ['unknown'])]
  const verdict = ['failed', 'unknown', 'passed'].find((one) => verdicts.includes(one)) ?? 'unknown'
  return {
    ...(notes.length > 0 && { notes }),
    ...(hasVerdict && { verdict }),
    ...(list === undefined && { count: results.reduce((sum, { count }) => sum + Number(count), 0) }),
    ...Object.fromEntries(lists),
    truncatedResult: !isComplete || results.some(({ truncatedResult }) => truncatedResult),
    complete: isComplete,
    sites: statuses,
  }
}
