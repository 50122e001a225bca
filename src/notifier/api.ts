import { hostname } from 'node:os'
import type { FastifyInstance } from 'fastify'
import type { ServiceSupervisor } from '../base/platform/daemon/supervisor.ts'
import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { serveRoute } from '../http/serve-route.ts'
import { type ClusterView, type CompletionNames, EXIT_STATUS_HEADER } from '../protocol/cluster/local-api.ts'
import {
  type CommandResult,
  commandResults,
  formatCommandResults,
} from '../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'
import {
  explainRoutingRoute,
  notifierNamesRoute,
  notifierServiceRoute,
  showNotifierRoute,
  testNotifierRoute,
} from '../protocol/notifier/routes.ts'
import { recordDeliveriesRoute } from '../protocol/query/relay-routes.ts'
import { EVENT_TYPES } from '../tables/core/table.ts'
import { type Event, SEVERITIES } from './channel.ts'
import { createChannel, listReceivers } from './channels/index.ts'
import { listProxyWarnings } from './channels/proxy.ts'
import type { NotifierSettings } from './config/parse.ts'
import { listIdleRuleWarnings } from './config/rule-report.ts'
import { withSelectedHosts } from './config/rule-selectors.ts'
import type { RawNotifierSections } from './config/silence-edits.ts'
import { formatNotifierOverview, toRedactedOverview } from './config-overview.ts'
import { explainRouting } from './dispatch/routing.ts'
import { readProxyEnvironment } from './proxy-environment.ts'
import { readNotifierStatus } from './status-file.ts'
import type { MasterStoreOperations, NotifierRedisConnections } from './store/notifier-store.ts'
import { type NotifierSettingsSync, readNotifierSettings } from './store/settings-sync.ts'

export interface NotifierApiDeps {
  readonly paths: InstallPaths
  readonly local: NotifierRedisConnections
  readonly services: ServiceSupervisor
  readonly log: Logger
  readonly settingsSync: NotifierSettingsSync
  view(): Promise<ClusterView>
  /** Returns the store of the master in this view. Rejects if there is no master. */
  master(view: ClusterView): Promise<MasterStoreOperations>
  /** Applies an edit to the cluster-wide settings. Throws ApiError if the result is invalid. */
  editSettings<Result>(edit: NotifierEdit<Result>): Promise<EditedNotifierSettings<Result>>
}

/**
 * Changes the sections in place. It runs again if another server has changed them meanwhile.
 * @param previous the sections as they are stored
 * @param settledNow the time without recent jumps of the clock
 */
export type NotifierEdit<Result> = (
  sections: RawNotifierSections,
  previous: string,
  settledNow: number,
) => Result

export interface EditedNotifierSettings<Result> {
  readonly result: Result
  readonly settings: NotifierSettings
  readonly view: ClusterView
}

const TEST_TIMEOUT_MS = 10_000

