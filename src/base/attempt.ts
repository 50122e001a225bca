/** Returns `fallback` if `run` throws. Use it only where the cause of a failure does not matter. */
export function attempt<T, Fallback>(run: () => T, fallback: Fallback): T | Fallback {
  try {
    return run()
  } catch {
    return fallback
  }
}

/** Returns false if `run` throws. */
export function succeeds(run: () => unknown): boolean {
  try {
    run()
    return true
  } catch {
    return false
  }
}
