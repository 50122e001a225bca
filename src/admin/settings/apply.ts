import type { FastifyInstance } from 'fastify'
import { APPLIED_CHANGE_ACTION, describeAppliedChanges } from '../../access/audit/applied-changes.ts'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { getAuditActor } from '../../access/audit/request-actor.ts'
import type { Logger } from '../../base/platform/log.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { serveRoute } from '../../http/serve-route.ts'
import type { AuditActor } from '../../protocol/access/audit-events.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { Guard } from '../../settings/configuration-edit.ts'
import {
  type ApplyRequest,
  type ApplyResult,
  formatApplyResult,
  formatDeleteResult,
} from '../../settings/framework/configuration.ts'
import {
  applyConfigurationRoute,
  configurationByTokenRoute,
  exportConfigurationRoute,
} from '../../settings/framework/routes.ts'
import { decryptHashes } from '../../store/secrets/records.ts'
import { readAgentHosts } from '../../store/settings/devices.ts'
import { openLocalStore, replyFromLocalStore } from '../core/forward-to-master.ts'
import { requireTokenScope, runTokenChange } from '../core/token-change.ts'
import { parseInWorker, rejectMistakes } from '../uploads/parse-worker.ts'
import { type BindingDeps, bindPlannedSuppressions } from './acceptances/binding.ts'
import { editSection } from './framework/edit-loop.ts'
import type { SettingsDeps } from './framework/named-settings.ts'
import {
  EditConflictError,
  type EditContext,
  type PlanInputs,
  type StoredConfiguration,
} from './framework/section.ts'
import type { ConfigurationPlan } from './plan.ts'
import { listGuards, readStoredConfiguration } from './stored-configuration.ts'
import type { ConfigurationTask } from './worker-tasks.ts'

/** Fewer than a command has, because planning a large file takes seconds. */
const MAX_ATTEMPTS = 5

interface ConfigurationDeps extends SettingsDeps, BindingDeps {
  readonly audit: AuditRecorder
  readonly log: Logger
}

const runTask = <T extends object>(task: ConfigurationTask): Promise<T> =>
  parseInWorker<T>('configuration', 'the configuration', JSON.stringify(task)).catch(rejectMistakes)

/** Registers `netq export` and `netq apply`, for the CLI, the console and the REST API. */
export function registerConfigurationRoutes(server: FastifyInstance, deps: ConfigurationDeps): void {
  const apply = (request: ApplyRequest, user: string, actor: AuditActor, isAdministrator: boolean) => {
    const author = { by: `${user} on ${deps.self}`, isAdministrator }
    return editSection(deps, (context) => applyRequest(deps, context, request, author, actor), {
      queue: 'configuration',
      maxAttempts: MAX_ATTEMPTS,
    })
  }
  serveRoute(server, exportConfigurationRoute, async ({ input }, reply) => {
    const { json, schema } = input
    const format = schema ? 'schema' : json ? 'json' : 'yaml'
    const result = await runTask<{ text: string }>({
      stored: (await readInitialized(deps)).stored,
      format,
      isAdministrator: true,
    })
    // Staleness is a warning even for JSON, because the document has no place for notes.
    const text = () => (format === 'yaml' ? result.text : `${toSafeJson(result, 2)}\n`)
    return replyFromLocalStore(deps, reply, undefined, { json: () => result, text })
  })
  serveRoute(server, applyConfigurationRoute, async (call, reply) => {
    const { body, input, raw } = call
    const result = await apply(input, deps.resolveUser(raw), getAuditActor(call), true)
    const format = input.do === 'delete' ? formatDeleteResult : formatApplyResult
    return body.json ? result : reply.type('text/plain').send(format(result))
  })
  serveRoute(server, configurationByTokenRoute, async ({ input }) => {
    const { request, schema, ...caller } = input
    if (request)
      return runTokenChange(deps, 'configure', { ...caller, action: 'netq apply', request }, (user, actor) =>
        apply(request, user, actor, false),
      )
    await requireTokenScope(deps, 'configure', caller.token)
    return runTask({
      stored: (await readInitialized(deps)).stored,
      format: schema ? 'schema' : 'json',
      isAdministrator: false,
    })
  })
}

/** A replica before its first sync would export an empty configuration, which `prune` could then enforce. */
async function readInitialized(
  deps: ConfigurationDeps,
): Promise<{ stored: StoredConfiguration; guards: Guard[] }> {
  const store = await openLocalStore(deps)
  const stored = await readStoredConfiguration(store)
  if (stored.cluster?.id === undefined) throw new ApiError(apiErrors.create('configuration-outdated'))
  // The master compares what it has stored, so the guards are of the encrypted text.
  return { stored: decryptHashes(store.readKey, stored), guards: listGuards(stored) }
}

/** Even a plan without changes goes to the master, which confirms that this server's copy is current. */
async function applyRequest(
  deps: ConfigurationDeps,
  context: EditContext,
  request: ApplyRequest,
  author: Pick<PlanInputs, 'by' | 'isAdministrator'>,
  actor: AuditActor,
): Promise<ApplyResult> {
  const agentHosts = [...(await readAgentHosts(await context.openStore()))]
  const { stored, guards } = await readInitialized(deps)
  const inputs = { ...author, stored, agentHosts, now: Date.now() }
  const plan = await runTask<ConfigurationPlan>({ request, inputs })
  const { records, notes } = await bindPlannedSuppressions(deps, plan.records)
  const result = { ...plan.result, warnings: [...plan.result.warnings, ...notes] }
  if (!(await commitPlan(deps, context, { result, records }, guards, actor)))
    throw new EditConflictError(apiErrors.create('configuration-outdated'))
  const changes = result.changes.map(({ action, section, name }) => `${action} ${section} ${name}`)
  if (records.length > 0) deps.log.info(`configured by ${author.by}: ${formatShortList(changes)}`)
  return result
}

/** Stores a plan and audits its changes. Returns false, with nothing stored, if the plan is outdated. */
async function commitPlan(
  deps: ConfigurationDeps,
  { write }: EditContext,
  { result, records }: ConfigurationPlan,
  guards: Guard[],
  actor: AuditActor,
): Promise<boolean> {
  const recordChanges = (outcome: 'succeeded' | 'unknown') =>
    deps.audit.recordLists(
      { ...actor, action: APPLIED_CHANGE_ACTION, result: outcome },
      describeAppliedChanges(result.dryRun ? [] : result.changes),
    )
  try {
    if ((await write({ records, guards })).outcome !== 'OK') return false
  } catch (error) {
    // The master may have stored a change that it could not confirm.
    if (!(error instanceof ApiError && error.reason.code === 'nobody-to-keep-it'))
      await recordChanges('unknown')
    throw error
  }
  await recordChanges('succeeded')
  return true
}
