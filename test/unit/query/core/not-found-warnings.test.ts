import { expect, it } from 'vitest'
import { queryWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import { buildUnknownValueWarning } from '../../../../src/query/core/not-found-warnings.ts'
import { findArgumentField } from '../../../../src/tables/core/filters.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'

it('keeps the JSON fact of an unknown interface kind, and rewords only the sentence', () => {
  const { label } = findArgumentField(linkTable, 'kind')!
  const warning = buildUnknownValueWarning(label, 'nonsense', new Set())
  expect(warning.facts).toMatchObject({ what: 'kind of interfaces' })
  expect(queryWarnings.format(warning)).toContain('interface kind nonsense was not found')
})
