import { expect, it } from 'vitest'
import { getDisplayValue } from '../../../web/lib/display-value.ts'

it('rewords the summary of an added or removed row, and no other change', () => {
  const rows = [
    { dbState: 'Add', change: 'new: spine01' },
    { dbState: 'Del', change: 'gone' },
    { dbState: 'Update', change: 'new master: a -> b' },
    { change: 'new' },
  ]
  const values = rows.map((row) => getDisplayValue(row, 'change'))
  expect(values).toEqual(['added: spine01', 'removed', 'new master: a -> b', 'new'])
})
