/**
 * What is to be known of a program that runs all the time: units, packages, paths, the support archive and
 * the lab follow.
 */
interface ServiceDeclaration {
  /** The package that it comes with, and its unit: `<unit>.service`. */
  readonly package: 'netq-agent' | 'netq-ts'
  readonly unit: string
  /** Where its log is, below the root folder. */
  readonly log: string
  /** It writes that file itself; of the others systemd takes what they say, and rsyslog writes it. */
  readonly writesOwnLog?: true
  /** cts-auth starts it, and starts it again; the others run by themselves. */
  readonly supervisedByCtsAuth?: true
  /** What it is run with where it is no program of src/cmd: files are named as in paths.ts. */
  readonly command?: readonly (
    | string
    | { readonly file: 'redisConfig' | 'sentinelConfig' | 'influxConfig' }
  )[]
  /** A telemetry server can be without it. */
  readonly optional?: true
  /** `netq-appliance` neither starts nor stops it, as the page has it. */
  readonly standalone?: true
}

/** All of them, each after those that it works with: the order of starting. */
export const SERVICE_CATALOG = {
  redis: {
    package: 'netq-ts',
    unit: 'netq-redis',
    log: 'var/log/cts/cts-redis.log',
    writesOwnLog: true,
    supervisedByCtsAuth: true,
    command: ['redis-server', { file: 'redisConfig' }],
  },
  sentinel: {
    package: 'netq-ts',
    unit: 'netq-sentinel',
    log: 'var/log/cts/cts-sentinel.log',
    writesOwnLog: true,
    supervisedByCtsAuth: true,
    command: ['redis-server', { file: 'sentinelConfig' }, '--sentinel'],
  },
  'cts-auth': { package: 'netq-ts', unit: 'cts-auth', log: 'var/log/cts/cts-auth.log' },
  netqd: { package: 'netq-agent', unit: 'netqd', log: 'var/log/netqd.log' },
  /**
   * What the process says of itself; the page's log of the notifier, a line a notification, is another
   * (paths.ts).
   */
  'netq-notifier': {
    package: 'netq-ts',
    unit: 'netq-notifier',
    log: 'var/log/cts/netq-notifier.log',
    optional: true,
  },
  'netq-history': {
    package: 'netq-ts',
    unit: 'netq-history',
    log: 'var/log/cts/netq-history.log',
    optional: true,
  },
  'netq-influxdb': {
    package: 'netq-ts',
    unit: 'netq-influxdb',
    log: 'var/log/cts/netq-influxdb.log',
    command: ['influxd', 'run', '-config', { file: 'influxConfig' }],
    optional: true,
  },
  'netq-stats-pushd': {
    package: 'netq-ts',
    unit: 'netq-stats-pushd',
    log: 'var/log/cts/netq-stats-pushd.log',
    optional: true,
  },
  'netq-gui': {
    package: 'netq-ts',
    unit: 'netq-gui',
    log: 'var/log/cts/netq-gui.log',
    optional: true,
    standalone: true,
  },
  'netq-agent': { package: 'netq-agent', unit: 'netq-agent', log: 'var/log/netq-agent.log' },
} as const satisfies Record<string, ServiceDeclaration>

export type ServiceName = keyof typeof SERVICE_CATALOG

/** What there is to know of one of them. */
export const getServiceDeclaration = (name: ServiceName): ServiceDeclaration => SERVICE_CATALOG[name]

/** The names of those of which this is so, in the order of starting. */
export function filterServices(predicate: (declaration: ServiceDeclaration) => boolean): ServiceName[] {
  return (Object.keys(SERVICE_CATALOG) as ServiceName[]).filter((name) =>
    predicate(getServiceDeclaration(name)),
  )
}

/**
 * Those of a telemetry server in the order of stopping: who starts others again first, who works with another
 * before that one.
 */
export function listServicesInStopOrder(): ServiceName[] {
  const [supervised, optional] = [
    filterServices(({ supervisedByCtsAuth }) => supervisedByCtsAuth === true),
    filterServices((declaration) => declaration.optional === true),
  ]
  const rest = filterServices((declaration) => !declaration.supervisedByCtsAuth && !declaration.optional)
  return [...rest.filter((name) => name !== 'netq-agent'), ...optional.reverse(), ...supervised.reverse()]
}

/** Starting and stopping the processes of one server or node. Only this knows how they are run. */
export interface ServiceSupervisor {
  /** Starts it unless it runs. Rejects with a sentence if it cannot be started at all. */
  start(name: ServiceName): Promise<void>
  /**
   * Ends it (SIGTERM, after `graceMs` SIGKILL) and waits until it is gone. Nothing to do if it does not run.
   */
  stop(name: ServiceName, graceMs?: number): Promise<void>
  restart(name: ServiceName): Promise<void>
  running(name: ServiceName): Promise<{ pid: number } | undefined>
  /** Ends it at once, as a crash would (SIGKILL). */
  kill(name: ServiceName): Promise<void>
  /**
   * How many bytes of memory it was configured to use at most; undefined: as many as there are. Absent:
   * nobody limits it.
   */
  memoryLimit?(name: ServiceName): Promise<number | undefined>
}
