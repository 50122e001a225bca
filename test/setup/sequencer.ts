import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The slowest files of each group of tiers, slowest first: a run waits for the file that starts last. */
const SLOWEST = [
  'server/failover',
  'service/hostile-rows',
  'cli/fuzz',
  'history/corruption',
  'lab/fabric',
  'lab/demo',
  'lab/outages',
  'backup/restore',
  'notifier/cluster',
  'server/interrupted-network',
  'faults/run',
  'server/interruptions',
  'lab/ospf',
  'server/turning-off',
  'faults/controls',
  'install/npm',
  'server/interrupted-replacement',
  'attack/attack',
  'history/cluster',
  'redis-pitfalls/failover',
  'redis-pitfalls/sentinels',
  'server/clock',
  'stats/cluster',
  'backup/backup',
  'server/agents-secret',
  'server/lost-master',
  'redis-pitfalls/partition',
]

export default class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b))
  }
}

function rank({ moduleId }: TestSpecification): number {
  const index = SLOWEST.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`))
  return index >= 0 ? index : SLOWEST.length
}
