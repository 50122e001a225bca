import { readFileSync, statSync } from 'node:fs'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { attempt } from '../../attempt.ts'
import { CERTIFICATE_PATTERN, parseCertificates } from '../../text/net/certificates.ts'

/** The file that `update-ca-certificates` writes. */
const SYSTEM_BUNDLE = '/etc/ssl/certs/ca-certificates.crt'

let loadedVersion: string | undefined

/**
 * Makes every TLS client without its own `ca` trust the system's CAs in addition to Node's. Call it before
 * each connection: a CA that was installed or removed in the meantime takes effect without a restart.
 */
export function trustSystemCas(): void {
  const path = process.env.SSL_CERT_FILE || SYSTEM_BUNDLE
  const version = attempt(() => `${path} ${statSync(path).ctimeMs}`, '')
  if (version === loadedVersion) return
  // Node's own `system` list is read only once per process.
  const pems = attempt(() => readFileSync(path, 'latin1').match(CERTIFICATE_PATTERN) ?? [], [])
  const nodePems = new Set([...getCACertificates('bundled'), ...getCACertificates('extra')])
  const systemPems = pems.filter((pem) => nodePems.has(pem) || parseCertificates(pem))
  setDefaultCACertificates([...nodePems, ...systemPems])
  loadedVersion = version
}
