/** How long cts-auth waits for one read from a backup directory, which may be on a file server. */
export const DIRECTORY_TIMEOUT_MS = 10_000

/** How long a client waits for a command that first reads the backup directories. */
export const BACKUP_COMMAND_TIMEOUT_MS = 3 * DIRECTORY_TIMEOUT_MS

/** The subject of the failure in `check cluster`, and its object in alerts, which all servers share. */
export const DIRECTORY_SUBJECT = 'backup directory'

/** @param fault its `failure` is an error code, and absent if the directory hangs */
export const describeDirectoryFault = (fault: {
  readonly directory: string
  readonly failure?: string | undefined
}): string =>
  `the backup directory ${fault.directory} ${fault.failure ? `cannot be read (${fault.failure})` : 'does not respond'}`