/** Registers the cts-auth routes behind `netq config ts ... notifier ...`. */
export function registerNotifierRoutes(server: FastifyInstance, deps: NotifierApiDeps): void {
  const { paths, services, local, log } = deps
  const text = 'text/plain'
  serveRoute(server, showNotifierRoute, async (request, reply) => {
    const store = await local.store()
    const settings = await readNotifierSettings(store)
    const running = await services.running('netq-notifier')
    const status = running ? readNotifierStatus(paths) : undefined
    const { errors } = deps.settingsSync
    const names = listReceivers(settings).map(({ name }) => name)
    const lags = await Promise.all(
      names.map(async (name) => [name, { behindMs: await store.behindMs(name) }]),
    )
    const behind = Object.fromEntries(lags)
    const master = await store.isMaster()
    const duties = await store.readDuties()
    const needsView = !master || duties.some(({ cause }) => cause)
    const servers = needsView ? (await deps.view()).servers : []
    const masterServer = servers.find(({ role }) => role === 'master')
    const overview = {
      running: running !== undefined,
      master,
      masterSilentSeconds: master ? undefined : masterServer?.notifierSilentSeconds,
      masterAddress: masterServer?.server,
      duties,
      drill: (await store.settings()).isDrill,
      status,
      settings,
      behind,
      mistakes: errors,
      warnings: [
        ...deps.settingsSync.warnings,
        ...readProxyWarnings(paths),
        ...listIdleRuleWarnings(settings, await local.reader().agents(), Date.now()),
      ],
    }
    return request.body?.json
      ? toRedactedOverview(overview)
      : reply.type(text).send(formatNotifierOverview(overview, paths.notifierLog, Date.now()))
  })
  // Supplies names for shell completion.
  serveRoute(server, notifierNamesRoute, async (): Promise<CompletionNames> => {
    const { integrations, filters, silences } = await readNotifierSettings(await local.store())
    const byType = Object.groupBy(integrations, ({ type }) => type)
    const toNames = (entries: readonly { readonly name: string }[] = []) => entries.map(({ name }) => name)
    return {
      ...Object.fromEntries(Object.entries(byType).map(([type, entries]) => [type, toNames(entries)])),
      integrations: toNames(integrations),
      filter: toNames(filters),
      silence: toNames(silences),
    }
  })
  serveRoute(server, testNotifierRoute, async (request, reply) => {
    const result = await sendTestNotification(deps, request.input.integration)
    const warned = readProxyWarnings(paths).map((warning) =>
      commandResults.create('proxy-ignored', { warning }),
    )
    return reply.type(text).send(formatCommandResults(request.body, [result, ...warned]))
  })
  serveRoute(server, explainRoutingRoute, async (request, reply) => {
    const store = await local.store()
    const event = createExampleEvent(request.input?.event ?? {})
    const explanation = explainRouting(
      event,
      await withSelectedHosts(await readNotifierSettings(store), () => local.reader().agents()),
    )
    if (request.body?.json) return explanation
    return reply.type(text).send(explanation.lines.map((line) => `${line}\n`).join(''))
  })
  serveRoute(server, recordDeliveriesRoute, async (request) => {
    const { records } = request.input
    await (await deps.master(await deps.view())).record(records)
    return {}
  })
  serveRoute(server, notifierServiceRoute, async (request, reply) => {
    const name = 'netq-notifier'
    const { do: action } = request.input
    const running = await services.running(name)
    const exit = action === 'status' && !running ? EXIT_STATUS.negative : EXIT_STATUS.success
    const respond = (result: CommandResult) =>
      reply
        .header(EXIT_STATUS_HEADER, exit)
        .type(text)
        .send(formatCommandResults(request.body, [result], exit))
    if (running && action === 'status')
      return respond(commandResults.create('notifier-runs', { pid: running.pid }))
    if (running && action === 'start')
      return respond(commandResults.create('notifier-ran-already', { pid: running.pid }))
    if (action === 'status' || (action === 'stop' && !running))
      return respond(commandResults.create('notifier-stopped'))
    log.info(`received a request to ${action} netq-notifier`)
    await services[action](name)
    return respond(commandResults.create('notifier-told', { do: action }))
  })
}

const readProxyWarnings = (paths: InstallPaths) => listProxyWarnings(readProxyEnvironment(paths) ?? {})

async function sendTestNotification(deps: NotifierApiDeps, name: string): Promise<CommandResult> {
  const { paths, local, log } = deps
  const receivers = listReceivers(await readNotifierSettings(await local.store()))
  const receiver = receivers.find((candidate) => candidate.name === name)
  if (!receiver) {
    const known = receivers.map((candidate) => candidate.name)
    throw new ApiError(apiErrors.create('no-integration', { name, known }))
  }
  const context = { server: hostname(), logFile: paths.notifierLog, log, timeoutMs: TEST_TIMEOUT_MS }
  const channel = createChannel(receiver, { ...context, proxyEnvironment: readProxyEnvironment(paths) })
  try {
    const message = `TEST: test notification for ${name}, sent by an operator`
    const event = createExampleEvent({ message, severity: 'INFO' })
    const sent = await channel.send([{ event, filter: 'test' }], AbortSignal.timeout(2 * TEST_TIMEOUT_MS))
    const problem = sent.problem ?? sent.partialProblem
    if (problem === undefined) return commandResults.create('test-taken', { name })
    throw new ApiError(apiErrors.create('test-not-taken', { name, problem }))
  } finally {
    await channel.close()
  }
}

function createExampleEvent(
  overrides: { readonly [Key in 'hostname' | 'type' | 'severity' | 'message']?: string | undefined },
): Event {
  const { hostname: host = 'leaf01', severity = 'ERROR', message } = overrides
  const type = parseEventType(overrides.type ?? 'Link')
  const change = type === 'Link' ? 'swp1: state changed from up to down' : 'example event'
  return {
    id: `test-${Date.now()}`,
    time: Date.now(),
    hostname: host,
    type,
    severity: parseSeverity(severity),
    message: message ?? `${type.toUpperCase()}: ${host} ${change}`,
    subject: `${type} ${host} swp1`,
    recovers: false,
  }
}

function parseEventType(word: string): Event['type'] {
  const known = EVENT_TYPES.find((type) => type.toLowerCase() === word.toLowerCase())
  if (!known) throw new ApiError(apiErrors.create('no-type', { type: word, known: [...EVENT_TYPES] }))
  return known
}

function parseSeverity(word: string): Event['severity'] {
  const known = SEVERITIES.find((severity) => severity === word.toUpperCase())
  if (!known) throw new ApiError(apiErrors.create('no-severity', { severity: word, known: SEVERITIES }))
  return known
}
