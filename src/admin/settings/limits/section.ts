import { z } from 'zod'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import {
  LIMIT_DEFINITIONS,
  type LimitEdit,
  type LimitName,
  limitNames,
  MAX_LIMIT_VALUE,
  PER_TABLE_LIMITS,
  toLimitCliName,
  toLimitHashField,
} from '../../../protocol/values/limits.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'
import { queryableTableTitles } from '../../../tables/index.ts'
import type { EditContext, Objects, PlanContext, Section } from '../framework/section.ts'

const LIMITS: readonly LimitEdit[] = [
  // An API token may apply a file, and must not shorten the record of what it did.
  ...limitNames.filter((name) => name !== 'audit-days').map((name) => ({ name })),
  ...PER_TABLE_LIMITS.flatMap((name) => queryableTableTitles.map((table) => ({ name, table }))),
]
const toLimitKey = (limit: LimitEdit): string => toLimitCliName(toLimitHashField(limit))
const AMOUNT_RULE = `a limit must be a whole number from 1 to ${MAX_LIMIT_VALUE}`
const amountSchema = z.int(AMOUNT_RULE).min(1, AMOUNT_RULE).max(MAX_LIMIT_VALUE, AMOUNT_RULE)

/** A table without a limit of its own is bound by the global one. */
const resolveAmount = (amounts: Objects<number>, limit: LimitEdit): number =>
  amounts.get(toLimitKey(limit)) ??
  amounts.get(toLimitKey({ name: limit.name })) ??
  LIMIT_DEFINITIONS[limit.name].amount

const HISTORY_UNITS: Partial<Record<LimitName, string>> = { 'past-days': 'days', 'past-gigabytes': 'GB' }

function listShortenedHistory({ before, after, listChanged }: PlanContext): string[] {
  return LIMITS.filter((limit) => listChanged(limitsSection).includes(toLimitKey(limit))).flatMap((limit) => {
    const unit = HISTORY_UNITS[limit.name]
    const previous = resolveAmount(before(limitsSection), limit)
    const next = resolveAmount(after(limitsSection), limit)
    if (unit === undefined || next >= previous) return []
    const subject = limit.table === undefined ? 'the history' : `the history of the table ${limit.table}`
    const warning = `Warning: this shortens ${subject} from ${previous} to ${next} ${unit}, and what is beyond that is deleted.`
    return toLimitKey(limit) === 'history-days'
      ? `${warning} The audit log is still kept for the limit audit-days.`
      : warning
  })
}

export const limitsSection: Section<number> = {
  key: 'limits',
  noun: 'limit',
  summary: 'The limits and retention periods that replace a default.',
  hash: 'limits',
  schema: z.strictObject(
    Object.fromEntries(
      LIMITS.map((limit) => [
        toLimitKey(limit),
        amountSchema.describe(`default: ${LIMIT_DEFINITIONS[limit.name].amount}`).optional(),
      ]),
    ),
  ),
  read: (limits) =>
    new Map(
      LIMITS.filter((limit) => toLimitHashField(limit) in limits).map((limit) => [
        toLimitKey(limit),
        Number(limits[toLimitHashField(limit)]),
      ]),
    ),
  listWarnings: listShortenedHistory,
  write: writeLimits,
}

function toLimitWrite(limit: LimitEdit, amount: number | undefined): RecordWrite {
  // Unless it is stored, audit-days follows history-days, which may be shorter than its default.
  const reset = limit.name === 'audit-days' ? LIMIT_DEFINITIONS[limit.name].amount : ''
  return { hash: 'limits', field: toLimitHashField(limit), text: String(amount ?? reset) }
}

function writeLimits({ after, listChanged }: PlanContext): RecordWrite[] {
  return LIMITS.filter((limit) => listChanged(limitsSection).includes(toLimitKey(limit))).map((limit) =>
    toLimitWrite(limit, after(limitsSection).get(toLimitKey(limit))),
  )
}

/** Validates the request of `netq set limit`. Throws ApiError if it is invalid. */
export function parseLimitEdit(request: { name?: unknown; amount?: unknown; table?: unknown }): LimitEdit {
  const name = limitNames.find((known) => known === request.name)
  if (name === undefined) throw new ApiError(apiErrors.create('no-limit', { known: [...limitNames] }))
  const { data: amount, error } = amountSchema.optional().safeParse(request.amount)
  if (error) throw new ApiError(apiErrors.create('bad-limit'))
  return {
    name,
    ...(amount !== undefined && { amount }),
    ...(request.table !== undefined && { table: requireLimitTable(name, request.table) }),
  }
}

/** Throws ApiError if the limit cannot be set per table, or the table does not exist. */
function requireLimitTable(limit: LimitName, requested: unknown): string {
  const table = queryableTableTitles.find((item) => item === requested)
  if (table === undefined || !PER_TABLE_LIMITS.some((item) => item === limit))
    throw new ApiError(apiErrors.create('no-limit-of-table', { known: [...PER_TABLE_LIMITS] }))
  return table
}

/** Overrides a limit or, without an amount, restores its default. */
export async function setLimit({ write }: EditContext, edit: LimitEdit): Promise<void> {
  await write({ records: [toLimitWrite(edit, edit.amount)] })
}
