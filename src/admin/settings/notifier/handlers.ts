import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../../http/serve-route.ts'
import type { NotifierApiDeps } from '../../../notifier/api.ts'
import { describeFilterOrder, describeRule, vetRuleValue } from '../../../notifier/config/rule-report.ts'
import type { NotifierConfigEdit } from '../../../protocol/cluster/local-api.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { editNotifierRoute } from '../../../settings/notifier/routes.ts'
import { replyWithCommandResults } from '../../core/forward-to-master.ts'
import { applyNotifierEdit } from './edits.ts'

/** Registers the route of `netq add|del notifier ...`. */
export function registerNotifierEditRoute(server: FastifyInstance, deps: NotifierApiDeps): void {
  serveRoute(server, editNotifierRoute, async ({ body }, reply) =>
    replyWithCommandResults(reply, body, ...(await runEdit(deps, body as NotifierConfigEdit))),
  )
}

async function runEdit(deps: NotifierApiDeps, change: NotifierConfigEdit): Promise<CommandResult[]> {
  const value = 'rule' in change ? change.rule : undefined
  const reader = deps.local.reader()
  const nodes = value ? await reader.agents() : []
  const notes = value ? vetRuleValue(value, nodes) : []
  const { result, settings, view } = await deps.editSettings((sections, _, settledNow) =>
    applyNotifierEdit(sections, change, Date.now(), settledNow),
  )
  const filter = settings.filters.find(({ name }) => change.do === 'add-filter' && name === change.name)
  if (value) notes.push(...(await describeRule(filter?.rule ?? Object.fromEntries([value]), nodes, reader)))
  if (filter) notes.push(...describeFilterOrder(filter, settings.filters))
  if (view.formed) notes.push(commandResults.create('used-by-all', { servers: view.servers.length }))
  return [result, ...notes]
}
