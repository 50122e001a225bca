import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest } from '../../../model/protocol/local-api.ts'
import {
  formatLimitUnit,
  historyTableNames,
  LIMITS,
  type LimitEdit,
  type LimitName,
  type LimitOverrides,
  limitNames,
  MAX_LIMIT_VALUE,
  PER_TABLE_LIMITS,
  parseTableLimits,
  resolveLimits,
} from '../../../model/settings/limits.ts'
import { writeLimit } from '../../../store/settings/limits.ts'
import { formatTable } from '../../../text/format/table.ts'
import {
  fetchClusterSize,
  type LocalStoreDeps,
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  runOnMaster,
} from '../core/master-forward.ts'

/** `netq config ts set limit`, `netq config ts show limits`. */
export function registerLimitRoutes(server: FastifyInstance, parts: MasterForwardDeps): void {
  server.post<{ Body: JsonRequest & { name?: unknown; amount?: unknown; table?: unknown } }>(
    '/v1/limits/set',
    async (call, reply) => {
      const { name: asked, amount, table } = call.body ?? {}
      const name = limitNames.find((one) => one === asked)
      if (name === undefined) throw new ApiError(apiErrors.create('no-limit', { known: [...limitNames] }))
      if (amount !== undefined && !isAmount(amount)) throw new ApiError(apiErrors.create('bad-limit'))
      const ofTable = table === undefined ? {} : { table: tableNamed(name, table) }
      const edit = { name, ...(amount === undefined ? {} : { amount }), ...ofTable }
      await runOnMaster(
        parts,
        () => writeLimitLocally(parts, edit),
        (peers, master) => peers.limit(master, edit),
      )
      const set =
        ofTable.table === undefined || amount !== undefined
          ? commandResults.create('limit-set', {
              limit: name,
              amount: amount ?? LIMITS[name].amount,
              ...ofTable,
            })
          : commandResults.create('limit-of-all', { limit: name, table: ofTable.table })
      return reply.type('text/plain').send(formatCommandResults(call.body, [set]))
    },
  )
  server.post<{ Body: JsonRequest }>('/v1/limits/show', async (call, reply) => {
    const { redis, keys } = await openLocalStore(parts)
    const set = await redis.hgetall(keys.limits)
    const shown = { json: () => ({ limits: limitsJson(set) }), text: () => limitsText(set) }
    return replyFromLocalStore(parts, reply, call.body, shown)
  })
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function writeLimitLocally(parts: LocalStoreDeps, edit: LimitEdit): Promise<void> {
  await writeLimit(await parts.local.redisWithLongTimeout(), await fetchClusterSize(parts), edit)
}

/** Throws Declined if this limit is none of single tables, or there is no such table. */
function tableNamed(limit: LimitName, asked: unknown): string {
  const table = historyTableNames.find((one) => one === asked)
  if (table === undefined || !PER_TABLE_LIMITS.some((one) => one === limit))
    throw new ApiError(apiErrors.create('no-limit-of-table', { known: [...PER_TABLE_LIMITS] }))
  return table
}

const isAmount = (amount: unknown): amount is number =>
  Number.isInteger(amount) && Number(amount) >= 1 && Number(amount) <= MAX_LIMIT_VALUE

function limitsJson(set: LimitOverrides) {
  const limits = resolveLimits(set)
  const all = limitNames.map((name) => ({ name, amount: limits[name], of: LIMITS[name].of }))
  const ofTables = parseTableLimits(set).map(({ table, ...limit }) => ({ ...limit, of: table }))
  return [...all, ...ofTables].map((one) => ({
    ...{ ...one, unit: LIMITS[one.name].unit || null, default: LIMITS[one.name].amount },
  }))
}

function limitsText(set: LimitOverrides): string {
  const rows = limitsJson(set).map(({ name, amount, of, default: usual }) => [
    ...[name, `${amount}${formatLimitUnit(name)}`, of, `${usual}${formatLimitUnit(name)}`],
  ])
  return formatTable(['Limit', 'Amount', 'Of', 'Default'], rows)
}
