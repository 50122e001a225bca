import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { registerLoginRoutes } from '../../../src/access/auth/login.ts'
import { registerSsoLoginRoutes } from '../../../src/access/auth/sso/login.ts'
import { registerCertificateRoutes } from '../../../src/admin/access/certificate.ts'
import { createAdminApi } from '../../../src/admin/admin-server.ts'
import { registerAcknowledgmentRoutes } from '../../../src/admin/alerts/alert-acknowledgment.ts'
import { registerChangeGateRoutes } from '../../../src/admin/change-gate/routes.ts'
import { registerRenewIdentityRoute } from '../../../src/admin/cluster/renew-identity.ts'
import { registerCustomCheckRoute } from '../../../src/admin/settings/custom-checks/section.ts'
import { registerNamedSettingRoutes } from '../../../src/admin/settings/framework/named-settings.ts'
import { settingHandlers } from '../../../src/admin/settings/handlers.generated.ts'
import { registerNotifierEditRoute } from '../../../src/admin/settings/notifier/handlers.ts'
import { registerScalarSettingRoutes } from '../../../src/admin/settings/scalar-settings.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import type { InstallPaths } from '../../../src/base/platform/paths.ts'
import { formatBackupName } from '../../../src/cluster/backup/files.ts'
import { BackupMonitor } from '../../../src/cluster/backup/monitor.ts'
import { checkClusterHealth } from '../../../src/cluster/health/cluster-check.ts'
import { ThrottledClients } from '../../../src/cluster/ratelimit/throttled-clients.ts'
import { registerNotifierRoutes } from '../../../src/notifier/api.ts'
import { registerSilenceRoutes } from '../../../src/notifier/silence-api.ts'
import type { NotifierStatus } from '../../../src/notifier/status-file.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import type { PeerPollResult, ServerReport } from '../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../src/protocol/messages/controller-reasons.ts'
import { MASTER_CHANGE_CAUSES } from '../../../src/protocol/messages/failover-causes.ts'
import { unreachableReasons } from '../../../src/protocol/messages/unreachable-reasons.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { formatBackupChainName } from '../../../src/store/history-backup-layout.ts'
import { healthSnapshot, master } from '../../support/server/health/snapshots.ts'
import {
  A,
  asMaster,
  B,
  C,
  D,
  following,
  member,
  ORDER,
  sentinel,
} from '../../support/server/model/reports.ts'
import { SAMPLE_DURATION_MS } from './describe.ts'

/*
 * The routes of cts-auth over sample data in which every optional field is set. A running cluster never has
 * all of them at once, so it cannot show every JSON key.
 */

const DURATION_SECONDS = SAMPLE_DURATION_MS / 1000
const MISTAKES = ['netq.yml, line 3: unknown key']

