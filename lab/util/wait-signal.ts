/** Keeps the process alive until SIGINT, SIGTERM or SIGHUP. */
export function waitForStopSignal(): Promise<void> {
  // The signal may come with a closed terminal or pipe. A failed write must not prevent the cleanup.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})
  const keepAlive = setInterval(() => {}, 60_000)
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(signal, () => {
        clearInterval(keepAlive)
        resolve()
      })
    }
  })
}
