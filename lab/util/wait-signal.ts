/** Keeps the process alive until SIGINT, SIGTERM or SIGHUP. */
export function waitForStopSignal(): Promise<void> {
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
