import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../base/platform/log.ts'
import { parseFingerprintPrefix } from '../../base/text/net/fingerprint.ts'
import { normalizeServerAddress } from '../../base/text/net/ip.ts'
import { PeerUnreachableError } from '../../cluster/peers/certificate-pinning.ts'
import type { PeerClient } from '../../cluster/peers/client.ts'
import type { trustServerRoute } from '../../protocol/cluster/routes.ts'
import type { RouteInput } from '../../protocol/core/route.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import type { AdminCommandDeps } from '../core/deps.ts'

const MAX_CONNECTION_ATTEMPTS = 25
const RECONNECT_DELAY_MS = 200

interface TrustTarget {
  readonly server: string
  /** The fingerprint or its first pairs, in uppercase. */
  readonly fingerprintPrefix: string
  readonly peers: PeerClient
}

/** Validates a `trust server` request. Throws ApiError if it is invalid. */
export function parseTrustRequest(
  { self, controller, state, peers }: AdminCommandDeps,
  { server: entered, fingerprint }: RouteInput<typeof trustServerRoute>,
): TrustTarget {
  const server = normalizeServerAddress(String(entered))
  const knownServers = [...(state.desired?.order ?? []), ...controller.candidates()]
  if (!peers || server === self || !knownServers.includes(server))
    throw new ApiError(apiErrors.create('not-to-be-trusted', { server }))
  const fingerprintPrefix = parseFingerprintPrefix(String(fingerprint))
  if (fingerprintPrefix === undefined)
    throw new ApiError(apiErrors.create('bad-fingerprint', { fingerprint: String(fingerprint) }))
  return { server, fingerprintPrefix, peers }
}

/**
 * Runs `netq config ts trust server`: pins the certificate that a server presents if it matches the
 * operator's fingerprint, and distributes the pin to the other members.
 */
export async function trustServer(
  { self, controller, state }: AdminCommandDeps,
  { server, fingerprintPrefix, peers }: TrustTarget,
  emit: EmitProgress,
): Promise<number> {
  let presented: string
  try {
    presented = await fetchFingerprint(peers, server)
  } catch (error) {
    const problem = unreachableReasons.create('failed', { problem: errorMessage(error) })
    const why = error instanceof PeerUnreachableError ? error.reason : problem
    emit(progressSteps.create('certificate-unseen', { server, why }))
    return EXIT_STATUS.negative
  }
  if (!presented.startsWith(fingerprintPrefix)) {
    emit(progressSteps.create('certificate-differs', { server, shown: presented, typed: fingerprintPrefix }))
    return EXIT_STATUS.negative
  }
  const member = state.pin(server) === presented ? undefined : state.findMemberByCertificate(presented)
  if (member !== undefined) {
    const why = unreachableReasons.create('member-identity', { server, member })
    emit(progressSteps.create('not-believed', { server, why }))
    return EXIT_STATUS.negative
  }
  const isKnown = state.pin(server) === presented
  state.trust(server, presented)
  controller.wakeUp()
  emit(progressSteps.create(isKnown ? 'certificate-known' : 'certificate-believed', { server }))
  // Do this even if the pin was already known here: a member may have been down last time.
  const members = state.desired?.formed ? state.desired.order : []
  const others = members.filter((ip) => ip !== self && ip !== server)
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
  return updated.length === others.length ? EXIT_STATUS.success : EXIT_STATUS.indeterminate
}

/**
 * A reinstalled server limits the members' connections like those of any unknown client, and their polls can
 * use up that limit. So a connection that it closes is tried again.
 */
async function fetchFingerprint(peers: PeerClient, server: string): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await peers.fingerprint(server)
    } catch (error) {
      const isClosed = error instanceof PeerUnreachableError && error.reason.code === 'hung-up'
      if (!isClosed || attempt === MAX_CONNECTION_ATTEMPTS) throw error
    }
    await delay(RECONNECT_DELAY_MS)
  }
}
