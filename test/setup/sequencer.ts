import { BaseSequencer, type TestSpecification } from 'vitest/node'

/**
 * Each row starts with a file that keeps most of a slow core busy even while it waits, as a fabric does. Two
 * of them together leave no time for their tests, so lighter files that outlast each one come before the
 * next.
 */
const BUSY_FILES_AND_PARTNERS = [
  ['lab/alerts', 'notifier/cluster', 'notifier/validations', 'poller/vendor-trace', 'poller/profiles'],
  [
    'lab/fabric',
    'lab/ospf',
    'server/failover-readiness',
    'backup/backup',
    'poller/alerts',
    'server/enrollment',
  ],
  [
    'lab/kubernetes',
    'console/silences',
    'faults/controls',
    'backup/drill',
    'stats/writer',
    'server/operations',
    'server/clock',
  ],
  ['lab/outages', 'backup/restore', 'redis-pitfalls/append-only', 'server/interrupted-network'],
  ['notifier/outages', 'agent/prober', 'console/changes', 'redis-pitfalls/failover'],
  ['lab/demo-recorded', 'server/replacement', 'server/logins', 'console/sso'],
  ['lab/demo', 'server/engine-upgrade', 'history/cluster', 'server/turning-off'],
]

/** The slowest files of each group of tiers start first: a run waits for the file that starts last. */
export const SLOWEST = [
  'alerts/year',
  'network/oracle',
  'service/hostile-rows',
  'random/cases',
  'alerts/invariants',
  'alerts/operators',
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
  ...BUSY_FILES_AND_PARTNERS.flat(),
  'install/npm',
  'console/console',
  'server/rolling-upgrade',
  'console/settings',
  'lab/bench',
  'console/actions',
  'query/sites',
  'backup/stored-releases',
  'server/failover',
  'server/interruptions',
  'lab/console',
  'faults/run',
  'attack/attack',
  'server/reconfiguration',
  'server/checks-failover',
  'server/certificate-trust',
  'notifier/takeover',
  'redis-pitfalls/sentinels',
  'stats/cluster',
  'lab/designs',
  'faults/devices',
  'network/incremental',
  'console/pages',
  'redis-pitfalls/partition',
  'server/formation',
  'cli/agent-config',
  'redis-pitfalls/switchover',
  'server/corrupt-files',
  'backup/disaster',
  'attack/limits',
  'server/tls',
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
