import { text } from 'node:stream/consumers'
import { handlePamRequest } from '../app/netq-pam.ts'
import { createLog, errorMessage } from '../platform/log.ts'
import { resolvePaths } from '../platform/paths.ts'

/**
 * Started by cts-auth for one log-in: it is asked on its standard input, to the end, and answers on its
 * standard output. Ends with 0 if it could find out, with 1 and a line in the log if not.
 */
try {
  const answer = await handlePamRequest(await text(process.stdin), resolvePaths(process.env.NETQ_ROOT ?? '/'))
  process.stdout.write(`${JSON.stringify(answer)}\n`)
} catch (error) {
  createLog('netq-pam').error(errorMessage(error))
  process.exitCode = 1
}
