import { startLoop } from '../../platform/daemon/daemon.ts'
import { HttpsCertificateManager } from '../../server/pki/https-certificate-manager.ts'
import type { ControlLoop } from './control-loop.ts'
import { type ClusterDaemonDeps, listCertificateNames } from './local-server.ts'

/** Starts watching and renewing this server's HTTPS certificate. */
export function startHttpsCertificates(
  deps: ClusterDaemonDeps,
  { identity, addresses, addReportFields }: ControlLoop,
): HttpsCertificateManager {
  const certificates = new HttpsCertificateManager(deps.paths, identity, deps.log, () =>
    listCertificateNames(addresses.address),
  )
  startLoop(deps, 'HTTPS certificates', async () => certificates.poll(Date.now()))
  addReportFields(() => certificates.reportFields)
  return certificates
}
