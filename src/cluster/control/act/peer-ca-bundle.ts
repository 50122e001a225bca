import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { attempt } from '../../../base/attempt.ts'
import { readRedisAccount } from '../../../base/platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../../base/platform/files.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { ActionDeps } from './deps.ts'

type CaBundleDeps = Pick<ActionDeps, 'paths' | 'state' | 'local' | 'log'> & {
  readonly peers: Pick<PeerClient, 'certificates'> | undefined
}

/** Bounds the cache, because a rogue peer could present a new certificate every time. */
const MAX_CACHED_FINGERPRINTS = 16

/**
 * Maintains the CA file with which Redis and Sentinel verify their peers over TLS. It holds the pinned
 * certificates of members and proposed servers, and retains those of unreachable members.
 */
export class PeerCaBundle {
  private readonly deps: CaBundleDeps
  private written: string | undefined
  /** False at first, because the previous process may have ended between writing the file and loading it. */
  private isLoaded = false
  private readonly fingerprints = new Map<string, string | undefined>()

  constructor(deps: CaBundleDeps) {
    this.deps = deps
  }

  /** Brings the file, and the local Redis' copy of it, up to date. @returns whether the content changed */
  async update(view: ControlDecisionInput): Promise<boolean> {
    const hasChanged = this.write(view)
    if (hasChanged) this.isLoaded = false
    if (!this.isLoaded && view.mine.redis) await this.load()
    return hasChanged
  }

  /** Redis reads the file whenever the setting is set. A failure must not hold up a failover. */
  private async load(): Promise<void> {
    const { local, paths } = this.deps
    try {
      await (await local.redis()).config('SET', 'tls-ca-cert-file', paths.peerCaBundle)
      this.isLoaded = true
    } catch {
      // The next round tries again.
    }
  }

  private write(view: ControlDecisionInput): boolean {
    const { paths, state, peers, log } = this.deps
    const { peerCaBundle } = paths
    const previous = this.written ?? readIfRegularFile(peerCaBundle) ?? ''
    const localPem = view.mine.certificate
    if (localPem === undefined) return false
    const presented = [...view.peers.keys()].flatMap((ip) => {
      const certificate = peers?.certificates.get(ip)
      return certificate && certificate.fingerprint256 === state.pin(ip) ? [certificate.toString()] : []
    })
    const pins = (view.mine.desired?.order ?? []).map((ip) => state.pin(ip))
    const retained = splitPems(previous).filter((pem) => pins.includes(this.getFingerprint(pem)))
    const pems = new Set([localPem, ...presented, ...retained].map((pem) => `${pem.trim()}\n`))
    const text = [...pems].sort().join('')
    if (text !== previous || !existsSync(peerCaBundle)) {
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
