import { z } from 'zod'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import {
  formatLimitScope,
  formatLimitUnit,
  type LimitName,
  limitNames,
  toLimitCliName,
} from '../../values/limits.ts'
import { numberFactSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

const limit = z.enum(limitNames as [LimitName, ...LimitName[]])

export const limitErrors = withHttpStatus(400, {
  'no-limit': defineMessage(
    { known: textListSchema },
    (f) => `Unknown limit. Nothing was changed. Valid limits: ${f.known.map(toLimitCliName).join(', ')}`,
  ),
  'no-limit-of-table': defineMessage(
    { known: textListSchema },
    (f) =>
      `Unknown table, or this limit cannot be set per table. Nothing was changed. Per-table limits: ${f.known.map(toLimitCliName).join(', ')}`,
  ),
  'bad-limit': fixedMessage('A limit must be an integer from 1 to 1000000000. Nothing was changed.'),
})

/** `netq add retention` sets the history's limits without naming them. */
function describeAmount(name: LimitName, amount: number): string {
  if (name === 'past-days') return `the history retention to ${pluralize(amount, 'day')}`
  if (name === 'past-gigabytes') return `the history retention to ${amount} GB`
  return `the limit ${toLimitCliName(name)} to ${amount}${formatLimitUnit(name)}`
}

export const limitResults = {
  'limit-set': defineMessage(
    { limit, amount: numberFactSchema, table: z.exactOptional(safeTextSchema) },
    (f) =>
      `Set ${describeAmount(f.limit, f.amount)} ${f.table === undefined ? formatLimitScope(f.limit) : `for table ${f.table}`}.`,
  ),
  'limit-of-all': defineMessage(
    { limit, table: safeTextSchema },
    (f) => `Table ${f.table} now uses the global limit ${toLimitCliName(f.limit)}.`,
  ),
}
