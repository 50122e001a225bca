import { createLog, errorMessage } from '../../base/platform/log.ts'
import { resolvePaths } from '../../base/platform/paths.ts'
import { handlePamRequest } from '../netq-pam.ts'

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
