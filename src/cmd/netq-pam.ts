import { handlePamRequest } from '../app/netq-pam.ts'
import { createLog, errorMessage } from '../platform/log.ts'
import { resolvePaths } from '../platform/paths.ts'

/**
 * PAM helper, started by cts-auth for each login and each round of account checks. Exits with 1 and logs the
 * reason if the result cannot be determined.
 */
try {
  await handlePamRequest(resolvePaths(process.env.NETQ_ROOT ?? '/'))
} catch (error) {
  // EPIPE: cts-auth has exited during a login.
  if ((error as NodeJS.ErrnoException).code !== 'EPIPE') createLog('netq-pam').error(errorMessage(error))
  process.exitCode = 1
}
