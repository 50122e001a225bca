/**
 * The newest format version that this release reads, by kind of stored data. Versions start at 1.
 * docs/development/storage-formats.md describes each one and how to add a version.
 */
export const FORMAT_VERSIONS = {
  store: 2,
  history: 2,
  'history-backup': 2,
  statistics: 1,
  spool: 1,
  'cluster-state': 1,
  identity: 1,
  secrets: 1,
  keyring: 1,
  'service-secrets': 1,
  'admin-password': 1,
  'influx-password': 1,
  'console-sessions': 1,
  'audit-spool': 1,
  'notifier-agreed': 1,
  'notifier-alarm': 1,
  'notifier-unrecorded': 1,
  'notifier-status': 1,
  'agent-state': 1,
  'agent-credential': 1,
  'agent-commands': 1,
  'agent-probes': 1,
  'agent-status': 1,
  'known-servers': 1,
} as const

export type StorageFormat = keyof typeof FORMAT_VERSIONS

/** A later release wrote the data. It is intact, so it must not be repaired, replaced or removed. */
export class NewerFormatError extends Error {
  readonly found: number
  readonly supported: number

  constructor(path: string, found: number, supported: number) {
    super(
      `${path} has format version ${found}, and this release of netq reads up to version ${supported}. ` +
        'Nothing was changed. Upgrade netq to the release that wrote this file, or later',
    )
    this.found = found
    this.supported = supported
  }
}

/** Throws NewerFormatError if `version` is newer than this release reads. */
export function requireSupportedVersion(format: StorageFormat, path: string, version: number): void {
  if (version > FORMAT_VERSIONS[format]) throw new NewerFormatError(path, version, FORMAT_VERSIONS[format])
}
