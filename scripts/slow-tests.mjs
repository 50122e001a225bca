/**
 * The cluster and system tests that `npm run test:changed` runs for a change in each directory. The import
 * graph cannot select them, because they start bundles. Each row should take at most six minutes.
 */
import { findTier } from './tiers.mjs'

const FORMATION = ['cluster/server/formation', 'cluster/server/operations']
const CONTROL = [
  ...FORMATION,
  'cluster/server/interruptions',
  'cluster/server/key-rotation',
  'cluster/server/lost-master',
  'system/lab/faults/run',
]
const QUERIES = ['cluster/server/api-token']
const CHECKS = ['cluster/server/check', 'system/lab/outages']
const CONSOLE = ['system/console/']
const NOTIFIER = ['cluster/notifier/', 'system/notifier/', 'system/lab/alerts', 'system/lab/random']
const POLLER = ['system/poller/', 'cluster/server/devices', 'system/lab/faults/devices']
const TABLES = ['system/lab/fabric', 'system/lab/ospf', 'system/agent/routing-daemons']

/**
 * Path prefixes of sources, each with prefixes of test files below test/. Only the longest matching source
 * prefix counts. An empty list means that `npm test` covers the directory.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const SLOW_TESTS_BY_SOURCE = {
  'src/access/': [...FORMATION, 'cluster/server/administration'],
  'src/access/audit/': ['system/server/audit'],
  'src/access/auth/': [
    'system/console/sso',
    'system/server/access',
    'system/server/login',
    'cluster/server/anonymous-access',
  ],
  'src/access/logins/': ['cluster/server/logins'],
  'src/admin/': [
    ...FORMATION,
    'cluster/server/administration',
    'cluster/server/reconfiguration',
    'cluster/server/replacement',
  ],
  'src/admin/change-gate/': ['system/console/changes'],
  'src/admin/settings/': ['cluster/server/administration', 'cluster/server/configuration'],
  'src/admin/settings/labels/': ['cluster/notifier/labels'],
  'src/admin/settings/thresholds/': ['cluster/notifier/validations'],
  'src/agent/': ['system/agent/', 'system/cli/agent-config', 'cluster/server/power-loss'],
  'src/alerts/': NOTIFIER,
  'src/app/': [...FORMATION, 'cluster/server/demo', 'system/agent/relay/'],
  'src/app/container/': [],
  'src/app/main/': [...FORMATION, 'cluster/server/demo'],
  'src/app/notifier.ts': NOTIFIER,
  'src/base/': [...FORMATION, ...QUERIES],
  'src/base/config/': ['system/cli/agent-config', 'cluster/server/corrupt-files', 'cluster/notifier/cluster'],
  'src/base/platform/': ['system/platform/', 'system/server/redis-user', 'system/server/ipv6'],
  'src/base/text/': [],
  'src/checks/': [...CHECKS, 'system/network/', 'cluster/notifier/check-source', 'system/lab/fabric'],
  'src/cli/': ['system/cli/', 'cluster/server/administration'],
  'src/cli/mcp/': ['system/lab/alerts'],
  'src/cluster/': FORMATION,
  'src/cluster/backup/': ['cluster/server/backup/'],
  'src/cluster/control/': CONTROL,
  'src/cluster/control/decide/': [...CONTROL, 'system/server/engine-upgrade'],
  'src/cluster/health/': ['cluster/server/health/'],
  'src/cluster/peers/': [...FORMATION, 'cluster/server/certificate-trust', 'system/server/nat'],
  'src/cluster/pki/': ['cluster/server/tls', 'cluster/server/installed-certificate'],
  'src/cluster/probes/': ['system/agent/prober', 'system/lab/outages'],
  'src/cluster/ratelimit/': ['system/server/policing', 'system/lab/attack/'],
  'src/cluster/redis/': ['cluster/redis-pitfalls/', 'cluster/server/tls', 'cluster/server/administration'],
  'src/cluster/support/': ['cluster/server/backup/support'],
  'src/collect/': POLLER,
  'src/collect/linux/': TABLES,
  'src/console/': [
    'system/console/sso',
    'system/console/console',
    'system/console/actions',
    'system/console/manual',
    'system/server/login',
  ],
  'src/history/': [
    'system/store/history-clock',
    'cluster/history/',
    'cluster/server/backup/disaster',
    'system/console/time',
  ],
  'src/http/': ['cluster/server/anonymous-access', 'cluster/server/installed-certificate', ...QUERIES],
  'src/network/': [...CHECKS, 'system/network/', 'system/lab/fabric', 'system/lab/random'],
  'src/notifier/': NOTIFIER,
  'src/poller/': POLLER,
  'src/protocol/': [...FORMATION, ...QUERIES],
  'src/protocol/alerts/': ['system/lab/alerts'],
  'src/protocol/change-gate/': ['system/console/changes', 'system/query/junit'],
  'src/protocol/cluster/': [...FORMATION, 'system/server/engine-upgrade'],
  'src/protocol/grammar/': ['system/cli/completion'],
  'src/query/': QUERIES,
  'src/query/access/': ['cluster/server/read-access', 'cluster/server/anonymous-access'],
  'src/query/change-gate/': ['system/console/changes', 'system/lab/alerts'],
  'src/query/changes/': ['cluster/history/', 'system/lab/outages'],
  'src/query/checks/': [...CHECKS, 'cluster/notifier/check-source', 'system/lab/fabric'],
  'src/query/metrics/': ['system/query/prometheus'],
  'src/query/relay/': ['system/agent/relay/'],
  'src/query/samples/': ['system/stats/gauges', 'system/stats/show'],
  'src/query/sites/': ['system/query/sites'],
  'src/query/topology/': ['system/console/topology', 'system/console/network'],
  'src/query/trace/': ['system/lab/outages', 'system/lab/fabric'],
  'src/settings/': ['cluster/server/administration', 'cluster/server/read-access', ...QUERIES],
  'src/settings/labels/': ['system/cli/ansible-inventory', 'cluster/notifier/labels'],
  'src/settings/thresholds/': ['cluster/notifier/validations'],
  'src/stats/': ['system/stats/'],
  'src/store/': [
    'system/store/',
    'cluster/server/enrollment',
    'cluster/server/full-store',
    'system/lab/faults/run',
  ],
  'src/tables/': TABLES,
  'src/watch/': ['system/watch/'],
  'web/': CONSOLE,
  'bench/': ['system/lab/bench'],
  'lab/attack/': ['system/lab/attack/'],
  'lab/cluster/': FORMATION,
  'lab/demo/': ['cluster/server/demo', 'system/lab/demo', 'system/lab/console'],
  'lab/designs/': ['system/lab/designs', 'system/lab/random'],
  'lab/fabric/': ['system/lab/fabric', 'system/lab/outages', 'system/lab/wire'],
  'lab/faults/': ['system/lab/faults/'],
  'lab/kubernetes/': ['system/lab/kubernetes'],
  'lab/random/': ['system/lab/random'],
  'lab/verify/': ['system/lab/faults/'],
  'packaging/container/': ['system/install/container-host'],
  'scripts/': ['system/scripts/'],
  'scripts/site/': ['system/console/manual'],
  'test/setup/': ['system/scripts/'],
}

/** Only the machines tier covers these, and it takes too long for `test:changed`. */
const SOURCES_OF_MACHINE_TESTS = [
  'packaging/',
  'src/app/container/',
  'scripts/deb',
  'scripts/image',
  'src/watch/',
  'test/machines/',
]

/**
 * @param {readonly string[]} changed paths relative to the repository
 * @param {readonly string[]} testFiles all test files
 * @returns {{ files: string[], needsMachines: boolean }} the cluster and system files to run, and whether
 * the change also calls for the machines tier
 */
export function selectSlowTests(changed, testFiles) {
  const prefixes = changed.flatMap((path) => {
    const [source] = Object.keys(SLOW_TESTS_BY_SOURCE)
      .filter((prefix) => path.startsWith(prefix))
      .sort((a, b) => b.length - a.length)
    return source === undefined ? [] : (SLOW_TESTS_BY_SOURCE[source] ?? [])
  })
  return {
    files: testFiles
      .filter((file) => ['cluster', 'system'].includes(findTier(file) ?? ''))
      .filter(
        (file) => changed.includes(file) || prefixes.some((prefix) => file.startsWith(`test/${prefix}`)),
      ),
    needsMachines: changed.some((path) => SOURCES_OF_MACHINE_TESTS.some((prefix) => path.startsWith(prefix))),
  }
}
