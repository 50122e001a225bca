import { errorMessage } from '../base/platform/log.ts'
import { callRoute } from '../http/client/call-route.ts'
import { aliveRoute } from '../protocol/query/routes.ts'

const RESPONSE_TIMEOUT_MS = 3000

/** Notices a netqd that hangs. A poll of the checks cannot, because a healthy one may take half a minute. */
export class NetqdWatch {
  private readonly socketPath: string
  private isAsking = false
  problem: string | undefined

  constructor(socketPath: string) {
    this.socketPath = socketPath
  }

  /** Asks netqd in the background, unless the previous request is still open. */
  ask(): void {
    if (this.isAsking) return
    this.isAsking = true
    void callRoute(this.socketPath, aliveRoute, {}, RESPONSE_TIMEOUT_MS)
      .then(() => undefined, errorMessage)
      .then((problem) => {
        this.problem = problem && `cannot run the checks: ${problem}`
        this.isAsking = false
      })
  }
}