/** Returns the API that cts-auth serves on its Unix socket. */
export function createSampleApi(paths: InstallPaths): FastifyInstance {
  const now = Date.now()
  const peers = new Map<string, PeerPollResult>([
    [
      B,
      {
        report: member(B, {
          redis: following(A, { silentSeconds: DURATION_SECONDS, lost: 'silent', syncing: 5 }),
        }),
      },
    ],
    [
      C,
      {
        unreachable: unreachableReasons.create('not-asked'),
        newer: { clusterId: 'c', generation: 2, order: ORDER },
      },
    ],
  ])
  const store = createSampleStore(now)
  const parts = {
    paths,
    backups: new BackupMonitor(paths),
    self: A,
    log: createLog('contract', 'error'),
    controller: {
      secrets: { prefix: '' },
      report: async () => createMasterReport(now),
      pollPeers: async () => peers,
      statusAges: { update: (lines: unknown) => lines },
    },
    local: {
      redis: async () => store,
      store: async () => createNotifierStore(now),
      reader: () => ({ agents: async () => [] }),
    },
    services: { running: async () => ({ pid: 7 }) },
    settingsSync: { errors: MISTAKES, warnings: MISTAKES },
    agents: async () => undefined,
    listServers: () => ORDER,
    view: async () => ({ servers: [{ role: 'master', notifierSilentSeconds: DURATION_SECONDS }] }),
    check: () => checkClusterHealth(healthSnapshot(master)),
  } as never
  const api = createAdminApi(parts)
  const modules = [registerNotifierRoutes, registerNamedSettingRoutes]
  for (const addRoutes of [
    ...modules,
    ...settingHandlers,
    registerNotifierEditRoute,
    registerSilenceRoutes,
    registerChangeGateRoutes,
    registerScalarSettingRoutes,
    registerAcknowledgmentRoutes,
    registerSsoLoginRoutes,
    registerRenewIdentityRoute,
  ])
    addRoutes(api, parts)
  const readCoverage = async () => [{ name: 'mtu', hosts: 1, rows: 0, complete: true, problems: MISTAKES }]
  registerCustomCheckRoute(api, parts, { mistakes: MISTAKES, warnings: MISTAKES, readCoverage } as never)
  const details = { subject: 'CN=a', issuer: 'CN=b', names: ['a'], fingerprint: 'AB' }
  const installed = { details: { ...details, validFrom: now, validUntil: now }, problem: 'truncated' }
  registerCertificateRoutes(api, { paths, httpsCertificates: { installed } as never })
  registerLoginRoutes(api, parts)
  new ThrottledClients().registerRoute(api)
  return api
}

/** Writes the files that the `config` commands read: configuration, status files and a backup. */
export function writeSampleFiles(paths: InstallPaths): void {
  const now = Date.now()
  const agent: Required<AgentStatusFile> = {
    pid: process.pid,
    state: 'connected',
    master: A,
    sentence: 'connected',
    updated: now,
    since: now,
    heard: now,
    servers: ORDER,
    configured: ORDER,
    inCluster: true,
    tried: { [B]: { why: 'a replica', at: now } },
    asks: true,
    fingerprint: 'ab',
    stats: true,
    waitingBatches: 1,
    spooledBatches: 1,
    spooledBytes: 1,
    spoolProblem: 'disk full',
  }
  const lane = {
    lastSent: now,
    trouble: { problem: 'down', since: now },
    refused: { problem: '400', time: now },
  }
  const notifier: NotifierStatus = { pid: 7, updated: now, sends: true, lanes: { syslog: lane } }
  const files = {
    [paths.netqConfig]: `netq-agent: {servers: [${ORDER}], hostname: leaf01, heartbeat_seconds: 30}\n`,
    [paths.agentStatus]: JSON.stringify(agent),
    // The CLI trusts the agent's status only while the process in the PID file is alive.
    [join(paths.pids, 'netq-agent')]: readFileSync('/proc/self/stat', 'utf8'),
    [paths.notifierStatus]: JSON.stringify(notifier),
    [join(paths.backup, formatBackupName('master', now))]: 'backup',
    [join(
      paths.historyBackups,
      formatBackupChainName({ store: 'a'.repeat(16), databaseId: 'b'.repeat(16), startedMs: now }),
      '000000.json',
    )]: JSON.stringify({
      formatVersion: 1,
      historyVersion: 2,
      createdMs: now,
      beginMs: now,
      untilMs: now,
      position: { seq: 1, nonce: 1 },
      files: [{ name: '000000.base', bytes: 1, sha256: 'c'.repeat(64) }],
    }),
  }
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }
}

