import { readSync, writeFileSync } from 'node:fs'
import { handlePamRequest, type PamChannel } from '../app/netq-pam.ts'
import { createLog, errorMessage } from '../platform/log.ts'
import { resolvePaths } from '../platform/paths.ts'

/**
 * PAM helper, started by cts-auth for each login and each round of account checks. Exits with 1 and logs the
 * reason if the result cannot be determined.
 */

const NEWLINE = 0x0a

/** cts-auth sends a line only after the response to the previous one, so no read goes past a line's end. */
function readJsonLine(): unknown {
  const chunks: Buffer[] = []
  while (chunks.at(-1)?.at(-1) !== NEWLINE) {
    const buffer = Buffer.alloc(16_384)
    const length = readSync(0, buffer)
    if (length === 0) return undefined
    chunks.push(buffer.subarray(0, length))
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString())
  } catch {
    // No `cause`: the parser's message would quote the password.
    throw new Error('the request is not valid JSON')
  }
}

const channel: PamChannel = {
  read: readJsonLine,
  write: (response) => writeFileSync(1, `${JSON.stringify(response)}\n`),
}

try {
  await handlePamRequest(channel, resolvePaths(process.env.NETQ_ROOT ?? '/'))
} catch (error) {
  // EPIPE: cts-auth has exited during a login.
  if ((error as NodeJS.ErrnoException).code !== 'EPIPE') createLog('netq-pam').error(errorMessage(error))
  process.exitCode = 1
}
