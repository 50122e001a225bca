/**
 * Finds the peers from which an upgrade of this server would split it. The files, the port and the report are
 * read as earlier releases have them, and without zod, which would be most of the maintainer scripts.
 */
import { X509Certificate } from 'node:crypto'
import { connect } from 'node:net'
import { attempt } from '../../base/attempt.ts'
import { readFileIfExists } from '../../base/platform/files.ts'
import { isAddressMissing } from '../../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { PinnedPool } from '../../http/client/pinned-pool.ts'
import { readResponseBody, sendRequest } from '../../http/client/request.ts'
import { MIN_PROTOCOL_VERSION } from '../../protocol/core/version.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../store/client/constants.ts'
import { earlierReportRoute } from './routes.ts'

const MAX_REPORT_BYTES = 2 ** 20
/** A peer that is silent for this long counts as stopped. */
const PROBE_TIMEOUT_MS = 5000

interface ClusterFile {
  readonly desired?: { readonly order: readonly string[]; readonly formed: boolean }
  readonly pins?: Readonly<Record<string, string>>
}

interface PeerReport {
  /** Absent in release 0.1.0. */
  readonly protocol?: number
  readonly version: string
  readonly redis?: { readonly clearText?: string; readonly storeAccess?: string }
}

export interface PeerStatus {
  readonly address: string
  /** Undefined if its cts-auth does not respond. */
  readonly report: PeerReport | undefined
  /** True if its Redis or Sentinel responds in clear text. */
  readonly servesClearText: boolean
}

/** Probes the other members. A single server has none. */
export async function probePeers(paths: InstallPaths): Promise<PeerStatus[]> {
  const { desired, pins = {} }: ClusterFile =
    parseJsonObject(readFileIfExists(paths.clusterState)) ??
    parseJsonObject(readFileIfExists(paths.clusterStateCopy)) ??
    {}
  if (!desired?.formed) return []
  const identity = {
    key: readFileIfExists(paths.identityKey) ?? '',
    certificate: readFileIfExists(paths.identityCertificate) ?? '',
  }
  const fingerprint = attempt(() => new X509Certificate(identity.certificate).fingerprint256, undefined)
  const self = desired.order.find((address) => (pins[address] ?? fingerprint) === fingerprint)
  // A firewall may admit only the members' addresses. Behind NAT, this machine does not have its own.
  const source =
    self === undefined || (await isAddressMissing({ address: self })) ? {} : { localAddress: self }
  const pool = new PinnedPool({ identity, ...source, connectMs: PROBE_TIMEOUT_MS, maxKeepAliveSockets: 0 })
  const probe = async (host: string): Promise<PeerStatus> => {
    const [report, ...replies] = await Promise.all([
      fetchReport(pool, host, pins[host], self).catch(() => undefined),
      ...[REDIS_PORT, SENTINEL_PORT].map((port) => respondsInClearText({ host, port, ...source })),
    ])
    return { address: host, report, servesClearText: replies.includes(true) }
  }
  return Promise.all(desired.order.filter((address) => address !== self).map(probe))
}

/** Returns the running peers that an upgraded server could not replicate with. */
export function findBlockingPeers(peers: readonly PeerStatus[]): PeerStatus[] {
  // Once one server is upgraded, each further upgrade only reunites the cluster.
  if (peers.some(({ report }) => (report?.protocol ?? 0) > MIN_PROTOCOL_VERSION)) return []
  // The settings are the cluster's, so one report also speaks for a peer whose Redis is down.
  const isHardened = peers.some(
    ({ report }) => report?.redis?.clearText === 'refused' && report.redis.storeAccess === 'enrolled',
  )
  return peers.filter(
    ({ report, servesClearText }) =>
      servesClearText || (report !== undefined && (report.protocol !== MIN_PROTOCOL_VERSION || !isHardened)),
  )
}

async function fetchReport(
  pool: PinnedPool,
  host: string,
  pin: string | undefined,
  self: string | undefined,
): Promise<PeerReport | undefined> {
  const { port, path, senderHeader } = earlierReportRoute
  const destination = pool.getDestination(host, port, (fingerprint) => {
    if (fingerprint !== pin) throw new Error(`${host} has another certificate than the pinned one`)
  })
  const headers = self === undefined ? {} : { [senderHeader]: self }
  const response = await sendRequest(destination, { path, headers, timeouts: { totalMs: PROBE_TIMEOUT_MS } })
  const body = await readResponseBody(response, MAX_REPORT_BYTES, host)
  return response.statusCode === 200 ? (JSON.parse(body) as PeerReport) : undefined
}

/** Any reply counts, such as LOADING or NOAUTH. A TLS port closes the connection, or sends an alert. */
function respondsInClearText(target: { host: string; port: number }): Promise<boolean> {
  const socket = connect({ ...target, signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
  socket.write('PING\r\n')
  return new Promise<boolean>((resolve) => {
    socket.once('data', (reply) => resolve(/^[+-]/.test(reply.toString())))
    socket.on('error', () => resolve(false)).once('close', () => resolve(false))
  }).finally(() => socket.destroy())
}
