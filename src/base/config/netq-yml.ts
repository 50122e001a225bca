import type { z } from 'zod'
import type { LogLevel } from '../platform/log.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { normalizeServerAddress } from '../text/net/ip.ts'
import {
  LABEL_KEY_PATTERN,
  LABEL_KEY_RULE,
  LABEL_VALUE_PATTERN,
  LABEL_VALUE_RULE,
  type Labels,
  MAX_LABELS,
  MAX_REPORTED_LABEL_BYTES,
} from '../text/net/labels.ts'
import { parseDuration } from '../text/parse/time.ts'
import { ConfigError, type ConfigIssue } from './config-error.ts'
import { omitNvidiaServer, readNvidiaServers } from './nvidia-netq-yml.ts'
import { findServerListProblem } from './server-list-validation.ts'
import { readUserTextIfExists } from './text-decoding.ts'
import { findHiddenCharacter } from './typography.ts'
import { toUserCommands, type UserCommand, userCommandsSchema } from './user-commands.ts'
import { listConfigFiles } from './yaml-files.ts'
import {
  configFileSchema,
  createConfigIssue,
  isNotifierSection,
  type ParsedYamlFile,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from './yaml-validation.ts'

/** The merged settings of netq.yml and config.d, with defaults applied. */
export interface NetqConfig {
  readonly agent: {
    /** One IP address, or the three addresses of a cluster. */
    readonly servers: readonly string[]
    readonly port: number
    readonly vrf: string
    readonly heartbeatSeconds: number
    readonly logLevel: LogLevel
    /** Overrides the system hostname. */
    readonly hostname?: string
    /** Enables the sampling of interface counters. */
    readonly stats: boolean
    /** Maximum number of rows collected per table. */
    readonly rowsPerTable: number
    /** The node's own labels. Those set on the servers override them. */
    readonly labels?: Labels
  }
  /** Retention of interface statistics in a telemetry server's InfluxDB. */
  readonly stats: { readonly retentionDays: number }
  readonly backup: BackupSettings
  /** Operator-defined commands that the agent runs and reports as services. */
  readonly userCommands: readonly UserCommand[]
}

/** Schedule and retention of cts-backup on a telemetry server. */
export interface BackupSettings {
  readonly intervalMs: number
  /** Back up on every server, or only on the master. */
  readonly on: 'all' | 'master'
  /** Retain this many of the newest backups, instead of thinning them out. */
  readonly keep: number | undefined
  readonly maxAgeMs: number | undefined
}

/** The period of the cts-backup systemd timer. */
const MIN_BACKUP_INTERVAL_MS = 5 * 60_000

/**
 * Reads /etc/netq/netq.yml, then /etc/netq/config.d/*.yml in name order. Later files override earlier ones
 * key by key, and missing files are ignored. The notifier sections are validated by notifier/config/parse.ts,
 * and are allowed only in netq.yml, the file that the servers share.
 * @throws ConfigError with the issues of all files, or a file system error
 */
export async function readNetqConfig(paths: InstallPaths): Promise<NetqConfig> {
  const { z } = await import('zod')
  const schema = netqFileSchema(z)
  const issues: ConfigIssue[] = []
  const agent: Section<'netq-agent'> = {}
  const stats: Section<'netq-stats'> = {}
  const backup: Section<'netq-backup'> = {}
  let userCommands: readonly UserCommand[] = []
  for (const path of listConfigFiles(paths)) {
    const read = await readConfigFile(path, schema, z).catch((error: unknown) => {
      if (!(error instanceof ConfigError)) throw error
      issues.push(...error.issues)
    })
    if (!read) continue
    const { parsed, nvidia } = read
    issues.push(...nvidia.issues)
    const result = schema.safeParse(omitNvidiaServer(parsed))
    if (result.success) {
      Object.assign(agent, nvidia.keys, result.data['netq-agent'])
      Object.assign(stats, result.data['netq-stats'])
      Object.assign(backup, result.data['netq-backup'])
      const commands = result.data['user-commands']
      if (commands) userCommands = toUserCommands(commands)
    } else {
      issues.push(...result.error.issues.flatMap((issue) => toConfigIssues(issue, parsed)))
    }
    if (path !== paths.netqConfig) issues.push(...findMisplacedSections(parsed, paths.netqConfig))
  }
  if (issues.length > 0) throw new ConfigError(issues)
  const { interval = '5m', on = 'all', keep, max_age } = backup
  return {
    agent: {
      servers: agent.servers?.map(normalizeServerAddress) ?? ['127.0.0.1'],
      port: agent.port ?? 6379,
      vrf: agent.vrf ?? 'default',
      heartbeatSeconds: agent.heartbeat_seconds ?? 30,
      logLevel: agent.log_level ?? 'info',
      ...(agent.hostname === undefined ? {} : { hostname: agent.hostname }),
      ...(agent.labels && { labels: agent.labels }),
      stats: agent.stats ?? false,
      rowsPerTable: agent.rows_per_table ?? 100_000,
    },
    stats: { retentionDays: parseDays(stats.retention ?? '30d') },
    backup: {
      intervalMs: parseDuration(interval)!,
      on,
      keep,
      maxAgeMs: max_age === undefined ? undefined : parseDuration(max_age),
    },
    userCommands,
  }
}

async function readConfigFile(path: string, schema: z.ZodType, zod: typeof z) {
  const text = readUserTextIfExists(path)
  if (text === undefined) return undefined
  const parsed = await parseYamlFile(path, text, schema)
  return { parsed, nvidia: readNvidiaServers(parsed, zod, serverSchemas(zod)) }
}

function findMisplacedSections(file: ParsedYamlFile, netqConfig: string): ConfigIssue[] {
  const describe = (key: string) => `\`${key}\` is only allowed in ${netqConfig}: move it there`
  const sections = Object.keys(file.value).filter(isNotifierSection)
  return sections.map((key) => createConfigIssue(file, [key], describe(key)))
}

const DAY_MS = 86_400_000
/** Returns 0 for an invalid duration. */
const parseDays = (text: string) => (parseDuration(text) ?? 0) / DAY_MS

type ConfigFile = z.infer<ReturnType<typeof netqFileSchema>>
type Section<Name extends keyof ConfigFile> = NonNullable<ConfigFile[Name]>

/** The schema of one config file. It accepts the notifier's sections unchecked. */
export function netqFileSchema(zod: typeof z) {
  const { string, literal, boolean } = zod
  const section = <Shape extends z.core.$ZodLooseShape>(name: string, shape: Shape) =>
    strictMappingSchema(zod, shape, `\`${name}\` must be a mapping of keys to values`).partial().nullish()
  const integer = (key: string, min: number, max: number) => integerSchema(zod, key, min, max)
  const text = (message: string, isValid: (value: string) => boolean) =>
    string(message).refine(isValid, message)
  const isAtLeast = (minMs: number) => (value: string) => (parseDuration(value) ?? 0) >= minMs
  const isValidRetention = (days: number) => Number.isInteger(days) && days >= 1 && days <= 9999
  const levels = ['debug', 'info', 'warning', 'error'] as const satisfies LogLevel[]
  return configFileSchema(zod, {
    'netq-agent': section('netq-agent', {
      ...serverSchemas(zod),
      heartbeat_seconds: integer('heartbeat_seconds', 1, 300),
      log_level: literal(levels, `\`log_level\` must be one of ${levels.join(', ')}`),
      hostname: string('`hostname` must be a string').regex(
        /^[a-z\d][\w.-]{0,252}$/i,
        '`hostname` may contain only letters, digits, dots, dashes and underscores',
      ),
      labels: labelsSchema(zod).nullable(),
      stats: boolean('`stats` must be true or false'),
      rows_per_table: integer('rows_per_table', 1000, 10_000_000),
    }),
    'netq-stats': section('netq-stats', {
      retention: text(
        '`retention` must be a whole number of days from 1d to 9999d, such as 30d or 26w',
        (value) => isValidRetention(parseDays(value)),
      ),
    }),
    'netq-backup': section('netq-backup', {
      interval: text(
        '`interval` must be a duration of at least 5m, such as 1h: each backup copies the whole store, and cts-backup runs every 5 minutes',
        isAtLeast(MIN_BACKUP_INTERVAL_MS),
      ),
      on: literal(['all', 'master'], '`on` must be all or master'),
      keep: integer('keep', 1, 10_000),
      max_age: text('`max_age` must be a duration such as 12h, 7d or 4w', isAtLeast(1)),
    }),
    'user-commands': userCommandsSchema(zod).nullish(),
  })
}

function serverSchemas(zod: typeof z) {
  const { string, array } = zod
  // One item may hold several addresses, as in `[a b c]`.
  const addresses = array(string(), '`servers` must be a list of IP addresses').overwrite((items) =>
    items.flatMap((item) => (typeof item === 'string' ? (item.match(/[^\s,;]+/g) ?? item) : item)),
  )
  const vrfRule = '`vrf` must be the name of a VRF'
  return {
    servers: addresses.superRefine((servers, context) => {
      const problem = findServerListProblem(servers, 'agent')
      if (problem) context.addIssue({ code: 'custom', message: `\`servers\`: ${problem}` })
    }),
    port: integerSchema(zod, 'port', 1025, 65535),
    vrf: string(vrfRule).refine(
      (name) => VRF_NAME_PATTERN.test(name) && findHiddenCharacter(name) === undefined,
      vrfRule,
    ),
  }
}

function labelsSchema({ record, string }: typeof z) {
  const valueRule = `a value in \`labels\` must be ${LABEL_VALUE_RULE}`
  const value = string(valueRule).regex(LABEL_VALUE_PATTERN, valueRule)
  return record(string(), value, '`labels` must map keys to values, such as `role: leaf`').superRefine(
    (labels, context) => {
      const report = (message: string, ...path: string[]) =>
        context.addIssue({ code: 'custom', message, path })
      const keys = Object.keys(labels)
      for (const key of keys)
        if (!LABEL_KEY_PATTERN.test(key)) report(`a key in \`labels\` must be ${LABEL_KEY_RULE}`, key)
      if (keys.length > MAX_LABELS || Buffer.byteLength(JSON.stringify(labels)) > MAX_REPORTED_LABEL_BYTES)
        report(
          `\`labels\` can have at most ${MAX_LABELS} entries, and ${MAX_REPORTED_LABEL_BYTES} bytes as JSON`,
        )
    },
  )
}

function integerSchema({ number }: typeof z, key: string, min: number, max: number) {
  const message = `\`${key}\` must be an integer from ${min} to ${max}`
  return number(message).int(message).min(min, message).max(max, message)
}

/** The kernel's rule for interface names, which also applies to VRFs. */
export const VRF_NAME_PATTERN = /^[^\s/:]{1,15}$/
