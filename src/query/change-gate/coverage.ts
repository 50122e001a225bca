import { queryWarnings } from '../../contracts/messages/query-warnings.ts'
import type { StoreReader } from '../../contracts/queries/store-reader.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { buildRetentionWarnings } from '../changes/history-range-scan.ts'
import type { GateContext } from './context.ts'
import { COMPARED_TABLES } from './differences.ts'
import type { FindingSubject } from './report-builder.ts'
import { PREEXISTING_NOTE } from './scope.ts'

/** Adds what could not be compared. An old blind spot counts only on a node of the change. */
export async function addMissingData({ range, before, scope, report }: GateContext): Promise<void> {
  const add = (subject: FindingSubject) =>
    report.addUnlessExpected('coverage', 'unknown', subject, scope.findExcuse(subject))
  for (const warning of [...range.warnings, ...buildRetentionWarnings(range, COMPARED_TABLES, () => true)])
    add({ kind: 'gap', hostname: '', what: 'history', detail: queryWarnings.format(warning) })
  const atStart = await listBlindSpots(before, range.from)
  const atEnd = await listBlindSpots(range.store, range.to)
  for (const [key, subject] of new Map([...atStart, ...atEnd])) {
    if (atStart.has(key) && !scope.isNamed(subject.hostname))
      report.add('coverage', 'noted', subject, PREEXISTING_NOTE)
    else add({ ...subject, detail: `at the ${atEnd.has(key) ? 'end' : 'start'}: ${subject.detail}` })
  }
  if ((await range.store.agents()).every(({ hostname }) => atEnd.has(`${hostname} agent`)))
    report.add('coverage', 'unknown', { kind: '', hostname: '', what: '', detail: 'no agent is reporting' })
}

async function listBlindSpots(store: StoreReader, at: number): Promise<Map<string, FindingSubject>> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const spots = new Map<string, FindingSubject>()
  const add = (hostname: string, what: string, detail: string) =>
    spots.set(`${hostname} ${what}`, { kind: 'gap', hostname, what, detail })
  for (const agent of agents) {
    const { status, reason } = evaluateLiveness(agent, health, at)
    if (status !== 'Fresh') add(agent.hostname, 'agent', reason)
    for (const table of Object.keys(agent.info.leftOut ?? {}))
      add(agent.hostname, table, 'the agent left out rows')
  }
  for (const { hostname, table } of listUnreadableTables(agents))
    add(hostname, table, 'the table could not be read')
  return spots
}
