import type { PlannedChange } from '../../../src/protocol/change-gate/change.ts'
import { ReportBuilder } from '../../../src/query/change-gate/report-builder.ts'

/** A change that took a minute and passed, with one edit. */
export function buildSampleChange(end: number, name = 'upgrade'): PlannedChange {
  const builder = new ReportBuilder()
  builder.add(
    'config',
    'expected',
    { kind: 'config', hostname: 'leaf01', what: 'frr', detail: 'added: log syslog' },
    'declared',
  )
  const time = end - 60_000
  return {
    name,
    created: time,
    time,
    by: 'alice',
    nodes: 'leaf01',
    comment: 'ticket 4711',
    hasSilence: false,
    expect: ['config', 'route'],
    ignore: ['mac'],
    report: builder.build(end, ['route']),
  }
}
