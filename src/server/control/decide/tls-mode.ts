import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import type { RedisReport } from '../../../model/cluster/report.ts'
import { controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { readServiceAccount } from '../../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../../platform/files.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { REDIS_PORT, toTlsPort } from '../../../store/client/constants.ts'
import { getSignerFingerprint } from '../../../store/ingest/dial.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import { collectMemberReports, collectReports, listMasters, type ReportsByAddress } from './cluster-facts.ts'
import type { ControlDecision, ControlView } from './types.ts'

/**
 * Between clear text and TLS only. Addresses and ports stay the same, so that nothing which names a server
 * has to change; what listens there does, while it runs. The master goes first: a replica that did would find
 * nobody who speaks as it does. Its link is made again at once, and goes on where it was. The Sentinels,
 * which keep their connections meanwhile, are restarted once all that answer have changed: all at the same
 * time, as two that speak differently do not hear each other.
 * @param master the Redis of the master, as it says itself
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
    const reason = controllerReasons.create(refused ? 'refusing-clear-text' : 'allowing-clear-text')
    return { action: { do: 'refuse-clear-text', enabled: refused }, reason }
  }
  const allMatch = [...members.values()].every((report) => !report.redis || matchesMode(report.redis))
  if (!sentinel || matchesMode(sentinel) || !allMatch) return undefined
  return { action: { do: 'stop-sentinel' }, reason: controllerReasons.create('sentinel-other-way') }
}

/** Has a running Redis speak over TLS only, or in clear text too. Rejects with what it refuses. */
export async function setRedisTlsOnly(redis: Redis, paths: Paths, tlsOnly: boolean): Promise<void> {
  const set = (...settings: (string | number)[]) => redis.call('CONFIG', 'SET', ...settings)
  if (tlsOnly) {
    await set('tls-ca-cert-file', paths.peerCaBundle, 'tls-replication', 'yes')
    await set('port', 0, 'tls-port', REDIS_PORT)
    // What is connected in clear text would stay so.
    await redis.call('CLIENT', 'KILL', 'USER', 'default')
  } else await set('tls-port', toTlsPort(REDIS_PORT), 'port', REDIS_PORT, 'tls-replication', 'no')
  await redis.call('CLIENT', 'KILL', 'TYPE', 'master')
  // The programs here read there how it is to be spoken with.
  await redis.call('CONFIG', 'REWRITE')
}

/** Whether a Redis that is started now is to speak over TLS only; as before, where no master says. */
export function shouldStartTlsOnly(view: ControlView, paths: Paths): boolean {
  if (!view.mine.desired?.formed) return isRedisTlsOnly(paths)
  const members = collectMemberReports(view)
  const [master] = listMasters(members)
  const redis = master === undefined ? undefined : members.get(master)?.redis
  return redis ? redis.clearText === 'refused' : isRedisTlsOnly(paths)
}

/** Judges whom this server's cts-auth speaks with over TLS: by the certificate that is pinned on 9001. */
export function createPinVerifier(state: ClusterState, ip: string): (socket: TLSSocket) => void {
  return (socket) => {
    if (getSignerFingerprint(socket) !== state.pin(ip))
      throw new Error('the certificate does not match the pinned fingerprint')
  }
}

/** Of how many certificates the fingerprints are kept: a rogue server may show another each time. */
const MAX_CACHED_FINGERPRINTS = 16

/**
 * The certificates of the members, which their Redis and Sentinels believe where they speak TLS with each
 * other: of those that the list or a change names, as pinned. What was known of one that is silent stays.
 */
export class PeerCaBundle {
  private readonly paths: Paths
  private readonly state: ClusterState
  private written: string | undefined
  private readonly fingerprints = new Map<string, string | undefined>()
  private readonly warn: (message: string) => void

  /** @param warn is told what was damaged and is rewritten */
  constructor(paths: Paths, state: ClusterState, warn: (message: string) => void) {
    this.paths = paths
    this.state = state
    this.warn = warn
  }

  /** Writes them down. @returns whether they are others than before */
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

  /** The same few come in each round: to read them each time was 2 % of all that cts-auth does. */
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
