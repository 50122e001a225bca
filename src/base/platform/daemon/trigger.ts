/** Something that a BackgroundLoop waits for. It says that something may have changed, and never what. */
export interface Trigger {
  /** Returns a function that ends the subscription. */
  subscribe(wake: () => void): () => void
  /** Called before each step, so that any change which the step misses wakes it again. Never rejects. */
  arm?(): Promise<void> | void
}

/** A trigger for a change within this process. */
export class ChangeSignal implements Trigger {
  private readonly listeners = new Set<() => void>()

  subscribe(wake: () => void): () => void {
    this.listeners.add(wake)
    return () => this.listeners.delete(wake)
  }

  notify(): void {
    for (const wake of [...this.listeners]) wake()
  }
}

/** Resolves to true when the trigger fires, and to false after the timeout. */
export async function waitForTrigger(trigger: Trigger, timeoutMs: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const unsubscribe = trigger.subscribe(() => resolve(true))
  const timer = setTimeout(resolve, timeoutMs, false).unref()
  try {
    return await promise
  } finally {
    clearTimeout(timer)
    unsubscribe()
  }
}
