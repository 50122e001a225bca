import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import { readUserName } from '../../base/platform/accounts.ts'
import type { PeerCredentials } from '../../base/platform/native/ffi.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { AuditActor } from '../../protocol/access/audit-events.ts'

/** The kernel's login UID of a process that does not descend from a login. */
const UNSET_LOGIN_UID = '4294967295'

/**
 * Identifies the client of a unix socket from what the kernel and systemd-logind recorded at its login. The
 * client's environment (SUDO_USER, SSH_CLIENT) is not used, because the client controls it.
 */
export function identifyLocalActor(
  peer: PeerCredentials | undefined,
  paths: InstallPaths,
  procDirectory = '/proc',
): AuditActor {
  if (!peer) return { user: 'unknown user', source: 'local' }
  const readProcessFile = (name: string) => readTextOrEmpty(join(procDirectory, String(peer.pid), name))
  const loginUid = readProcessFile('loginuid')
  const sessionId = readProcessFile('sessionid')
  const session = /^\d+$/.test(sessionId) ? readTextOrEmpty(join(paths.loginSessions, sessionId)) : ''
  const findField = (name: string) => new RegExp(`^${name}=(.+)$`, 'm').exec(session)?.[1]
  const hasSession = findField('UID') === loginUid
  // logind also knows the names of directory accounts.
  const toName = (uid: number) =>
    (hasSession && String(uid) === loginUid && findField('USER')) || readUserName(uid, paths)
  // Any process without a login UID may choose one, so it is believed only of root or with a session.
  const isLoginKnown =
    /^\d+$/.test(loginUid) && loginUid !== UNSET_LOGIN_UID && (peer.uid === 0 || hasSession)
  const account = toName(peer.uid)
  const user = isLoginKnown ? toName(Number(loginUid)) : account
  const address = hasSession && findField('SERVICE') === 'sshd' ? findField('REMOTE_HOST') : undefined
  return {
    user,
    ...(user === account ? {} : { runAs: account }),
    ...(address === undefined ? { source: 'local' } : { source: 'ssh', address }),
  }
}

/** The process may have exited, or be in another PID namespace. */
function readTextOrEmpty(path: string): string {
  return attempt(() => readFileSync(path, 'utf8').trim(), '')
}
