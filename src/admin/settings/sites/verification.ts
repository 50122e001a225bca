import { connectTls } from '../../../base/platform/net/tls-connect.ts'
import { stripPeriod } from '../../../base/text/format/plurals-and-periods.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { parseErrorResponse } from '../../../base/text/parse/error-response.ts'
import { PinnedPool } from '../../../http/client/pinned-pool.ts'
import { readResponseBody, sendRequest } from '../../../http/client/request.ts'
import {
  describeConnectionError,
  getServerIdentity,
  requireServerIdentity,
} from '../../../http/client/server-identity.ts'
import { QUERY_HTTPS_PORT } from '../../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { toRestPath } from '../../../protocol/query/routes.ts'
import type { SiteServer } from '../../../settings/sites/schema.ts'

const CONNECT_TIMEOUT_MS = 5000
const ANSWER_TIMEOUT_MS = 15_000
const MAX_RESPONSE_BYTES = 256_000
const MAX_REASON_CHARS = 300

export const createSiteError = (problem: string) => new ApiError(apiErrors.create('bad-site', { problem }))

/**
 * Reads the identity of each server, and sends nothing to any. A server that is pinned may be down.
 * @param prefixes the fingerprints that the operator gave; without them, the caller confirms new servers
 */
export async function pinServers(
  addresses: readonly string[],
  prefixes: readonly string[] | undefined,
  pinned: readonly SiteServer[],
): Promise<{ servers: SiteServer[]; reachable: SiteServer[] }> {
  const identities = await Promise.allSettled(addresses.map(fetchIdentity))
  const reachable: SiteServer[] = []
  const servers = addresses.map((address, i) => {
    const identity = identities[i]!
    const previous = pinned.find((server) => server.address === address)
    if (identity.status === 'rejected') {
      if (previous) return previous
      const reason = describeConnectionError(identity.reason)
      throw createSiteError(`${address} does not answer on port ${QUERY_HTTPS_PORT}: ${reason}`)
    }
    const fingerprint = identity.value
    const isAccepted = prefixes ? prefixes.some((prefix) => fingerprint.startsWith(prefix)) : !previous
    if (!isAccepted && fingerprint !== previous?.fingerprint)
      throw createSiteError(
        `${address} has the fingerprint ${fingerprint}, which is not the ${prefixes ? 'given' : 'pinned'} one, so the token was not sent. If netq config ts show server ${address} shows it at that site, give it after the word fingerprint`,
      )
    reachable.push({ address, fingerprint })
    return { address, fingerprint }
  })
  if (reachable.length === 0)
    throw createSiteError('None of its servers answers, so the token cannot be checked')
  return { servers, reachable }
}

async function fetchIdentity(host: string): Promise<string> {
  const socket = await connectTls({ host, port: QUERY_HTTPS_PORT }, { connectMs: CONNECT_TIMEOUT_MS })
  const identity = getServerIdentity(socket)
  socket.destroy()
  if (!identity) throw new Error('it presented no certificate')
  return identity
}

/**
 * Throws ApiError unless every new server accepts the token, which also shows that they are of one cluster.
 * Of the servers that are pinned already, one suffices: the store of another may be down or behind.
 */
export async function requireAcceptedToken(
  servers: readonly SiteServer[],
  token: string,
  pinned: readonly SiteServer[],
): Promise<void> {
  const pool = new PinnedPool({ connectMs: CONNECT_TIMEOUT_MS, maxKeepAliveSockets: 0 })
  const findProblem = async ({ address, fingerprint }: SiteServer) => {
    const destination = pool.getDestination(address, QUERY_HTTPS_PORT, requireServerIdentity(fingerprint))
    try {
      const incoming = await sendRequest(destination, {
        path: `${toRestPath('agents')}?count=true`,
        headers: { authorization: `Bearer ${token}` },
        timeouts: { totalMs: ANSWER_TIMEOUT_MS },
        createTimeoutError: () => new Error('it timed out'),
      })
      const text = await readResponseBody(incoming, MAX_RESPONSE_BYTES, address)
      if (incoming.statusCode === 200 && /"count": ?\d/.test(text)) return undefined
      const reason =
        parseErrorResponse(text).sentence.replaceAll(token, '') || `status ${incoming.statusCode}`
      return `${address} did not accept the token: ${stripPeriod(truncatePrintable(reason, MAX_REASON_CHARS))}`
    } catch (error) {
      return `The token could not be checked at ${address}: ${describeConnectionError(error)}`
    }
  }
  const problems = await Promise.all(servers.map(findProblem))
  pool.close()
  const isPinned = (i: number) => pinned.some(({ fingerprint }) => fingerprint === servers[i]!.fingerprint)
  const isConfirmed = problems.some((one, i) => one === undefined && isPinned(i))
  const problem = problems.find((one, i) => one !== undefined && !(isConfirmed && isPinned(i)))
  if (problem) throw createSiteError(problem)
}
