import { text } from 'node:stream/consumers'
import { handlePamRequest } from '../app/netq-pam.ts'
import { createLog, errorMessage } from '../platform/log.ts'
import { resolvePaths } from '../platform/paths.ts'

/**
 * PAM helper, started by cts-auth for each login. Reads one request from standard input and writes the result
 * to standard output. Exits with 1 and logs the reason if the result cannot be determined.
 */
try {
  const result = await handlePamRequest(await text(process.stdin), resolvePaths(process.env.NETQ_ROOT ?? '/'))
  process.stdout.write(`${JSON.stringify(result)}\n`)
} catch (error) {
  createLog('netq-pam').error(errorMessage(error))
  process.exitCode = 1
}
