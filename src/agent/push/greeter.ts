import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import {
  type IngestSession,
  LoginPendingError,
  RenamePendingError,
  RequestRefusedError,
} from '../../store/ingest/session.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import type { StallWatch } from './stall-watch.ts'

const RETRY_MS = 150
/** A master grants a login and creates its user within this time, also for a whole fabric at once. */
const LOGIN_WAIT_MS = 5000

interface GreeterDeps {
  readonly state: PersistentAgentState
  readonly stallWatch: StallWatch
  readonly signal: AbortSignal
}

/** Opens a session. It repeats the hello while the master grants a login, or renames the host. */
export async function sayHello(
  session: IngestSession,
  { state, stallWatch, signal }: GreeterDeps,
): Promise<ClusterInfo> {
  let deadline = performance.now() + LOGIN_WAIT_MS
  for (;;) {
    try {
      const credentials = state.credentials()
      if (!credentials)
        throw new RequestRefusedError('this agent cannot store its secret, which its login needs')
      const hello = session.hello(Date.now(), credentials, state.formerNames)
      const info = await stallWatch.waitForReply(hello, session.ip)
      state.completeRotation(credentials)
      return info
    } catch (error) {
      if (error instanceof RenamePendingError) deadline = performance.now() + LOGIN_WAIT_MS
      else if (!(error instanceof LoginPendingError) || performance.now() >= deadline) throw error
    }
    await delay(RETRY_MS, undefined, { signal })
  }
}
