import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { attempt } from '../../../base/attempt.ts'
import { readRedisAccount } from '../../../base/platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../../base/platform/files.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import { REDIS_PORT, toTlsPort } from '../../../store/client/constants.ts'
import { getSignerFingerprint } from '../../../store/ingest/dial.ts'
import type { PeerTlsOptions } from '../../redis/switchover.ts'
import { collectMemberReports, collectReports, listMasters } from '../decide/cluster-facts.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { RedisFiles } from '../environment.ts'
import type { ActionDeps } from './deps.ts'

/** Switches a running Redis to TLS-only, or back to also accepting clear text. */
export async function setRedisTlsOnly(redis: Redis, paths: InstallPaths, tlsOnly: boolean): Promise<void> {
  const set = (...settings: (string | number)[]) => redis.call('CONFIG', 'SET', ...settings)
  if (tlsOnly) {
    await set('tls-ca-cert-file', paths.peerCaBundle, 'tls-replication', 'yes')
    await set('port', 0, 'tls-port', REDIS_PORT)
  } else await set('tls-port', toTlsPort(REDIS_PORT), 'port', REDIS_PORT, 'tls-replication', 'no')
  await completeTlsSwitch(redis, tlsOnly)
}

/** The configuration file changes last: until then, TlsSwitchCompleter repeats these steps. */
async function completeTlsSwitch(redis: Redis, tlsOnly: boolean): Promise<void> {
  // Existing clear-text connections would otherwise stay open.
  if (tlsOnly) await redis.call('CLIENT', 'KILL', 'USER', 'default')
  await redis.call('CLIENT', 'KILL', 'TYPE', 'master')
  // Local programs read the mode from the configuration file.
  await redis.call('CONFIG', 'REWRITE')
}

/** Every attempt disconnects the agents, so a file that cannot be written is not tried in every round. */
const COMPLETION_RETRY_MS = 30_000

/**
 * Completes a switch that was interrupted after the ports had changed. Redis then reports the new mode, but
 * Sentinel would be started in the old one, which the configuration file still has.
 */
export class TlsSwitchCompleter {
  private readonly deps: ActionDeps
  private retryAt = Number.NEGATIVE_INFINITY

  constructor(deps: ActionDeps) {
    this.deps = deps
  }

  /** Never rejects, because a full disk must not hold up a failover. */
  async run({ mine: { redis } }: ControlDecisionInput): Promise<void> {
    const { files, local, clock, log } = this.deps
    const tlsOnly = redis?.onlyTls === true
    if (!redis?.tls || tlsOnly === files.isRedisTlsOnly() || clock.monotonicNow() < this.retryAt) return
    try {
      await completeTlsSwitch(await local.redis(), tlsOnly)
      log.info("completed an interrupted change of Redis's TLS mode")
    } catch (error) {
      this.retryAt = clock.monotonicNow() + COMPLETION_RETRY_MS
      log.warning(`cannot complete the change of Redis's TLS mode: ${errorMessage(error)}`)
    }
  }
}

/** Returns the TLS mode for a starting Redis: the master's setting if known, or else the previous mode. */
export function shouldStartTlsOnly(view: ControlDecisionInput, files: RedisFiles): boolean {
  if (!view.mine.desired?.formed) return files.isRedisTlsOnly()
  const members = collectMemberReports(view)
  const [master] = listMasters(members)
  const redis = master === undefined ? undefined : members.get(master)?.redis
  return redis ? redis.clearText === 'refused' : files.isRedisTlsOnly()
}

/**
 * Returns the connection options for a peer's Redis or Sentinel: in TLS-only mode, a check that its
 * certificate was issued by the identity pinned for `ip`.
 * @param isTlsPort true for the port that uses TLS in either mode
 */
export function getPeerTlsOptions(
  { files, state }: Pick<ActionDeps, 'files' | 'state'>,
  ip: string,
  isTlsPort = false,
): PeerTlsOptions {
  const verifyCertificate = (socket: TLSSocket) => {
    if (getSignerFingerprint(socket) !== state.pin(ip))
      throw new Error('the certificate does not match the pinned fingerprint')
  }
  return isTlsPort || files.isRedisTlsOnly() ? { verifyCertificate } : {}
}

type CaBundleDeps = Pick<ActionDeps, 'paths' | 'state' | 'log'>

/** Bounds the cache, because a rogue peer could present a new certificate every time. */
const MAX_CACHED_FINGERPRINTS = 16

/**
 * Maintains the CA file with which Redis and Sentinel verify their peers over TLS. It holds the pinned
 * certificates of members and proposed servers, and retains those of unreachable members.
 */
export class PeerCaBundle {
  private readonly deps: CaBundleDeps
  private written: string | undefined
  private readonly fingerprints = new Map<string, string | undefined>()

  constructor(deps: CaBundleDeps) {
    this.deps = deps
  }

  /** Rewrites the file if necessary. @returns whether it changed */
  update(view: ControlDecisionInput): boolean {
    const { paths, state, log } = this.deps
    const { peerCaBundle } = paths
    const previous = this.written ?? readIfRegularFile(peerCaBundle) ?? ''
    const localPem = view.mine.certificate
    if (localPem === undefined) return false
    const reported = [...collectReports(view).values()].flatMap(({ ip, certificate }) =>
      ip !== view.self && certificate !== undefined && this.getFingerprint(certificate) === state.pin(ip)
        ? [certificate]
        : [],
    )
    const pins = (view.mine.desired?.order ?? []).map((ip) => state.pin(ip))
    const retained = splitPems(previous).filter((pem) => pins.includes(this.getFingerprint(pem)))
    const pems = new Set([localPem, ...reported, ...retained].map((pem) => `${pem.trim()}\n`))
    const text = [...pems].sort().join('')
    if (text !== previous) {
      quarantineIfDirectory(peerCaBundle, log.warning)
      replaceFile(peerCaBundle, text, 0o644, readRedisAccount(paths))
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
  return attempt(() => new X509Certificate(pem).fingerprint256, undefined)
}

const splitPems = (text: string) =>
  text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
