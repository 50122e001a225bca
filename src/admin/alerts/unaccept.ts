import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../http/serve-route.ts'
import { unacceptByTokenRoute, unacceptRoute } from '../../protocol/alerts/routes.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type Acceptance, acceptanceSetting } from '../../settings/acceptances/schema.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { readNamedRecord, readNamedRecords } from '../../store/settings/read.ts'
import { openLocalStore, replyWithCommandResults } from '../core/forward-to-master.ts'
import { runTokenChange } from '../core/token-change.ts'
import { deleteAcceptance } from '../settings/acceptances/edits.ts'
import { editSection } from '../settings/framework/edit-loop.ts'
import { replaceRecord } from '../settings/framework/records.ts'
import { EditConflictError } from '../settings/framework/section.ts'
import { type AcknowledgmentDeps, parseAlertId } from './alert-acknowledgment.ts'
import { restoreBaseline } from './baseline.ts'

type UnacceptRequest = { readonly name: string } | { readonly alert: string }

/** Registers the routes of `netq unaccept`, and of its counterparts in the REST API. */
export function registerUnacceptRoutes(server: FastifyInstance, deps: AcknowledgmentDeps): void {
  serveRoute(server, unacceptRoute, async ({ body, input }, reply) =>
    replyWithCommandResults(reply, body, ...(await unaccept(deps, input))),
  )
  serveRoute(server, unacceptByTokenRoute, async ({ input: { token, address, request } }) => {
    const call = { token, address, action: unacceptRoute.auditName, request }
    const results = await runTokenChange(deps, 'accept', call, () => unaccept(deps, request))
    return { results: results.map(commandResults.toMessage) }
  })
}

async function unaccept(deps: AcknowledgmentDeps, request: UnacceptRequest): Promise<CommandResult[]> {
  const { name, selector, until } = await findAcceptance(deps, request)
  // Only an acceptance without an end edits the baseline.
  const isRestored = selector.kind === 'pattern' || until !== undefined || (await restoreBaseline(deps, name))
  if (selector.kind === 'change') await withdrawPatterns(deps, selector.change)
  await deleteAcceptance(deps, name)
  return [
    commandResults.create('acceptance-undone', { name }),
    ...(isRestored ? [] : [commandResults.create('baseline-not-restored')]),
  ]
}

/** The end of an open change would otherwise accept its patterns again. */
async function withdrawPatterns(deps: AcknowledgmentDeps, name: string): Promise<void> {
  await editSection(deps, async (context) => {
    const change = await readNamedRecord(await context.openStore(), changeSetting, name)
    if (!change || change.report) return
    if (!(await replaceRecord(context, changeSetting, { ...change, expect: [], acceptable: [] }, change)))
      throw new EditConflictError(apiErrors.create('configuration-outdated'))
  })
}

async function findAcceptance(deps: AcknowledgmentDeps, request: UnacceptRequest): Promise<Acceptance> {
  const id = 'alert' in request ? parseAlertId(request.alert) : undefined
  const name = 'name' in request ? request.name : `alert-${id}`
  const acceptances = await readNamedRecords(await openLocalStore(deps), acceptanceSetting)
  const found = acceptances.findLast((one) =>
    id === undefined ? one.name === name : one.selector.kind === 'alert' && one.selector.id === id,
  )
  if (!found) throw new ApiError(apiErrors.create('no-acceptance', { name }))
  return found
}
