import type { FastifyInstance } from 'fastify'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { JsonFlagRequest } from '../../../contracts/protocol/local-api.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { readLimitsWithAuditDays } from '../../../store/read/audit-log.ts'
import { formatTable } from '../../../text/format/table.ts'
import {
  formatLimitUnit,
  historyTableNames,
  LIMIT_DEFINITIONS,
  type LimitName,
  type LimitOverrides,
  limitNames,
  MAX_LIMIT_VALUE,
  PER_TABLE_LIMITS,
  parseTableLimits,
  resolveLimits,
  toLimitCliName,
} from '../schema.ts'

type SetLimitRequest = JsonFlagRequest & { name?: unknown; amount?: unknown; table?: unknown }

/** Registers the routes of `netq config ts set limit` and `netq config ts show limits`. */
export function registerLimitRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  server.post<{ Body: SetLimitRequest }>('/v1/limits/set', async (request, reply) => {
    const { name, amount, table } = request.body ?? {}
    const limit = limitNames.find((known) => known === name)
    if (limit === undefined) throw new ApiError(apiErrors.create('no-limit', { known: [...limitNames] }))
    if (amount !== undefined && !isValidAmount(amount)) throw new ApiError(apiErrors.create('bad-limit'))
    const scope = table === undefined ? {} : { table: requireLimitTable(limit, table) }
    if (limit === 'audit-days') await requireProtocol(deps, PROTOCOL_VERSIONS.tokenGuards)
    await writeSetting(deps, 'limit', { name: limit, ...(amount === undefined ? {} : { amount }), ...scope })
    const result =
      scope.table === undefined || amount !== undefined
        ? commandResults.create('limit-set', {
            limit,
            amount: amount ?? LIMIT_DEFINITIONS[limit].amount,
            ...scope,
          })
        : commandResults.create('limit-of-all', { limit, table: scope.table })
    return replyWithCommandResults(reply, request.body, result)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/limits/show', async (request, reply) => {
    const overrides = await readLimitsWithAuditDays(await openLocalStore(deps))
    const view = { json: () => toLimitsJson(overrides), text: () => formatLimits(overrides) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

/** Throws ApiError if the limit cannot be set per table, or the table does not exist. */
function requireLimitTable(limit: LimitName, requested: unknown): string {
  const table = historyTableNames.find((item) => item === requested)
  if (table === undefined || !PER_TABLE_LIMITS.some((item) => item === limit))
    throw new ApiError(apiErrors.create('no-limit-of-table', { known: [...PER_TABLE_LIMITS] }))
  return table
}

const isValidAmount = (amount: unknown): amount is number =>
  Number.isInteger(amount) && Number(amount) >= 1 && Number(amount) <= MAX_LIMIT_VALUE

/** `audit-days` has a key of its own, so that `limits` has the same items as in release 0.4.0. */
function toLimitsJson(overrides: LimitOverrides) {
  const limits = listLimits(overrides)
  const auditLimit = limits.find(({ name }) => name === 'audit-days')
  return { limits: limits.filter((limit) => limit !== auditLimit), auditLimit }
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
