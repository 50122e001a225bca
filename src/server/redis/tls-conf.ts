import type { Paths } from '../../platform/paths.ts'
import { toTlsPort } from '../../store/client/constants.ts'

/**
 * How Redis and Sentinel listen on the network. They show the certificate that this server's identity vouches
 * for (server/pki/redis-certificate.ts), and ask for none, as agents have none.
 * @param port the page's
 * @param onlyTls nothing else is listened for, on the page's port; what they connect to themselves is over
 * TLS then, too, and has to show a certificate that a member vouches for
 */
export function formatPortSettings(port: number, onlyTls: boolean, paths: Paths): string[] {
  const { storeKey, storeCertificate, peerCaBundle } = paths
  return [
    `port ${onlyTls ? 0 : port}`,
    `tls-port ${onlyTls ? port : toTlsPort(port)}`,
    `tls-cert-file ${storeCertificate}`,
    `tls-key-file ${storeKey}`,
    'tls-auth-clients no',
    ...(onlyTls ? [`tls-ca-cert-file ${peerCaBundle}`, 'tls-replication yes'] : []),
  ]
}
