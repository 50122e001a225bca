import { LIMIT_DEFINITIONS, toLimitCliName } from '../../protocol/values/limits.ts'
import type { FieldForm, SectionForm } from '../framework/section-form.ts'

/** @param key such as `hosts`, or `history-days:route` for one table */
function describeLimit(key: string): FieldForm {
  const [name, table] = key.split(':')
  const [, { label, amount }] = Object.entries(LIMIT_DEFINITIONS).find(
    ([one]) => toLimitCliName(one) === name,
  )!
  return table === undefined ? { label, default: amount } : { label: `${label}: ${table}`, isRare: true }
}

export const limitsForm: SectionForm = {
  key: 'limits',
  group: 'general',
  title: 'Limits',
  noun: 'limit for one table',
  name: { label: 'Limit' },
  describeFields: (_, keys) => Object.fromEntries(keys.map((key) => [key, describeLimit(key)])),
}
