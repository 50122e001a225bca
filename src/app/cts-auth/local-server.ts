import { mkdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import type { DaemonDeps } from '../../base/platform/daemon/daemon.ts'
import { lockDirectory } from '../../base/platform/lock.ts'
import type { Logger } from '../../base/platform/log.ts'
import {
  getBoundAddress,
  isAddressMissing,
  type ServerAddresses,
} from '../../base/platform/net/server-addresses.ts'
import { requireSupportedFileFormats } from '../../base/platform/versioned-files.ts'
import { ClusterState } from '../../cluster/peers/cluster-state.ts'
import { isRunningElsewhere } from '../../cluster/peers/duplicate-member.ts'
import { listLocalAddresses, waitForLocalAddress } from '../../cluster/peers/local-address.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../cluster/pki/identity.ts'
import { listServerNames } from '../../cluster/pki/server-names.ts'
import { ensureHttpsCertificate } from '../../cluster/pki/service-certificates.ts'

export interface ClusterDaemonDeps extends Omit<DaemonDeps, 'address'> {
  /** Address to use. If undefined, the local address that appears in the server list is used. */
  readonly configuredAddress: string | undefined
  /** Shuts down cleanly, so that the next process starts with the new configuration. */
  readonly restart: () => void
}

/** This server's identity, address and cluster configuration. */
export interface LocalServer {
  readonly identity: ServerTlsIdentity
  readonly state: ClusterState
  readonly addresses: ServerAddresses
  /** The address by which this server appears in reports: the loopback address until it has its own. */
  readonly self: string
}

/** Lists the names that this server's HTTPS certificate must cover. */
export const listCertificateNames = (announced: string | undefined): readonly string[] =>
  listServerNames(hostname(), [...(announced === undefined ? [] : [announced]), ...listLocalAddresses()])

/** Loads or creates this server's files, and waits until its address in the server list is up. */
export async function loadLocalServer({
  paths,
  configuredAddress,
  bindAddress,
  log,
  shutdownHooks,
}: ClusterDaemonDeps): Promise<LocalServer> {
  requireSupportedFileFormats(paths, 'cts-auth')
  // Before any write, because a second cts-auth would rewrite the keys and the state of the one that is
  // running.
  const runDir = dirname(paths.ctsAuthSocket)
  mkdirSync(runDir, { recursive: true })
  const wording = { label: 'the runtime directory', advice: 'only one cts-auth can run on a server' }
  shutdownHooks.add('instance lock', lockDirectory(runDir, log, wording))
  const identity = loadOrCreateTlsIdentity(paths, log.warning)
  ensureHttpsCertificate(paths, identity, log.warning, listCertificateNames(configuredAddress))
  const state = new ClusterState(paths)
  state.load(log.warning)
  const addresses = await resolveAddresses({ address: configuredAddress, bindAddress }, state, log)
  if (state.desired?.formed) state.isDuplicate = await isRunningElsewhere(addresses, identity.fingerprint)
  return { identity, state, addresses, self: addresses.address ?? '127.0.0.1' }
}

/** A clone has its original's NETQ_ADDRESS and NETQ_BIND_ADDRESS, so they count only if they can be bound. */
async function resolveAddresses(
  configured: ServerAddresses,
  state: ClusterState,
  log: Logger,
): Promise<ServerAddresses> {
  const isCopied = async () => state.desired?.formed === true && (await isAddressMissing(configured))
  if (configured.address !== undefined && !(await isCopied())) return configured
  const address = await waitForLocalAddress(state, log)
  // The bound address may have come up during the wait.
  if (!(await isCopied())) return { ...configured, address: configured.address ?? address }
  log.warning(
    `this machine does not have the address ${getBoundAddress(configured)}: check NETQ_ADDRESS and NETQ_BIND_ADDRESS`,
  )
  return address !== undefined && state.findMisplacement(address) ? { address } : { ...configured, address }
}
