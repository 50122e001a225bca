import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The slowest files of each group of tiers, slowest first: a run waits for the file that starts last. */
export const SLOWEST = [
  'server/failover',
  'service/hostile-rows',
  'control/interruptions',
  'control/simulation',
  'parse/fuzz',
  'core/remote-command',
  'dispatch/receiver-queue',
  'ingest/push',
  'maintenance/chunk-scrubber',
  'peers/rogue-peer',
  'redis/engine',
  'lab/fabric',
  'lab/console',
  'server/engine-upgrade',
  'lab/demo',
  'lab/outages',
  'lab/alerts',
  'install/npm',
  'backup/restore',
  'notifier/cluster',
  'server/interrupted-network',
  'faults/run',
  'server/interruptions',
  'lab/ospf',
  'server/turning-off',
  'faults/controls',
  'server/interrupted-replacement',
  'attack/attack',
  'history/cluster',
  'redis-pitfalls/failover',
  'redis-pitfalls/sentinels',
  'server/clock',
  'stats/cluster',
  'backup/backup',
  'console/console',
  'console/actions',
  'server/reconfiguration',
  'server/enrollment',
  'server/operations',
  'console/pages',
  'redis-pitfalls/append-only',
  'redis-pitfalls/partition',
  'server/formation',
  'cli/agent-config',
  'redis-pitfalls/switchover',
  'server/corrupt-files',
  'backup/disaster',
  'attack/limits',
  'server/tls',
  'server/clear-text',
  'notifier/validations',
  'redis-pitfalls/cold-start',
  'server/lost-master',
  'console/network',
  'server/policing',
  'server/api-token',
  'server/read-access',
  'server/key-rotation',
  'server/login',
  'server/audit',
  'backup/encryption',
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
