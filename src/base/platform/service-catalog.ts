/**
 * A long-running service. Packages, the container entry point, paths, the support archive and the lab derive
 * from this, and a test keeps the systemd units in agreement with it.
 */
interface ServiceDeclaration {
  readonly package: 'netq-agent' | 'netq-ts'
  readonly unit: string
  /** Log file, relative to the root directory. */
  readonly log: string
  /** The service writes its log file directly. Other services log through the journal and rsyslog. */
  readonly writesOwnLog?: true
  /** cts-auth starts and restarts the service. */
  readonly supervisedByCtsAuth?: true
  /** Command line of a third-party program (one not in src/app/main). `file` is a key of Paths. */
  readonly command?: readonly (string | { readonly file: `${'redis' | 'sentinel' | 'influx'}Config` })[]
  /** Options of Node itself, for V8 settings that cannot be changed after startup. */
  readonly nodeOptions?: readonly string[]
  /** A telemetry server works without this service. */
  readonly optional?: true
  /** As in NetQ, `netq-appliance` neither starts nor stops this service. */
  readonly standalone?: true
  /** The service runs as root, with this primary group. All others run in the service group. */
  readonly rootGroup?: 'root' | 'netqd'
  /** Default: the service user. */
  readonly user?: 'netq-redis'
  /** Default: 0022. */
  readonly umask?: string
  /** Modes of the directories that belong to the service's user, by absolute path. */
  readonly directories?: Readonly<Record<string, number>>
  /** The service is skipped if this program is not installed. */
  readonly requires?: string
  /** Time between SIGTERM and SIGKILL. */
  readonly stopTimeoutS: number
  /** The service is restarted if its work loop reports no progress for this long. */
  readonly watchdogS?: number
}

/**
 * For a daemon that calls `releaseMemoryWhenIdle`. V8 would otherwise collect the old generation several
 * times after the start, when nearly all of it is in use, which costs up to 30 % of the start's CPU time
 * (measured).
 */
const IDLE_RELEASE_OPTIONS = ['--initial-old-space-size=64', '--no-memory-reducer']

