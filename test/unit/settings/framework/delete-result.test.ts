import { expect, it } from 'vitest'
import { type ApplyResult, formatDeleteResult } from '../../../../src/settings/framework/configuration.ts'

const result: ApplyResult = {
  dryRun: false,
  changes: [{ action: 'delete', section: 'channels', name: 'ops', fields: [] }],
  sources: [],
  held: [],
  warnings: [],
}

it('names what was deleted, and keeps the warnings', () => {
  expect(formatDeleteResult(result)).toBe('Deleted channel ops.\n')
  expect(formatDeleteResult({ ...result, warnings: ['Warning: a.'] })).toBe(
    'Deleted channel ops.\nWarning: a.\n',
  )
})

it('does not call a dry run a deletion', () => {
  expect(formatDeleteResult({ ...result, dryRun: true })).toContain('Nothing was changed.')
})
