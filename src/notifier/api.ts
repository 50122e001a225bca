import { hostname } from 'node:os'
import type { FastifyInstance } from 'fastify'
import { ConfigError } from '../config/yml-file.ts'
import { validateRequest } from '../model/messages/error-http.ts'
import { ApiError, apiErrors } from '../model/messages/errors.ts'
import { EXIT } from '../model/messages/exit.ts'
import { type CommandResult, commandResults, formatCommandResults } from '../model/messages/results.ts'
import {
  type ClusterView,
  type CompletionNames,
  EXIT_HEADER,
  type JsonRequest,
  type NotifierEdit,
  type NotifierExplainRequest,
  type NotifierServiceRequest,
  type NotifierTestRequest,
} from '../model/protocol/local-api.ts'
import { MAX_NOTIFIER_BODY_BYTES, peerRequestSchemas } from '../model/protocol/peer.ts'
import type { ServiceSupervisor } from '../platform/daemon/supervisor.ts'
import type { Log } from '../platform/log.ts'
import type { Paths } from '../platform/paths.ts'
import { EVENT_TYPES } from '../tables/core/table.ts'
import { createChannel, listReceivers } from './channels/index.ts'
import { type Event, SEVERITIES } from './channels/types.ts'
import { applyNotifierEdit, type EditableSections } from './config/edits.ts'
import { type NotifierSections, parseNotifierSections } from './config/parse.ts'
import { explainRouting } from './dispatch/routing.ts'
import { formatNotifierOverview, toRedactedOverview } from './render.ts'
import { readNotifierStatus } from './status.ts'
import type { NotifierConnections } from './store/connection.ts'
import { type NotifierSettingsSync, readNotifierSettings, serializeSections } from './store/settings-sync.ts'
import { type MasterStore, VersionConflictError } from './store/store.ts'

export interface NotifierApiDeps {
  readonly paths: Paths
  readonly local: NotifierConnections
  readonly services: ServiceSupervisor
  readonly log: Log
  readonly settingsSync: NotifierSettingsSync
  view(): Promise<ClusterView>
  /** That of the master by this view. Rejects with a sentence. */
  master(view: ClusterView): Promise<MasterStore>
}

/** How long a receiver may take for a test, in milliseconds. */
const TEST_MS = 10_000

/** What `netq config ts ... notifier ...` asks of cts-auth. */
export function registerNotifierRoutes(server: FastifyInstance, parts: NotifierApiDeps): void {
  const { paths, services, local, log } = parts
  const text = 'text/plain'
  server.post<{ Body: NotifierEdit & JsonRequest }>('/v1/notifier/edit', async (call, reply) => {
    return reply.type(text).send(formatCommandResults(call.body, await edit(parts, call.body)))
  })
  server.post<{ Body: JsonRequest }>('/v1/notifier/show', async (call, reply) => {
    const store = await local.store()
    const settings = await readNotifierSettings(store)
    const running = await services.running('netq-notifier')
    const status = running ? readNotifierStatus(paths) : undefined
    const { errors } = parts.settingsSync
    const names = listReceivers(settings).map(({ name }) => name)
    const told = await Promise.all(names.map(async (name) => ({ behindMs: await store.behindMs(name) })))
    const behind = Object.fromEntries(names.map((name, index) => [name, told[index]!]))
    const master = await store.isMaster()
    const other = master ? undefined : (await parts.view()).servers.find(({ role }) => role === 'master')
    const shown = {
      ...{ running: running !== undefined, master, masterSilentSeconds: other?.notifierSilentSeconds },
      ...{ status, settings, behind, mistakes: errors },
    }
    return call.body?.json
      ? toRedactedOverview(shown)
      : reply.type(text).send(formatNotifierOverview(shown, paths.notifierLog, Date.now()))
  })
  // For the completion at a prompt.
  server.post('/v1/notifier/names', async (): Promise<CompletionNames> => {
    const { integrations, filters, silences } = await readNotifierSettings(await local.store())
    const ofType = Object.groupBy(integrations, ({ type }) => type)
    const namesOf = (all: readonly { readonly name: string }[] = []) => all.map(({ name }) => name)
    return {
      ...Object.fromEntries(Object.entries(ofType).map(([type, all]) => [type, namesOf(all)])),
      integrations: namesOf(integrations),
      filter: namesOf(filters),
      silence: namesOf(silences),
    }
  })
  server.post<{ Body: NotifierTestRequest & JsonRequest }>('/v1/notifier/test', async (call, reply) => {
    return reply.type(text).send(formatCommandResults(call.body, [await test(parts, call.body.integration)]))
  })
  server.post<{ Body: NotifierExplainRequest & JsonRequest }>('/v1/notifier/explain', async (call, reply) => {
    const settings = await readNotifierSettings(await local.store())
    const explained = explainRouting(exampleEvent(call.body?.event ?? {}), settings)
    if (call.body?.json) return explained
    return reply.type(text).send(explained.lines.map((line) => `${line}\n`).join(''))
  })
  // Of the notifier of this server: it told of what the store could not take, and the master's is asked to
  // write it down.
  server.post('/v1/notifier/record', { bodyLimit: MAX_NOTIFIER_BODY_BYTES }, async (call) => {
    const { records } = validateRequest(
      peerRequestSchemas.notifier.options[2],
      call.body,
      'invalid notification records',
    )
    await (await parts.master(await parts.view())).record(records)
    return {}
  })
  server.post<{ Body: NotifierServiceRequest & JsonRequest }>('/v1/notifier/service', async (call, reply) => {
    const name = 'netq-notifier'
    const { do: what } = call.body
    const running = await services.running(name)
    const exit = what === 'status' && !running ? EXIT.negative : EXIT.success
    const say = (said: CommandResult) =>
      reply
        .header(EXIT_HEADER, exit)
        .type(text)
        .send(formatCommandResults(call.body, [said], exit))
    if (running && what === 'status') return say(commandResults.create('notifier-runs', { pid: running.pid }))
    if (running && what === 'start')
      return say(commandResults.create('notifier-ran-already', { pid: running.pid }))
    if (what === 'status' || (what === 'stop' && !running))
      return say(commandResults.create('notifier-stopped'))
    log.info(`received a request to ${what} netq-notifier`)
    await services[what](name)
    return say(commandResults.create('notifier-told', { do: what }))
  })
}

