import { setFlagsFromString } from 'node:v8'

/**
 * For a daemon that mostly waits for sockets. V8 then optimizes a function only after ten times as many calls
 * as by default: most functions of such a daemon never repay their compilation, and a hot loop still does.
 */
export function optimizeOnlyHotCode(): void {
  setFlagsFromString('--invocation-count-for-maglev=4000 --invocation-count-for-turbofan=30000')
}