function createMasterReport(now: number): ServerReport {
  const redis = asMaster({
    closed: false,
    tls: true,
    onlyTls: false,
    memoryFull: true,
    markerTime: now,
    clearText: 'refused',
    certificates: 'AB',
    replicas: [
      { ip: B, lag: 0, offset: 1 },
      { ip: C, lag: DURATION_SECONDS, offset: 1 },
    ],
    load: { memoryUsed: 1, memoryMax: 2, aofBytes: 1, diskFree: 1, diskTotal: 2, connections: 1 },
    filled: { taken: 3, most: 4, log: 1, stats: 1 },
    staged: { id: 'r', ready: true, fenced: true, at: now },
    restored: { id: 'r', time: now, name: 'backup.gz' },
  })
  return member(A, {
    redis,
    clock: now,
    doorFingerprint: 'AB',
    greets: [D],
    outdated: ['redis'],
    refuses: 'redis',
    redisProblem: 'slow',
    sentinelProblem: 'slow',
    notifierSilentSeconds: DURATION_SECONDS,
    sentinel: sentinel(A, { noQuorumMs: SAMPLE_DURATION_MS, ownPriority: 1, slow: false, onlyTls: false }),
    proposal: { id: 'p', order: ORDER, base: 1, at: now, restore: 'backup.gz', cancelled: B },
    refusal: { id: 'q', reason: controllerReasons.create('idle') },
    aside: { id: 'r', done: false, problem: 'disk full' },
    stepsDown: { to: B },
    installedCertificate: { validFrom: now, validUntil: now },
    left: { clusterId: 'c', generation: 1, order: [A] },
    policed: { held: [D], off: 'no nftables' },
    backups: {
      every: SAMPLE_DURATION_MS,
      since: now,
      last: now,
      history: { last: now },
      onMaster: true,
      unencrypted: 1,
      unencryptedHistory: 1,
    },
    loggedOut: [{ id: 's', until: now, reason: 'locked' }],
    sessionMonitor: 'm',
    clusterKey: {
      id: 'k1',
      serial: 1,
      at: now,
      next: { id: 'k2', serial: 2 },
      acceptsPrevious: false,
      exposedTo: [D],
      isRequested: true,
      unapplied: ['redis'],
      problem: 'disk full',
    },
  })
}