/**
 * Changes the settings of all servers, from those of now; what was edited by hand on this server is taken in
 * first.
 */
async function edit(parts: NotifierApiDeps, wanted: NotifierEdit): Promise<CommandResult[]> {
  const { settingsSync } = parts
  for (;;) {
    const store = await parts.local.store()
    const view = await parts.view()
    await settingsSync.sync(store, () => parts.master(view))
    if (settingsSync.errors.length > 0)
      throw new ApiError(apiErrors.create('mistakes', { mistakes: settingsSync.errors }))
    try {
      const master = await parts.master(view)
      const { version, text } = await master.settings()
      const sections = (text === '' ? {} : JSON.parse(text)) as EditableSections
      const said = applyNotifierEdit(sections, wanted, Date.now())
      const published = await checked(sections)
      await master.publish(version, published)
      return [
        said,
        ...(view.formed ? [commandResults.create('used-by-all', { servers: view.servers.length })] : []),
      ]
    } catch (error) {
      // Somebody else was faster: the same again, from theirs.
      if (!(error instanceof VersionConflictError)) throw error
    }
  }
}

/**
 * The sections as they are kept. Throws Declined if they make no sense; there is no file and line to name.
 */
async function checked(sections: EditableSections): Promise<string> {
  try {
    return serializeSections(
      (await parseNotifierSections(serializeSections(sections as NotifierSections), 'command')).sections,
    )
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ApiError(apiErrors.create('mistakes', { mistakes: error.issues.map(({ message }) => message) }))
  }
}

async function test({ paths, local, log }: NotifierApiDeps, name: string): Promise<CommandResult> {
  const settings = await readNotifierSettings(await local.store())
  const receivers = listReceivers(settings)
  const receiver = receivers.find((one) => one.name === name)
  if (!receiver) {
    const known = receivers.map((one) => one.name)
    throw new ApiError(apiErrors.create('no-integration', { name, known }))
  }
  const channel = createChannel(receiver, {
    server: hostname(),
    logFile: paths.notifierLog,
    log,
    timeoutMs: TEST_MS,
  })
  try {
    const event = exampleEvent({
      message: `TEST: test notification for ${name}, sent by an operator`,
      severity: 'INFO',
    })
    const sent = await channel.send([{ event, filter: 'test' }], AbortSignal.timeout(2 * TEST_MS))
    if (sent.accepted === 1) return commandResults.create('test-taken', { name })
    throw new ApiError(apiErrors.create('test-not-taken', { name, problem: sent.problem ?? '' }))
  } finally {
    await channel.close()
  }
}

function exampleEvent(given: NotifierExplainRequest['event']): Event {
  const { hostname: host = 'leaf01', severity = 'ERROR', message } = given
  const type = typeOf(given.type ?? 'Link')
  const change = type === 'Link' ? 'swp1: state changed from up to down' : 'example event'
  return {
    id: `test-${Date.now()}`,
    time: Date.now(),
    hostname: host,
    type,
    severity: severityOf(severity),
    message: message ?? `${type.toUpperCase()}: ${host} ${change}`,
    subject: `${type} ${host} swp1`,
    recovers: false,
  }
}

function typeOf(word: string): Event['type'] {
  const known = EVENT_TYPES.find((type) => type.toLowerCase() === word.toLowerCase())
  if (!known) throw new ApiError(apiErrors.create('no-type', { type: word, known: [...EVENT_TYPES] }))
  return known
}

function severityOf(word: string): Event['severity'] {
  const known = SEVERITIES.find((severity) => severity === word.toUpperCase())
  if (!known) throw new ApiError(apiErrors.create('no-severity', { severity: word, known: SEVERITIES }))
  return known
}
