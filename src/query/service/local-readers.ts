import type { RequestListener } from 'node:http'
import type { Socket } from 'node:net'
import { isReader } from '../../base/platform/accounts.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { PeerAccount } from '../../base/platform/native/ffi.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { createReaderRefusal } from '../../http/reader-refusal.ts'
import { abortResponse, negotiateErrorFormat, sendReply, toProblemReply } from '../../http/reply.ts'
import { errorToProblem } from '../../protocol/messages/error-http.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'

interface LocalReaderDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  accountOf(socket: Socket): PeerAccount | undefined
}

/**
 * Admits root, netq's groups and this process's own user, who is the service user or runs the demo. The
 * socket's mode cannot do so: it has one group, and its refusal would not say how to get access.
 */
export function admitLocalReaders(deps: LocalReaderDeps, next: RequestListener): RequestListener {
  const { paths, log, accountOf } = deps
  return (request, response) => {
    const peer = accountOf(request.socket)
    if (peer && (peer.uid === process.getuid?.() || isReader(peer.uid, peer.groups, paths)))
      return next(request, response)
    const problem = errorToProblem(createReaderRefusal(peer?.uid, paths))
    const reply = toProblemReply(problem, { exitStatus: EXIT_STATUS.failed })
    sendReply(response, negotiateErrorFormat(request, reply)).catch((error: unknown) =>
      abortResponse(response, error, log),
    )
  }
}
