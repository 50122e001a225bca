import { setTimeout as delay } from 'node:timers/promises'
import { describeError, type Logger } from '../log.ts'

/** Cleanup callbacks, run in reverse order under one deadline. Failures and hangs are only logged. */
export class ShutdownHooks {
  private readonly hooks: { name: string; release: () => unknown }[] = []

  add(name: string, release: () => unknown): void {
    this.hooks.push({ name, release })
  }

  /** @param timeoutMs total time for all hooks */
  async runAll(log: Logger, timeoutMs = 5000): Promise<void> {
    const deadline = performance.now() + timeoutMs
    for (let hook = this.hooks.pop(); hook; hook = this.hooks.pop()) {
      try {
        await withTimeout(Math.max(50, deadline - performance.now()), Promise.resolve(hook.release()))
      } catch (error) {
        log.warning(`shutdown hook failed (${hook.name}): ${describeError(error)}`)
      }
    }
  }
}

function withTimeout<T>(ms: number, promise: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${Math.round(ms)} ms`)), ms)
  })
  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer))
}

const FILE_CALL_TIMEOUT_MS = 2000

const hasFileCalls = () => process.getActiveResourcesInfo().some((type) => /^(FSReq|CloseReq)/.test(type))

/** `process.exit` waits for libuv's threads, so a file call that hangs would block it for good. */
async function exitPromptly(): Promise<void> {
  const deadline = performance.now() + FILE_CALL_TIMEOUT_MS
  while (hasFileCalls()) {
    // To systemd, an end by SIGTERM is a clean one.
    if (performance.now() > deadline) process.removeAllListeners('SIGTERM').kill(process.pid, 'SIGTERM')
    await delay(10)
  }
  process.exit(0)
}

/** Runs `stop` on the first SIGTERM or SIGINT, then exits with 0. A second signal exits immediately. */
export function onStopSignal(stop: () => Promise<void>): void {
  let stopping = false
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      if (stopping) process.exit(1)
      stopping = true
      // A rejection is a bug. It ends the process with status 1 as an uncaught exception, which is logged.
      void stop().then(exitPromptly)
    })
  }
}