/** All services in start order: each comes after its dependencies. */
export const SERVICE_CATALOG = {
  redis: {
    package: 'netq-ts',
    unit: 'netq-redis',
    log: 'var/log/cts/cts-redis.log',
    writesOwnLog: true,
    supervisedByCtsAuth: true,
    command: ['redis-server', { file: 'redisConfig' }],
    user: 'netq-redis',
    // The service group reads the append-only file for backups, and connects to the socket.
    umask: '0027',
    directories: { '/run/cts/redis': 0o750 },
    stopTimeoutS: 30,
  },
  sentinel: {
    package: 'netq-ts',
    unit: 'netq-sentinel',
    log: 'var/log/cts/cts-sentinel.log',
    writesOwnLog: true,
    supervisedByCtsAuth: true,
    command: ['redis-server', { file: 'sentinelConfig' }, '--sentinel'],
    user: 'netq-redis',
    umask: '0077',
    directories: { '/run/cts/sentinel': 0o700 },
    stopTimeoutS: 10,
  },
  'cts-auth': {
    package: 'netq-ts',
    unit: 'cts-auth',
    log: 'var/log/cts/cts-auth.log',
    // V8 keeps growing the young generation of a process that polls, up to 128 MB of garbage.
    nodeOptions: ['--max-semi-space-size=4', ...IDLE_RELEASE_OPTIONS],
    rootGroup: 'netqd',
    umask: '0027',
    stopTimeoutS: 15,
    watchdogS: 60,
  },
  netqd: {
    package: 'netq-agent',
    unit: 'netqd',
    log: 'var/log/netqd.log',
    // With V8's default, indexing large tables leaves the main thread with over 100 MB of young generation.
    // Without the initial size, a full collection that frees little takes a quarter of the start's CPU time.
    nodeOptions: ['--max-semi-space-size=16', '--initial-old-space-size=32'],
    directories: { '/var/lib/netq/netqd': 0o755 },
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  /** This is the process log. The notification log is `notifierLog` in paths.ts. */
  'netq-notifier': {
    package: 'netq-ts',
    unit: 'netq-notifier',
    log: 'var/log/cts/netq-notifier.log',
    // As for cts-auth, with room for a batch of samples.
    nodeOptions: ['--max-semi-space-size=8', ...IDLE_RELEASE_OPTIONS],
    optional: true,
    directories: { '/var/lib/cts/notifier': 0o755 },
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  'netq-history': {
    package: 'netq-ts',
    unit: 'netq-history',
    log: 'var/log/cts/netq-history.log',
    optional: true,
    directories: { '/var/lib/cts/history': 0o750 },
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  'netq-poller': {
    package: 'netq-ts',
    unit: 'netq-poller',
    log: 'var/log/cts/netq-poller.log',
    // As for cts-auth, with room for the answers of many devices.
    nodeOptions: ['--max-semi-space-size=16'],
    optional: true,
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  'netq-influxdb': {
    package: 'netq-ts',
    unit: 'netq-influxdb',
    log: 'var/log/cts/netq-influxdb.log',
    command: ['influxd', 'run', '-config', { file: 'influxConfig' }],
    optional: true,
    directories: { '/var/lib/cts/influxdb': 0o700, '/run/cts/influxdb': 0o700 },
    requires: '/usr/bin/influxd',
    stopTimeoutS: 30,
  },
  'netq-stats-pushd': {
    package: 'netq-ts',
    unit: 'netq-stats-pushd',
    log: 'var/log/cts/netq-stats-pushd.log',
    optional: true,
    directories: { '/var/lib/cts/influxdb': 0o700 },
    requires: '/usr/bin/influxd',
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  'netq-gui': {
    package: 'netq-ts',
    unit: 'netq-gui',
    log: 'var/log/cts/netq-gui.log',
    optional: true,
    standalone: true,
    stopTimeoutS: 10,
    watchdogS: 60,
  },
  'netq-agent': {
    package: 'netq-agent',
    unit: 'netq-agent',
    log: 'var/log/netq-agent.log',
    rootGroup: 'root',
    directories: { '/var/lib/netq': 0o755 },
    stopTimeoutS: 10,
    watchdogS: 120,
  },
} as const satisfies Record<string, ServiceDeclaration>

export type ServiceName = keyof typeof SERVICE_CATALOG

export const getServiceDeclaration = (name: ServiceName): ServiceDeclaration => SERVICE_CATALOG[name]

/** Returns the names of the matching services, in start order. */
export function filterServices(predicate: (declaration: ServiceDeclaration) => boolean): ServiceName[] {
  const names = Object.keys(SERVICE_CATALOG) as ServiceName[]
  return names.filter((name) => predicate(SERVICE_CATALOG[name]))
}

/** Lists a telemetry server's services with supervisors first, and clients before their dependencies. */
export function listServicesInStopOrder(): ServiceName[] {
  const supervised = filterServices((declaration) => declaration.supervisedByCtsAuth === true)
  const optional = filterServices((declaration) => declaration.optional === true)
  const rest = filterServices((declaration) => !declaration.supervisedByCtsAuth && !declaration.optional)
  return [...rest.filter((name) => name !== 'netq-agent'), ...optional.reverse(), ...supervised.reverse()]
}

/** Starts and stops the services of one server or node, and hides how they are run. */
export interface ServiceSupervisor {
  /** Does nothing if the service is running. Rejects if it cannot be started. */
  start(name: ServiceName): Promise<void>
  /** Sends SIGTERM, then SIGKILL after `graceMs`, and waits for the exit. A no-op if already stopped. */
  stop(name: ServiceName, graceMs?: number): Promise<void>
  restart(name: ServiceName): Promise<void>
  running(name: ServiceName): Promise<{ pid: number } | undefined>
  /** Sends SIGKILL, which simulates a crash. */
  kill(name: ServiceName): Promise<void>
  /** The configured limit in bytes, or undefined if unlimited. Absent if the supervisor sets no limits. */
  memoryLimit?(name: ServiceName): Promise<number | undefined>
}
