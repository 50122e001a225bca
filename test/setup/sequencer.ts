import { readFileSync } from 'node:fs'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The longest, measured (docs/tests.md), longest first: what begins last is what the whole run waits for. */
const longest = [
  'cluster/interruptions',
  'backup/restore',
  'notifier/cluster',
  'cluster/interrupted-replacement',
  'traps/failover',
  'traps/switchover',
  'cluster/main-job',
  'traps/partition',
  'cluster/changes',
  'cluster/turning-off',
  'stats/cluster',
  'cluster/operations',
  'cluster/damaged',
  'faults/controls',
  'traps/sentinels',
  'lab/fabric',
  'cluster/step-down',
  'traps/cold-start',
  'answers/hostile-rows',
]

/** Files that run servers begin before those that run none and fill the gaps at the end. */
export default class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranks = new Map(files.map((file) => [file, rank(file.moduleId)]))
    return (await super.sort(files)).sort((a, b) => ranks.get(a)! - ranks.get(b)!)
  }
}

function rank(path: string): number {
  const known = longest.findIndex((name) => path.endsWith(`/test/${name}.test.ts`))
  if (known >= 0) return known
  return /\/(lab|support\/(cluster|grounds?|loaded|console|fabric|influx))\b/.test(readFileSync(path, 'utf8'))
    ? longest.length
    : longest.length + 1
}
