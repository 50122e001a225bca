import type { ServerResponse } from 'node:http'

const CHECK_INTERVAL_MS = 3000
/** Outlasts a restart of cts-auth. */
const MAX_UNCONFIRMED_MS = 20_000

/**
 * Aborts a long response, such as a stream or a running command, when its session ends or can no longer be
 * confirmed.
 */
export function abortWhenSessionEnds(response: ServerResponse, isOpen: () => Promise<boolean>): void {
  if (response.destroyed) return
  let confirmedAt = performance.now()
  const timer = setInterval(async () => {
    if (performance.now() - confirmedAt > MAX_UNCONFIRMED_MS) return void response.destroy()
    const answer = await isOpen().catch(() => undefined)
    if (answer === true) confirmedAt = performance.now()
    if (answer === false) response.destroy()
  }, CHECK_INTERVAL_MS)
  response.once('close', () => clearInterval(timer))
}
