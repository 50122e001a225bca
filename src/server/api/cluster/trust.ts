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

interface Asked {
  readonly server: string
  /** In capitals: its first pairs at least. */
  readonly typed: string
  readonly peers: PeerClient
}

/** What an operator asks for. Throws Declined if it cannot be; then nothing has changed. */
export function parseTrustRequest(
  { self, controller, state, peers }: CommandDeps,
  request: TrustRequest,
): Asked {
  const { server, fingerprint } = { ...request }
  const told = [...(state.desired?.order ?? []), ...controller.candidates()]
  if (!peers || server === self || !told.includes(server))
    throw new ApiError(apiErrors.create('not-to-be-trusted', { server: String(server) }))
  const typed = parseFingerprintPrefix(String(fingerprint))
  if (typed === undefined)
    throw new ApiError(apiErrors.create('bad-fingerprint', { fingerprint: String(fingerprint) }))
  return { server, typed, peers }
}

/**
 * `netq config ts trust server`: believes the certificate that a server shows now, if it is the one that the
 * operator names, and has the other members believe it.
 * @returns the exit status of the command
 */
export async function trustServer(parts: CommandDeps, asked: Asked, say: EmitProgress): Promise<number> {
  const { self, controller, state } = parts
  const { server, typed, peers } = asked
  let shown: string
  try {
    shown = await peers.fingerprint(server)
  } catch (error) {
    const problem = unreachableReasons.create('failed', { problem: errorMessage(error) })
    say(
      progressSteps.create('certificate-unseen', {
        server,
        why: error instanceof PeerUnreachableError ? error.reason : problem,
      }),
    )
    return EXIT.negative
  }
  if (!shown.startsWith(typed)) {
    say(progressSteps.create('certificate-differs', { server, shown, typed }))
    return EXIT.negative
  }
  if (state.pin(server) === shown) say(progressSteps.create('certificate-known', { server }))
  else {
    state.setPin(server, shown)
    controller.wakeUp()
    say(progressSteps.create('certificate-believed', { server }))
  }
  // Also where it was known here: the last time one of them may have been down.
  const others = (state.desired?.formed ? state.desired.order : []).filter(
    (ip) => ip !== self && ip !== server,
  )
  const told: string[] = []
  for (const on of others) {
    try {
      await peers.trust(on, server, shown)
      told.push(on)
    } catch (error) {
      say(progressSteps.create('untold-there', { on, problem: errorMessage(error) }))
    }
  }
  if (told.length > 0) say(progressSteps.create('believed-there', { server, on: told }))
  return told.length === others.length ? EXIT.success : EXIT.indeterminate
}
