import { setFlagsFromString } from 'node:v8'

/** V8's own numbers of calls after which each of its compilers takes a function. */
const DEFAULT_CALLS = { maglev: 400, turbofan: 3000 }

/**
 * For a daemon that mostly waits for sockets. V8 then optimizes a function only after ten times as many calls
 * as by default: most functions of such a daemon never repay their compilation, and a hot loop still does.
 */
export function optimizeOnlyHotCode(isEnabled = true): void {
  for (const [compiler, calls] of Object.entries(DEFAULT_CALLS))
    setFlagsFromString(`--invocation-count-for-${compiler}=${isEnabled ? 10 * calls : calls}`)
}
