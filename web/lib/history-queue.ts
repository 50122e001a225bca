/**
 * The server rejects a user's fifth pending history query (src/query/service/scheduler.ts), and runs them one
 * at a time. Two keep it busy, and leave room for a second tab.
 */
const MAX_PENDING = 2
const HISTORY_URL =
  /^\/api\/v1\/(diff|events|(key-)?changes|alerts\?.*between=|\w+-history|.*[?&](around|against|changes|explain)=)/

let pendingCount = 0
const waiters: (() => void)[] = []

/** Runs a request at once, unless it reads history and has to wait for earlier ones. */
export async function queueIfHistorical<T>(url: string, send: () => Promise<T>): Promise<T> {
  if (!HISTORY_URL.test(url)) return send()
  if (pendingCount < MAX_PENDING) pendingCount++
  else await new Promise<void>((resolve) => waiters.push(resolve))
  try {
    return await send()
  } finally {
    const next = waiters.shift()
    if (next) next()
    else pendingCount--
  }
}
