import { parseJsonObject } from '../text/parse/json.ts'
import { readIfRegularFile } from './files.ts'
import type { InstallPaths } from './paths.ts'
import type { ServiceName } from './service-catalog.ts'
import { requireSupportedVersion, type StorageFormat } from './storage-format.ts'

type FileKey = Exclude<keyof InstallPaths, 'logs'>

/** The text files that each daemon would repair or rewrite, and their formats. */
export const VERSIONED_FILES_BY_DAEMON = {
  'cts-auth': {
    clusterState: 'cluster-state',
    clusterStateCopy: 'cluster-state',
    identityKey: 'identity',
    identityCertificate: 'identity',
    identityCopy: 'identity',
    httpsCertificate: 'identity',
    secrets: 'secrets',
    secretsCopy: 'secrets',
    keyring: 'keyring',
    serviceSecrets: 'service-secrets',
    adminPassword: 'admin-password',
    consoleSessions: 'console-sessions',
    auditSpool: 'audit-spool',
    notifierAgreed: 'notifier-agreed',
  },
  'netq-agent': {
    agentState: 'agent-state',
    agentSecret: 'agent-credential',
    agentNextSecret: 'agent-credential',
    agentToken: 'agent-credential',
    agentCommands: 'agent-commands',
    agentProbes: 'agent-probes',
    agentServers: 'known-servers',
  },
  'netq-notifier': {
    notifierAlarm: 'notifier-alarm',
    notifierHeartbeatAlarm: 'notifier-alarm',
    notifierUnrecorded: 'notifier-unrecorded',
  },
  'netq-stats-pushd': { influxPassword: 'influx-password', grafanaPassword: 'influx-password' },
} as const satisfies Partial<Record<ServiceName, Partial<Record<FileKey, StorageFormat>>>>

/**
 * Throws NewerFormatError if a later release wrote one of the daemon's files. A daemon calls this before it
 * writes anything, so a refusal leaves all of them as they were.
 */
export function requireSupportedFileFormats(
  paths: InstallPaths,
  daemon: keyof typeof VERSIONED_FILES_BY_DAEMON,
): void {
  for (const [key, format] of Object.entries(VERSIONED_FILES_BY_DAEMON[daemon])) {
    const path = paths[key as FileKey]
    let text: string | undefined
    try {
      text = readIfRegularFile(path)
    } catch {
      // The file's own reader decides what an I/O error means.
    }
    requireSupportedText(format, path, text)
  }
}

/** Reads a file like `read`, and throws NewerFormatError if a later release wrote it. */
export function readVersionedFile(
  format: StorageFormat,
  path: string,
  read: (path: string) => string | undefined = readIfRegularFile,
): string | undefined {
  const text = read(path)
  requireSupportedText(format, path, text)
  return text
}

/**
 * The version is the top-level key `formatVersion` of a JSON file, or the first line `# formatVersion: <n>`
 * of any other. Version 1 is written without it, because the readers of 0.1.0 reject unknown keys and lines.
 */
function requireSupportedText(format: StorageFormat, path: string, text = ''): void {
  const declared = /^# formatVersion: (\d+)\s/.exec(text)?.[1] ?? parseJsonObject(text)?.formatVersion
  requireSupportedVersion(format, path, Number(declared ?? 1))
}
