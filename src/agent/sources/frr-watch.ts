import { setTimeout as delay } from 'node:timers/promises'
import type { FrrStateWatch } from '../../tables/core/source-definitions.ts'
import { FRR_RUN_DIR, findVtySockets, sendCommand } from './frr-vty.ts'
import { LOCAL_NODE, type NodeAccess } from './node-access.ts'

/** With the debounce and the poll that follow, a change is reported within a second. */
const INTERVAL_MS = 750
/** A daemon that is down for longer is found again by the periodic poll. */
const MAX_RECONNECTS = 40

/**
 * Detects changes in a daemon that does not announce them, by repeating a cheap command on a connection that
 * stays open. A hung daemon only stalls its watch; the polls report it.
 */
export class FrrDaemonWatch {
  private readonly spec: FrrStateWatch
  private readonly onChange: () => void
  private readonly runDir: string
  private readonly node: NodeAccess
  private readonly watchedPaths = new Set<string>()
  private readonly abortController = new AbortController()

  constructor(
    spec: FrrStateWatch,
    onChange: () => void,
    runDir = FRR_RUN_DIR,
    node: NodeAccess = LOCAL_NODE,
  ) {
    this.spec = spec
    this.onChange = onChange
    this.runDir = runDir
    this.node = node
  }

  ensureStarted(): void {
    // Errors are ignored, because the daemon's sources report them.
    findVtySockets(this.spec.daemon, this.runDir, this.node).then(
      (sockets = []) => {
        for (const { path } of sockets) if (!this.watchedPaths.has(path)) void this.watch(path)
      },
      () => {},
    )
  }

  stop(): void {
    this.abortController.abort()
  }

  private async watch(path: string): Promise<void> {
    this.watchedPaths.add(path)
    let reconnectsLeft = 0
    while (!this.abortController.signal.aborted) {
      if (await this.compareUntilClosed(path)) {
        reconnectsLeft = MAX_RECONNECTS
        this.onChange()
      } else if (reconnectsLeft-- === 0) break
      await delay(INTERVAL_MS, undefined, { ref: false })
    }
    this.watchedPaths.delete(path)
  }

  /** Returns true if the daemon responded before the connection ended. */
  private async compareUntilClosed(path: string): Promise<boolean> {
    const { signal } = this.abortController
    const socket = this.node.connect(path, signal).on('error', () => {})
    const commands = [...this.spec.commands]
    let previous: string | undefined
    try {
      await sendCommand(socket, 'enable', this.node)
      while (!socket.destroyed) {
        const response = await sendCommand(socket, commands[0]!, this.node)
        if (response.startsWith('%') && commands.length > 1) commands.shift()
        const current = response.match(this.spec.significant)?.join() ?? ''
        // The first response also counts, because earlier changes were missed.
        if (current !== previous) this.onChange()
        previous = current
        await delay(INTERVAL_MS, undefined, { ref: false })
      }
    } catch {
      socket.destroy()
    }
    return previous !== undefined && !signal.aborted
  }
}
