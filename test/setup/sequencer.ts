import { BaseSequencer, type TestSpecification } from 'vitest/node'

/**
 * The slowest files of each group of tiers start first: a run waits for the file that starts last. Files with
 * a fabric are spread out, because a fabric at rest takes most of a slow core.
 */
export const SLOWEST = [
  'server/failover',
  'network/oracle',
  'service/hostile-rows',
  'random/cases',
  'alerts/invariants',
  'trace/history-oracle',
  'control/interruptions',
  'control/simulation',
  'parse/fuzz',
  'core/remote-command',
  'dispatch/receiver-queue',
  'ingest/push',
  'maintenance/chunk-scrubber',
  'peers/rogue-peer',
  'redis/engine',
  'lab/alerts',
  'lab/console',
  'backup/restore',
  'notifier/cluster',
  'server/engine-upgrade',
  'redis-pitfalls/append-only',
  'install/npm',
  'lab/fabric',
  'server/turning-off',
  'server/interrupted-network',
  'server/interruptions',
  'lab/demo',
  'faults/run',
  'attack/attack',
  'faults/controls',
  'lab/bench',
  'lab/kubernetes',
  'server/interrupted-replacement',
  'notifier/thresholds',
  'history/cluster',
  'lab/outages',
  'server/failover-readiness',
  'lab/demo-recorded',
  'redis-pitfalls/failover',
  'lab/ospf',
  'poller/vendor-trace',
  'notifier/takeover',
  'redis-pitfalls/sentinels',
  'poller/alerts',
  'poller/profiles',
  'agent/prober',
  'console/settings',
  'console/changes',
  'server/logins',
  'server/clock',
  'stats/cluster',
  'backup/backup',
  'backup/drill',
  'lab/designs',
  'console/console',
  'console/actions',
  'server/reconfiguration',
  'faults/devices',
  'server/enrollment',
  'network/incremental',
  'server/operations',
  'console/pages',
  'redis-pitfalls/partition',
  'server/formation',
  'cli/agent-config',
  'redis-pitfalls/switchover',
  'server/corrupt-files',
  'backup/disaster',
  'attack/limits',
  'server/tls',
  'notifier/validations',
  'redis-pitfalls/cold-start',
  'server/lost-master',
  'console/network',
  'server/policing',
  'server/api-token',
  'server/key-rotation',
  'server/login',
  'server/audit',
  'backup/encryption',
  // The lightest cluster of machines, beside which .ci/run tests the packages.
  'machines/containers',
]

export default class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort(
      (a, b) => Number(isUnit(a)) - Number(isUnit(b)) || rank(a) - rank(b),
    )
  }
}

/** The unit tier runs in one piece, because a worker that changes tier reloads all modules. */
const isUnit = ({ project }: TestSpecification): boolean => project.name === 'unit'

function rank({ moduleId }: TestSpecification): number {
  const index = SLOWEST.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`))
  return index >= 0 ? index : SLOWEST.length
}
