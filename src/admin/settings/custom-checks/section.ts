import type { FastifyInstance } from 'fastify'
import { ConfigError } from '../../../base/config/config-error.ts'
import type { Logger } from '../../../base/platform/log.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import type { StoreReader } from '../../../protocol/read-model.ts'
import { showCustomChecksRoute } from '../../../settings/custom-checks/routes.ts'
import type { CustomCheck, CustomCheckCoverage } from '../../../settings/custom-checks/schema.ts'
import { LocalStoreReader } from '../../../store/read/reader.ts'
import { formatCustomChecksField, readCustomChecks } from '../../../store/settings/read.ts'
import { type MasterForwardDeps, openLocalStore, replyFromLocalStore } from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'

/** Registers the route of `netq show checks`. */
export function registerCustomCheckRoute(
  server: FastifyInstance,
  deps: MasterForwardDeps,
  publisher: CustomCheckPublisher,
): void {
  serveRoute(server, showCustomChecksRoute, async (request, reply) => {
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
  /** What can never match in the last load, one line each. */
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
    await editSection(this.deps, ({ write }) => write({ records: [{ hash: 'checks', field: name, text }] }))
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
