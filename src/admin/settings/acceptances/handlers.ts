import type { FastifyInstance } from 'fastify'
import { formatAge } from '../../../base/text/format/duration.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../../base/text/parse/time.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { acceptanceSetting } from '../../../settings/acceptances/schema.ts'
import {
  isSuppression,
  parseSuppression,
  type Suppression,
  type SuppressionRequest,
} from '../../../settings/acceptances/suppression.ts'
import { suppressionRoutes } from '../../../settings/record-routes.ts'
import { readNamedRecord, readNamedRecords } from '../../../store/settings/read.ts'
import { openLocalStore, replyFromLocalStore, replyWithCommandResults } from '../../core/forward-to-master.ts'
import { checkHostPatterns } from '../../core/host-patterns.ts'
import { buildNamedRecord, type SettingsDeps } from '../framework/named-settings.ts'
import { type BindingDeps, bindSuppression } from './binding.ts'
import { addSuppression, deleteAcceptance } from './edits.ts'

const HEADERS = ['Name', 'Check', 'Tests', 'Hostname', 'About', 'Until', 'Made', 'By']

/** Registers the routes of `netq add|show|del suppression`. */
export function registerSuppressionRoutes(server: FastifyInstance, deps: SettingsDeps & BindingDeps): void {
  serveRoute(server, suppressionRoutes.add, async ({ raw, body, input: { name } }, reply) => {
    const parsed = parseSuppression(buildNamedRecord(deps, raw, name), body as SuppressionRequest)
    const { check, hostname } = parsed.selector
    const selections = await checkHostPatterns(deps, hostname === undefined ? [] : [hostname])
    const suppression = parsed.until === undefined ? await bindSuppression(deps, parsed) : parsed
    await addSuppression(deps, suppression)
    const result = commandResults.create('suppression-added', { name, check, end: formatEnd(suppression) })
    return replyWithCommandResults(reply, body, result, ...selections)
  })
  serveRoute(server, suppressionRoutes.delete, async ({ body, input: { name } }, reply) => {
    const stored = await readNamedRecord(await openLocalStore(deps), acceptanceSetting, name)
    if ((stored && !isSuppression(stored)) || !(await deleteAcceptance(deps, name)))
      throw new ApiError(apiErrors.create('no-suppression', { name }))
    return replyWithCommandResults(reply, body, commandResults.create('suppression-deleted', { name }))
  })
  serveRoute(server, suppressionRoutes.show, async ({ body }, reply) => {
    const stored = await readNamedRecords(await openLocalStore(deps), acceptanceSetting)
    const suppressions = stored.filter(isSuppression)
    return replyFromLocalStore(deps, reply, body, {
      json: () => ({ suppressions: suppressions.map(toJson) }),
      text: () =>
        suppressions.length === 0
          ? 'No suppressions exist: checks report all failures.\n'
          : formatTable(HEADERS, suppressions.map(toCells)),
    })
  })
}

function formatEnd({ until, findings }: Suppression): string {
  if (until !== undefined) return formatIsoSeconds(until)
  if (!findings) return 'its failures clear'
  return `${pluralize(findings.length, 'failure')} ${findings.length === 1 ? 'clears' : 'clear'}`
}

function toJson({ name, selector, by, created, until }: Suppression): object {
  const { check, tests = null, hostname = null, about = null } = selector
  const times = { created: created / 1000, until: until === undefined ? null : until / 1000 }
  return { name, check, tests, hostname, about, by, ...times }
}

function toCells(suppression: Suppression): string[] {
  const { name, selector, by, created, until = Infinity, findings } = suppression
  const { check, tests = '*', hostname = '*', about = '*' } = selector
  const now = Date.now()
  const end = until <= now ? 'expired' : findings?.length === 0 ? 'cleared' : formatEnd(suppression)
  return [name, check, tests, hostname, about, end, `${formatAge(now - created)} ago`, by]
}
