import { readFileSync } from 'node:fs'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The longest, measured (docs/tests.md), longest first: what begins last is what the whole run waits for. */
const longest = [
  'lab/fabric',
  'lab/ospf',
  'server/turning-off',
  'notifier/cluster',
  'backup/restore',
  'history/cluster',
  'server/interrupted-network',
  'server/interruptions',
  'console/actions',
  'attack/attack',
  'traps/sentinels',
  'faults/run',
  'traps/failover',
  'faults/controls',
  'console/console',
  'console/pages',
  'server/clock',
  'server/interrupted-replacement',
  'traps/append-only',
  'server/changes',
]

/** Files that run servers begin before those that run none and fill the gaps at the end. */
export default class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranks = new Map(files.map((file) => [file, rank(file.moduleId)]))
    return (await super.sort(files)).sort((a, b) => ranks.get(a)! - ranks.get(b)!)
  }
}

function rank(path: string): number {
  const known = longest.findIndex((name) => path.endsWith(`/${name}.test.ts`))
  if (known >= 0) return known
  return /\/(lab|support\/(cluster|grounds?|loaded|console|fabric|influx))\b/.test(readFileSync(path, 'utf8'))
    ? longest.length
    : longest.length + 1
}
