import { expect, it } from 'vitest'
import { GivenUpTables } from '../../../../src/agent/diff/given-up-tables.ts'

const ROWS: Record<string, number> = { route: 80, mac: 30, neighbor: 60 }
const measure = (name: string) => ({ rows: ROWS[name]!, bytes: 100 * ROWS[name]! })
const toNotice = (freeRows: number, freeBytes = 1e9) => ({ tables: Object.keys(ROWS), freeRows, freeBytes })

it('brings back the smallest tables that fit together', () => {
  const tables = new GivenUpTables()
  for (const name of Object.keys(ROWS)) tables.add(name)
  expect(tables.takeFitting(toNotice(100, 3000), measure, 0)).toEqual([])
  expect(tables.takeFitting(toNotice(100), measure, 5000)).toEqual(['mac', 'neighbor'])
  expect(tables.has('route')).toBe(true)
})

it('waits before it sends a table that was given up again', () => {
  const tables = new GivenUpTables()
  const retryAt = (now: number) => {
    tables.add('route')
    return tables.takeFitting(toNotice(100), measure, now)
  }
  expect([0, 5000, 44_000, 45_000].map(retryAt)).toEqual([['route'], [], [], ['route']])
})
