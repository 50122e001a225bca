import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { readUserName } from '../../platform/accounts.ts'
import type { Log } from '../../platform/log.ts'
import type { PeerCredentials } from '../../platform/native/ffi.ts'
import type { Paths } from '../../platform/paths.ts'
import { administersHere } from './login.ts'
import type { Sessions } from './sessions.ts'

export interface CallersParts {
  readonly paths: Paths
  readonly sessions: Sessions
  readonly log: Log
  /** See peerReader. */
  peerOf(socket: Socket): PeerCredentials | undefined
}

/** Who asks cts-auth: users of this machine, and those who are logged in to its console. */
export class Callers {
  private readonly parts: CallersParts
  private readonly inConsole = new WeakMap<IncomingMessage, string>()

  constructor(parts: CallersParts) {
    this.parts = parts
  }

  /** Who is at the other end of a connection. */
  peerOf(socket: Socket): PeerCredentials | undefined {
    return this.parts.peerOf(socket)
  }

  /** The name of the account that asks. */
  userOf(call: IncomingMessage): string {
    const peer = this.peerOf(call.socket)
    return this.inConsole.get(call) ?? (peer ? readUserName(peer.uid, this.parts.paths) : 'somebody')
  }

  /**
   * The administrator whose session the console shows with this call: the password was right on this server,
   * for an account that may change things, and still may.
   * @param command what is asked for, as the log calls it
   * Throws Declined where one of these is not so.
   */
  async administrator(call: IncomingMessage, command: string): Promise<string> {
    const { paths, sessions, log } = this.parts
    const [, session = ''] = (call.headers.authorization ?? '').split('Bearer ')
    const user = sessions.userOf(session, Date.now())
    if (user === undefined) {
      log.warning(`refused ${command} to the console, which showed no session that is good`)
      throw new ApiError(apiErrors.create('not-logged-in'))
    }
    if (!sessions.mayChange(session) || !(await administersHere(user, paths))) {
      log.warning(`refused ${command} to ${user} in the console, who may only look`)
      throw new ApiError(apiErrors.create('may-only-look', { user, command }))
    }
    this.inConsole.set(call, user)
    return user
  }
}
