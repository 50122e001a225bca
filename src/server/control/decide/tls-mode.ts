import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import type { RedisReport } from '../../../model/cluster/report.ts'
import { readServiceAccount } from '../../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../../platform/files.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { REDIS_PORT, toTlsPort } from '../../../store/client/constants.ts'
import { getSignerFingerprint } from '../../../store/ingest/dial.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import {
  collectMemberReports,
  collectReports,
  listMasters,
  type ReportsByAddress,
  toDecision,
} from './cluster-facts.ts'
import type { ControlDecision, ControlView } from './types.ts'

/**
 * Decides the next step in switching between clear text and TLS-only. Addresses and ports stay the same, and
 * Redis is reconfigured while it runs. The master switches first, because a replica that did could not
 * connect; replication then reconnects and resumes. Once every reachable Redis has switched, all Sentinels
 * restart together, because Sentinels in different modes cannot communicate.
 * @param master the master's own Redis report
 */
export function decideTlsMode(
  { mine }: ControlView,
  master: RedisReport | undefined,
  members: ReportsByAddress,
): ControlDecision | undefined {
  const { redis, sentinel } = mine
  if (!redis?.tls || master?.role !== 'master') return undefined
  const refused = master.clearText === 'refused'
  const matchesMode = (service: { readonly onlyTls?: boolean } | undefined) =>
    (service?.onlyTls === true) === refused
  if (!matchesMode(redis)) {
    if (redis.role !== 'master' && !matchesMode(master)) return undefined
    const code = refused ? 'refusing-clear-text' : 'allowing-clear-text'
    return toDecision({ do: 'refuse-clear-text', enabled: refused }, code)
  }
  const allMatch = [...members.values()].every((report) => !report.redis || matchesMode(report.redis))
  if (!sentinel || matchesMode(sentinel) || !allMatch) return undefined
  return toDecision({ do: 'stop-sentinel' }, 'sentinel-other-way')
}

/** Switches a running Redis to TLS-only, or back to also accepting clear text. */
export async function setRedisTlsOnly(redis: Redis, paths: Paths, tlsOnly: boolean): Promise<void> {
  const set = (...settings: (string | number)[]) => redis.call('CONFIG', 'SET', ...settings)
  if (tlsOnly) {
    await set('tls-ca-cert-file', paths.peerCaBundle, 'tls-replication', 'yes')
    await set('port', 0, 'tls-port', REDIS_PORT)
    // Existing clear-text connections would otherwise stay open.
    await redis.call('CLIENT', 'KILL', 'USER', 'default')
  } else await set('tls-port', toTlsPort(REDIS_PORT), 'port', REDIS_PORT, 'tls-replication', 'no')
  await redis.call('CLIENT', 'KILL', 'TYPE', 'master')
  // Local programs read the mode from the configuration file.
  await redis.call('CONFIG', 'REWRITE')
}

/** Returns the TLS mode for a starting Redis: the master's setting if known, or else the previous mode. */
export function shouldStartTlsOnly(view: ControlView, paths: Paths): boolean {
  if (!view.mine.desired?.formed) return isRedisTlsOnly(paths)
  const members = collectMemberReports(view)
  const [master] = listMasters(members)
  const redis = master === undefined ? undefined : members.get(master)?.redis
  return redis ? redis.clearText === 'refused' : isRedisTlsOnly(paths)
}

/** Returns a check that a peer's Redis certificate was issued by the identity pinned for `ip`. */
export function createPinVerifier(state: ClusterState, ip: string): (socket: TLSSocket) => void {
  return (socket) => {
    if (getSignerFingerprint(socket) !== state.pin(ip))
      throw new Error('the certificate does not match the pinned fingerprint')
  }
}

/** Bounds the cache, because a rogue peer could present a new certificate every time. */
const MAX_CACHED_FINGERPRINTS = 16

/**
 * Maintains the CA file with which Redis and Sentinel verify their peers over TLS. It holds the pinned
 * certificates of members and proposed servers, and retains those of unreachable members.
 */
export class PeerCaBundle {
  private readonly paths: Paths
  private readonly state: ClusterState
  private written: string | undefined
  private readonly fingerprints = new Map<string, string | undefined>()
  private readonly warn: (message: string) => void

  /** @param warn called if the file's path had to be repaired */
  constructor(paths: Paths, state: ClusterState, warn: (message: string) => void) {
    this.paths = paths
    this.state = state
    this.warn = warn
  }

  /** Rewrites the file if necessary. @returns whether it changed */
  update(view: ControlView): boolean {
    const { peerCaBundle } = this.paths
    const previous = this.written ?? readIfRegularFile(peerCaBundle) ?? ''
    const localPem = view.mine.certificate
    if (localPem === undefined) return false
    const reported = [...collectReports(view).values()].flatMap(({ ip, certificate }) =>
      ip !== view.self && certificate !== undefined && this.getFingerprint(certificate) === this.state.pin(ip)
        ? [certificate]
        : [],
    )
    const pins = [...(view.mine.desired?.order ?? [])].map((ip) => this.state.pin(ip))
    const retained = splitPems(previous).filter((pem) => pins.includes(this.getFingerprint(pem)))
    const allMatch = new Set([localPem, ...reported, ...retained].map((pem) => `${pem.trim()}\n`))
    const text = [...allMatch].sort().join('')
    if (text !== previous) {
      quarantineIfDirectory(peerCaBundle, this.warn)
      replaceFile(peerCaBundle, text, 0o644, readServiceAccount(this.paths))
    }
    this.written = text
    return text !== previous
  }

  /** Cached, because parsing the same certificates in every round took 2% of cts-auth's CPU time. */
  private getFingerprint(pem: string): string | undefined {
    if (this.fingerprints.size > MAX_CACHED_FINGERPRINTS) this.fingerprints.clear()
    if (!this.fingerprints.has(pem)) this.fingerprints.set(pem, parseFingerprint(pem))
    return this.fingerprints.get(pem)
  }
}

function parseFingerprint(pem: string): string | undefined {
  try {
    return new X509Certificate(pem).fingerprint256
  } catch {
    return undefined
  }
}

const splitPems = (text: string) =>
  text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
