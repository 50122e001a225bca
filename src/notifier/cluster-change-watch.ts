import { ChangeSignal } from '../base/platform/daemon/trigger.ts'
import { callRoute } from '../http/client/call-route.ts'
import { MAX_VIEW_WAIT_MS, viewChangeSchema } from '../protocol/cluster/cluster-view-schema.ts'
import { viewChangeRoute } from '../protocol/cluster/routes.ts'

/** The notifier polls this often while the cluster is not at rest, so it needs no wake-up meanwhile. */
const UNREST_PAUSE_MS = 2000
/** Time that cts-auth may take beyond its own wait. */
const RESPONSE_MARGIN_MS = 5000

/** Keeps a request open at cts-auth, which answers as soon as a resting cluster changes. */
export class ClusterChangeWatch {
  /** Also fires when cts-auth stops answering. */
  readonly changed = new ChangeSignal()
  private readonly socketPath: string

  constructor(socketPath: string) {
    this.socketPath = socketPath
  }

  /** Returns the delay until the next step, in milliseconds. */
  async step(signal: AbortSignal): Promise<number> {
    const timeoutMs = MAX_VIEW_WAIT_MS + RESPONSE_MARGIN_MS
    const options = { schema: viewChangeSchema, signal }
    // The notifier's poll reports a failure.
    const reply = await callRoute(this.socketPath, viewChangeRoute, {}, timeoutMs, options).catch(() => {})
    if (reply?.hasChanged === false) return 0
    this.changed.notify()
    return UNREST_PAUSE_MS
  }
}
