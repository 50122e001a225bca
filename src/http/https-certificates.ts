import { X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContext, type TLSSocket, type TlsOptions } from 'node:tls'
import { readIfRegularFile } from '../base/platform/files.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'

const HTTP_PROTOCOL = 'http/1.1'

/**
 * Selects the certificate for each connection to an HTTPS port, among three that cts-auth writes:
 * - the nodes' certificate, which the server's identity signed and which does not change
 * - the generated certificate, which the identity signed for the server's current names and addresses
 * - the operator's certificate, if one is installed
 *
 * Nodes of every release connect by IP address and send neither SNI nor ALPN, which tells them from browsers
 * and most REST clients.
 */
export class HttpsCertificates {
  private readonly forNodes: CertificateFile
  private readonly generated: CertificateFile
  private readonly installed: CertificateFile
  private readonly servesNodes: boolean

  constructor(paths: InstallPaths, servesNodes: boolean, log: Logger) {
    this.forNodes = new CertificateFile(paths.httpsCertificate, log)
    this.generated = new CertificateFile(paths.generatedCertificate, log)
    this.installed = new CertificateFile(paths.installedCertificate, log)
    this.servesNodes = servesNodes
  }

  /** Rereads the files. Returns the port's default key and chain, or undefined if there is none yet. */
  reload(): string | undefined {
    const { forNodes, generated, installed } = this
    for (const file of [forNodes, generated, installed]) file.reload()
    if (this.servesNodes) return forNodes.loaded?.pem
    return (installed.loaded ?? generated.loaded ?? forNodes.loaded)?.pem
  }

  /** Returns the TLS options that replace the default certificate for clients other than nodes. */
  buildSelectionOptions(): Pick<TlsOptions, 'SNICallback' | 'ALPNCallback'> {
    if (!this.servesNodes) return {}
    const { generated, installed } = this
    return {
      SNICallback(name, done) {
        // checkHost throws for a name with a NUL.
        const isInstalledName = !name.includes('\0') && installed.loaded?.certificate.checkHost(name)
        done(null, (isInstalledName ? installed : generated).loaded?.context)
      },
      // TLS 1.2 has chosen the key type by now, so this can switch to another generated certificate, but not
      // to the operator's.
      ALPNCallback(this: TLSSocket, { servername, protocols }) {
        if (!servername && generated.loaded) this.setKeyCert(generated.loaded.context)
        return protocols.includes(HTTP_PROTOCOL) ? HTTP_PROTOCOL : undefined
      },
    }
  }
}

/** A file with a key and its chain. While it is corrupt, its previous content stays in use. */
class CertificateFile {
  loaded: { pem: string; context: SecureContext; certificate: X509Certificate } | undefined
  private readonly path: string
  private readonly log: Logger
  private problem: string | undefined

  constructor(path: string, log: Logger) {
    this.path = path
    this.log = log
  }

  reload(): void {
    try {
      // Compare content, not mtime: mtime has a granularity of several ms, and `cp -p` preserves it.
      const pem = readIfRegularFile(this.path)
      if (pem === undefined) this.loaded = undefined
      else if (pem !== this.loaded?.pem) {
        const context = createSecureContext({ key: pem, cert: pem })
        this.loaded = { pem, context, certificate: new X509Certificate(pem) }
      }
      this.problem = undefined
    } catch (error) {
      const problem = errorMessage(error)
      if (problem !== this.problem) this.log.warning(`cannot load ${this.path}: ${problem}`)
      this.problem = problem
    }
  }
}
