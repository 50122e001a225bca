/** So many milliseconds of a processor at most: any host may tell of ways without an end. */
export const MAX_TRACE_CPU_MS = 5000
/** And so much time where others have the processor, as nobody waits for it any longer. */
export const MAX_TRACE_WALL_MS = 20_000

/** How long this thread had a processor, in milliseconds. A busy machine takes longer for the same. */
export function readThreadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}
