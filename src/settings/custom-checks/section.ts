import type { FastifyInstance } from 'fastify'
import { ConfigError } from '../../config/yaml-validation.ts'
import { commandResults } from '../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import type { JsonFlagRequest, UploadFileRequest } from '../../contracts/protocol/local-api.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../contracts/protocol/setting-writes.ts'
import type { StoreReader } from '../../contracts/queries/store-reader.ts'
import type { Logger } from '../../platform/log.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../server/api/core/forward-to-master.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import {
  BLUEPRINT_FIELD,
  formatCustomChecksField,
  readBlueprint,
  readCustomChecks,
} from '../../store/settings/read.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'
import { formatTable } from '../../text/format/table.ts'
import { type ExpectedCable, MAX_BLUEPRINT_UPLOAD_BYTES } from '../blueprint/schema.ts'
import { parseUpload } from '../framework/server/parse-worker.ts'
import type { CustomCheck, CustomCheckCoverage } from './schema.ts'

/** Registers the routes of `netq config ts add|show|del blueprint` and `netq config ts show checks`. */
export function registerCheckInputRoutes(
  server: FastifyInstance,
  deps: MasterForwardDeps,
  publisher: CustomCheckPublisher,
): void {
  const bodyLimit = MAX_BLUEPRINT_UPLOAD_BYTES
  server.post<{ Body: UploadFileRequest }>('/v1/blueprint/add', { bodyLimit }, async (request, reply) => {
    const { cables, skippedPorts, warnings } = await parseUpload('blueprint', request.body ?? {})
    const text = JSON.stringify(cables)
    if (text.length > MAX_CHECK_INPUT_CHARS) throw new ApiError(apiErrors.create('large-blueprint'))
    await writeSetting(deps, 'named', { do: 'set-basis', name: BLUEPRINT_FIELD, text })
    const result = commandResults.create('blueprint-added', { cables: cables.length })
    const skipped =
      skippedPorts > 0 ? [commandResults.create('blueprint-ports-skipped', { ports: skippedPorts })] : []
    const warned = warnings.map((warning) => commandResults.create('blueprint-warning', { warning }))
    return replyWithCommandResults(reply, request.body, result, ...skipped, ...warned)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/blueprint/delete', async (request, reply) => {
    await writeSetting(deps, 'named', { do: 'set-basis', name: BLUEPRINT_FIELD, text: '' })
    return replyWithCommandResults(reply, request.body, commandResults.create('blueprint-deleted'))
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/blueprint/show', async (request, reply) => {
    const cables = (await readBlueprint(await openLocalStore(deps))) ?? []
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ links: cables.map(toLinkJson) }),
      text: () => formatBlueprint(cables),
    })
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/checks/show', async (request, reply) => {
    const checks = await readCustomChecks(await openLocalStore(deps))
    const { mistakes, warnings } = publisher
    const matches = await publisher.readCoverage(checks)
    const lines = [
      ...mistakes,
      ...[...warnings, ...matches.flatMap(listProblems)].map((warning) => `Warning: ${warning}`),
    ]
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ checks, mistakes, warnings, matches }),
      text: () => [...lines.map((item) => `${item}\n`), formatCustomChecks(checks, matches)].join(''),
    })
  })
}

interface CustomCheckSource {
  /** Rejects with a configuration error if the checks are invalid. */
  load(): Promise<readonly CustomCheck[]>
  /** The files and YAML tags that the last load ignored, one line each. */
  readonly warnings: readonly string[]
}

type CoverageReader = (store: StoreReader, checks: readonly CustomCheck[]) => Promise<CustomCheckCoverage[]>

/** Publishes the checks in this server's custom checks directory to the store, which replicates them. */
export class CustomCheckPublisher {
  private readonly deps: MasterForwardDeps
  private readonly source: CustomCheckSource
  readonly readCoverage: (checks: readonly CustomCheck[]) => Promise<CustomCheckCoverage[]>
  private readonly log: Logger
  /** Validation errors in the directory, one per line. The last valid checks stay in effect. */
  mistakes: readonly string[] = []
  warnings: readonly string[] = []

  constructor(deps: MasterForwardDeps, source: CustomCheckSource, readCoverage: CoverageReader, log: Logger) {
    this.deps = deps
    this.source = source
    this.readCoverage = (checks) =>
      readCoverage(new LocalStoreReader({ get: () => openLocalStore(deps) }), checks)
    this.log = log
  }

  /** Call it when the directory or the stored checks have changed. It has no deadline. */
  async poll(): Promise<number> {
    const checks = await this.loadValidChecks()
    const store = await openLocalStore(this.deps).catch(() => undefined)
    if (!checks || !store) return Infinity
    const name = formatCustomChecksField(this.deps.self)
    const text = checks.length === 0 ? '' : JSON.stringify(checks)
    if (((await store.redis.hget(store.keys.checks, name)) ?? '') === text) return Infinity
    await writeSetting(this.deps, 'named', { do: 'set-basis', name, text })
    this.log.info(`published this server's custom checks to all servers (${checks.length} in total)`)
    for (const line of (await this.readCoverage(checks)).flatMap(listProblems)) this.log.warning(line)
    return Infinity
  }

  private async loadValidChecks(): Promise<readonly CustomCheck[] | undefined> {
    let mistakes: readonly string[] = []
    try {
      return await this.source.load()
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      mistakes = error.lines
      if (mistakes.join() !== this.mistakes.join()) for (const line of mistakes) this.log.error(line)
      return undefined
    } finally {
      this.mistakes = mistakes
      for (const line of this.source.warnings) if (!this.warnings.includes(line)) this.log.warning(line)
      this.warnings = this.source.warnings
    }
  }
}

const toLinkJson = ([node, port, peer, peerPort, options]: ExpectedCable) => [
  { node, interface: port, ...(options && { ptm: options }) },
  { node: peer, interface: peerPort },
]

function formatBlueprint(cables: readonly ExpectedCable[]): string {
  if (cables.length === 0)
    return 'No blueprint is configured. To add one, run: netq config ts add blueprint <file>\n'
  const heads = ['Hostname', 'Interface', 'Peer Hostname', 'Peer Interface']
  if (cables.some(([, , , , options]) => options)) heads.push('PTM Options')
  const rows = cables.map((cable) => heads.map((_, i) => cable[i] ?? ''))
  return formatTable(heads, rows)
}

const listProblems = ({ name, problems }: CustomCheckCoverage): string[] =>
  problems.map((problem) => `check ${name}: ${problem}`)

function formatMatches(coverage: CustomCheckCoverage | undefined): string {
  if (!coverage) return 'see netq check custom'
  const { rows, hosts, complete } = coverage
  return `${pluralize(hosts, 'host')}, ${complete ? '' : 'at least '}${pluralize(rows, 'row')}`
}

function formatCustomChecks(checks: readonly CustomCheck[], matches: readonly CustomCheckCoverage[]): string {
  if (checks.length === 0)
    return 'No custom checks are defined. To add one, create a file in /etc/netq/checks.d.\n'
  const rows = checks.map((check) => [
    check.name,
    ...('query' in check ? ['(SQL)', '*'] : [check.table, check.hosts]),
    check.message,
    formatMatches(matches.find(({ name }) => name === check.name)),
  ])
  return formatTable(['Name', 'Table', 'Hosts', 'Message', 'Matches'], rows)
}
