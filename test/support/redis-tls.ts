import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../src/cluster/pki/service-certificates.ts'

let keyPair: { key: Buffer; cert: Buffer } | undefined

/** Returns a key and a certificate chain like those of a server's Redis. */
export function getRedisKeyPair() {
  if (keyPair) return keyPair
  const root = mkdtempSync(join(tmpdir(), 'redis-tls-'))
  const paths = resolvePaths(root)
  ensureRedisCertificate(paths, loadOrCreateTlsIdentity(paths))
  keyPair = { key: readFileSync(paths.storeKey), cert: readFileSync(paths.storeCertificate) }
  rmSync(root, { recursive: true })
  return keyPair
}

/** Returns the settings with which a stock Redis or Sentinel speaks TLS, and writes their files. */
export function listTlsSettings(directory: string, port: number): string[] {
  const { key, cert } = getRedisKeyPair()
  const file = join(directory, 'tls.pem')
  writeFileSync(file, Buffer.concat([cert, key]))
  const files = ['cert', 'key', 'ca-cert'].map((name) => `tls-${name}-file ${file}`)
  return ['port 0', `tls-port ${port}`, ...files, 'tls-auth-clients no', 'tls-replication yes']
}
