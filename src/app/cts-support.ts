import { hostname } from 'node:os'
import { attempt } from '../base/attempt.ts'
import { readSecrets } from '../base/config/secrets.ts'
import { errorMessage } from '../base/platform/log.ts'
import { readServerAddresses } from '../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { createSupportArchive } from '../cluster/support/archive.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'

/**
 * `cts-support`: archives configuration, logs and state for a support case. Works with all daemons down.
 * @returns the exit status
 */
export async function runSupportCommand(argv: readonly string[], paths: InstallPaths): Promise<number> {
  if (argv.length > 0) {
    process.stderr.write('Usage: cts-support\n')
    return EXIT_STATUS.failed
  }
  try {
    const address = readAddress(paths)
    const source = { paths, address, secrets: readSecrets(paths) }
    const archive = await createSupportArchive(source, address ?? hostname())
    process.stdout.write(
      `${archive}\nThe archive contains this server's configuration, logs and state. It contains no passwords or keys.\n`,
    )
    return EXIT_STATUS.success
  } catch (error) {
    process.stderr.write(`Cannot create the support archive: ${errorMessage(error)}\n`)
    return EXIT_STATUS.negative
  }
}

/** An invalid address stops the daemons, which is when an archive is needed. */
function readAddress(paths: InstallPaths): string | undefined {
  return attempt(() => readServerAddresses(paths).address, undefined)
}
