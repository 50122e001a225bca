import type { FastifyInstance } from 'fastify'
import { formatTable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import {
  formatLimitUnit,
  LIMIT_DEFINITIONS,
  type LimitEdit,
  type LimitOverrides,
  limitNames,
  parseTableLimits,
  resolveLimits,
  toLimitCliName,
} from '../../../protocol/values/limits.ts'
import { setLimitRoute, showLimitsRoute } from '../../../settings/limits/routes.ts'
import { readLimitsWithAuditDays } from '../../../store/read/audit-log.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import { parseLimitEdit, setLimit } from './section.ts'

/** Registers the routes of `netq set limit` and `netq show limits`. */
export function registerLimitRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  serveRoute(server, setLimitRoute, async (request, reply) => {
    const edit = parseLimitEdit(request.body ?? {})
    await editSection(deps, (context) => setLimit(context, edit))
    const result = describeLimitEdit(edit)
    return replyWithCommandResults(reply, request.body, result)
  })
  serveRoute(server, showLimitsRoute, async (request, reply) => {
    const overrides = await readLimitsWithAuditDays(await openLocalStore(deps))
    const view = { json: () => ({ limits: listLimits(overrides) }), text: () => formatLimits(overrides) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

function describeLimitEdit({ name: limit, amount, table }: LimitEdit): CommandResult {
  if (table !== undefined && amount === undefined)
    return commandResults.create('limit-of-all', { limit, table })
  return commandResults.create('limit-set', {
    limit,
    amount: amount ?? LIMIT_DEFINITIONS[limit].amount,
    ...(table !== undefined && { table }),
  })
}

function listLimits(overrides: LimitOverrides) {
  const limits = resolveLimits(overrides)
  const globalLimits = limitNames.map((name) => ({
    name,
    amount: limits[name],
    of: LIMIT_DEFINITIONS[name].of,
  }))
  const tableLimits = parseTableLimits(overrides).map(({ table, ...limit }) => ({ ...limit, of: table }))
  return [...globalLimits, ...tableLimits].map((item) => ({
    ...item,
    unit: LIMIT_DEFINITIONS[item.name].unit || null,
    default: LIMIT_DEFINITIONS[item.name].amount,
  }))
}

function formatLimits(overrides: LimitOverrides): string {
  const rows = listLimits(overrides).map(({ name, amount, of, default: defaultAmount }) => {
    const unit = formatLimitUnit(name)
    return [toLimitCliName(name), `${amount}${unit}`, of, `${defaultAmount}${unit}`]
  })
  return formatTable(['Limit', 'Amount', 'Of', 'Default'], rows)
}
