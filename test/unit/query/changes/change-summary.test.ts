import { expect, it } from 'vitest'
import { summarizeChange } from '../../../../src/query/changes/change-summary.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { servicesTable } from '../../../../src/tables/host/services.ts'

it('shows no epoch seconds', () => {
  const service = { service: 'bgpd', vrf: 'default', pid: 41, status: 'ok', since: 1_795_446_000 }
  const summarize = (before: Row | undefined, after: Row) =>
    summarizeChange({
      table: servicesTable,
      before: before && { row: before },
      after: { row: after },
    } as never)
  expect(summarize(undefined, service)).toBe('added: ok, PID 41')
  expect(summarize(service, { ...service, pid: 42, since: service.since + 60 })).toBe(
    'pid: 41 -> 42, since: 2026-11-23T15:00:00Z -> 2026-11-23T15:01:00Z',
  )
  expect(summarize(service, { ...service, since: 1e15 })).toContain('-> 1000000000000000')
})
