import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { unreachableReasons } from '../../../model/messages/unreachable.ts'
import type { TrustRequest } from '../../../model/protocol/local-api.ts'
import { errorMessage } from '../../../platform/log.ts'
import { parseFingerprintPrefix } from '../../../text/net/fingerprint.ts'
import type { PeerClient } from '../../peers/client.ts'
import { PeerUnreachableError } from '../../peers/pinning.ts'
import type { CommandDeps } from '../core/deps.ts'

interface TrustTarget {
  readonly server: string
  /** In capitals: its first pairs at least. */
  readonly fingerprintPrefix: string
  readonly peers: PeerClient
}

/** What an operator asks for. Throws Declined if it cannot be; then nothing has changed. */
export function parseTrustRequest(
  { self, controller, state, peers }: CommandDeps,
  request: TrustRequest,
): TrustTarget {
  const { server, fingerprint } = { ...request }
  const knownServers = [...(state.desired?.order ?? []), ...controller.candidates()]
  if (!peers || server === self || !knownServers.includes(server))
    throw new ApiError(apiErrors.create('not-to-be-trusted', { server: String(server) }))
  const fingerprintPrefix = parseFingerprintPrefix(String(fingerprint))
  if (fingerprintPrefix === undefined)
    throw new ApiError(apiErrors.create('bad-fingerprint', { fingerprint: String(fingerprint) }))
  return { server, fingerprintPrefix, peers }
}

/**
 * `netq config ts trust server`: believes the certificate that a server shows now, if it is the one that the
 * operator names, and has the other members believe it.
 * @returns the exit status of the command
 */
export async function trustServer(
  deps: CommandDeps,
  target: TrustTarget,
  emit: EmitProgress,
): Promise<number> {
  const { self, controller, state } = deps
  const { server, fingerprintPrefix, peers } = target
  let presented: string
  try {
    presented = await peers.fingerprint(server)
  } catch (error) {
    const problem = unreachableReasons.create('failed', { problem: errorMessage(error) })
    emit(
      progressSteps.create('certificate-unseen', {
        server,
        why: error instanceof PeerUnreachableError ? error.reason : problem,
      }),
    )
    return EXIT.negative
  }
  if (!presented.startsWith(fingerprintPrefix)) {
    emit(progressSteps.create('certificate-differs', { server, shown: presented, typed: fingerprintPrefix }))
    return EXIT.negative
  }
  if (state.pin(server) === presented) emit(progressSteps.create('certificate-known', { server }))
  else {
    state.setPin(server, presented)
    controller.wakeUp()
    emit(progressSteps.create('certificate-believed', { server }))
  }
  // Also where it was known here: the last time one of them may have been down.
  const others = (state.desired?.formed ? state.desired.order : []).filter(
    (ip) => ip !== self && ip !== server,
  )
  const updated: string[] = []
  for (const member of others) {
    try {
      await peers.trust(member, server, presented)
      updated.push(member)
    } catch (error) {
      emit(progressSteps.create('untold-there', { on: member, problem: errorMessage(error) }))
    }
  }
  if (updated.length > 0) emit(progressSteps.create('believed-there', { server, on: updated }))
  return updated.length === others.length ? EXIT.success : EXIT.indeterminate
}