/** The Redis commands that the `config ts show` routes use, over data in the stored format. */
function createSampleStore(now: number): object {
  const keys = buildStoreKeys('')
  const named = (name: string, fields: object = {}) => ({
    [name]: JSON.stringify({ name, created: now, by: 'alice on ts01', ...fields }),
  })
  const tableCheck = { name: 'mtu', message: 'm', table: 'link', hosts: '*', atLeast: 1 }
  const digest = 'a'.repeat(40)
  const hashes: Record<string, Record<string, string>> = {
    [keys.cluster]: { id: 'c' },
    [keys.roles]: { [A]: `master ${now}` },
    [keys.control('tokens')]: named('dashboard'),
    [keys.control('recipients')]: named('vault', { recipient: 'age1' }),
    [keys.control('sso')]: named('oidc', {
      ...{ issuer: 'https://login.example.net', clientId: 'netq', scopes: ['openid'], urls: [] },
      ...{ groupsClaim: 'groups', nameClaim: 'email', lifetimeMs: SAMPLE_DURATION_MS },
      ...{ administrators: ['a'], operators: ['b'], readers: ['c'] },
    }),
    [keys.control('enrollment-tokens')]: named('rack7'),
    [keys.control('sites')]: named('paris', {
      access: { servers: [{ address: D, fingerprint: '0A:1B' }] },
    }),
    [keys.control('snapshots')]: named('before', { time: now }),
    [keys.control('acceptances')]: {
      ...named('all', { selector: { kind: 'pattern', check: 'bgp' } }),
      ...named('one', {
        selector: { kind: 'pattern', check: 'bgp', tests: '0', hostname: 'leaf01', about: 'swp1' },
        until: now,
      }),
    },
    [keys.control('validations')]: named('peering', {
      check: 'bgp',
      every: SAMPLE_DURATION_MS,
      args: {},
    }),
    [keys.blueprint]: { cables: JSON.stringify([['leaf01', 'swp51', 'spine01', 'swp1']]) },
    [keys.checks]: {
      [`own ${A}`]: JSON.stringify([
        { ...tableCheck, where: { type: ['swp'] }, must: { mtu: ['9216'] } },
        { name: 'sql', message: 'm', query: 'select hostname from link' },
      ]),
    },
    [keys.intent]: {
      rules: JSON.stringify([{ name: 'a', kind: 'reach', sources: ['*'], targets: ['leaf01'], vrf: 'red' }]),
    },
    [keys.asking]: { leaf02: `${now} ${now} - ${digest} ${D}`, leaf03: `${now} ${now} - ${digest} -` },
    [keys.auditState]: {
      syslog: JSON.stringify({ protocol: 'tls', host: D, port: 6514 }),
      problem: 'timed out',
    },
    [keys.credentials]: named('campus', { login: { type: 'snmp-v3', auth: { protocol: 'sha' } } }),
    [keys.devices]: named('sw1', { credential: 'campus' }),
    [keys.owners]: { leaf04: digest, leaf05: digest },
    [keys.unaccepted]: { leaf05: '-' },
  }
  const change = (why: string, last: string) => [`${now}-0`, ['from', B, 'to', A, 'why', why, 'last', last]]
  const lastWrite = String(now - SAMPLE_DURATION_MS)
  return {
    hgetall: async (key: string) => hashes[key] ?? {},
    hkeys: async (key: string) => Object.keys(hashes[key] ?? {}),
    hmget: async (key: string, ...fields: string[]) => fields.map((field) => hashes[key]?.[field] ?? null),
    hvals: async (key: string) => Object.values(hashes[key] ?? {}),
    hget: async (key: string, field: string) => hashes[key]?.[field] ?? null,
    smembers: async () => ['leaf01'],
    pipeline: () => {
      const replies: unknown[] = []
      return {
        call: () => replies.push(['size', '1']),
        hget: () => replies.push(null),
        hmget: () => replies.push([]),
        exec: async () => replies.map((reply) => [null, reply]),
      }
    },
    xrevrange: async () => [
      change(MASTER_CHANGE_CAUSES.failover, lastWrite),
      change(MASTER_CHANGE_CAUSES.election, lastWrite),
      change(MASTER_CHANGE_CAUSES.failover, ''),
    ],
    xrange: async (key: string) =>
      key === keys.audit('change')
        ? [[`${now}-0`, ['e', JSON.stringify({ time: now - SAMPLE_DURATION_MS })]]]
        : [],
    call: async () => `id=1 addr=${D}:40000 laddr=${A}:6379 flags=N user=default`,
  }
}

function createNotifierStore(now: number): object {
  const rule = { hostname: 'leaf01' }
  const sections = {
    'netq-notifier': { syslog_server: `udp://${D}:514` },
    'notifier-integrations': [
      { name: 'slack', type: 'slack', webhook: 'https://hooks.example.net/a', tag: '@netops' },
      { name: 'pager', type: 'pagerduty', api_access_key: '1234567890', api_integration_key: '9876543210' },
      { name: 'hook', type: 'webhook', url: 'https://hooks.example.net/b', secret: '0123456789abcdef' },
      { name: 'mail', type: 'email', server: D, from: 'netq@example.net', to: ['noc@example.net'] },
    ],
    'notifier-filters': [
      { name: 'some', rule, output: ['slack'] },
      { name: 'rest', output: ['ALL'] },
    ],
    'notifier-silences': [
      { name: 'work', rule, until: new Date(now + 86_400_000).toISOString().replace(/\.\d+/, '') },
    ],
  }
  return {
    settings: async () => ({ text: JSON.stringify(sections) }),
    effectiveSettings: async () => ({ text: JSON.stringify(sections) }),
    behindMs: async () => SAMPLE_DURATION_MS,
    isMaster: async () => false,
    readDuties: async () => [
      {
        name: 'hook',
        server: B,
        cause: 'failed',
        failures: [{ server: A, problem: 'slow', time: now }],
        failingSince: now,
      },
    ],
  }
}
