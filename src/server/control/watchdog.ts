import type { LoopListener } from './controller.ts'

/**
 * A watch of the control loop that also says that the loop is alive: after every round that looked at the
 * servers and came to its end. One whose action failed counts, because a full disk, say, is no reason to end
 * what tells the operator of it; one that could not look, or never ends, does not.
 */
export function withWatchdog(listener: LoopListener, feedWatchdog: () => void): LoopListener {
  let hasObserved = false
  return {
    onObserved: (view, at) => {
      hasObserved = true
      listener.onObserved(view, at)
    },
    onRoundEnd: () => {
      listener.onRoundEnd()
      if (hasObserved) feedWatchdog()
      hasObserved = false
    },
  }
}
