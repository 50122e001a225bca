import { forEachTransition } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { type GateContext, scanHosts } from './context.ts'
import { COMPARED_TABLE_NAMES, isRoutine, toRowSubject } from './differences.ts'
import type { FindingSubject } from './report-builder.ts'

interface Activity {
  readonly time: number
  readonly subject: FindingSubject
}

/** Returns the latest change after `from` that is neither routine nor ignored. */
export async function findLastActivity(
  { range, scope, now }: GateContext,
  from: number,
): Promise<Activity | undefined> {
  let last: Activity | undefined
  await scanHosts(range, (hostname) =>
    forEachTransition(range.file, hostname, COMPARED_TABLE_NAMES, { from, to: now }, (transition) => {
      const change = transition.at > (last?.time ?? 0) && parseTransition(transition)
      // A daemon that keeps restarting has not settled.
      if (!change || (isRoutine(change) && change.table.name !== 'services')) return
      const subject = toRowSubject(change)
      if (!scope.isIgnored(subject)) last = { time: transition.at, subject }
    }),
  )
  return last
}
