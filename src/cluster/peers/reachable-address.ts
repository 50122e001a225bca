import { isIP, isIPv4 } from 'node:net'
import { isInContainer } from '../../base/platform/daemon/container.ts'
import { readIfRegularFile, replaceFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ClusterHealth } from '../../protocol/cluster/health.ts'
import { listLocalAddresses } from './local-address.ts'

/** The name of a standalone server in its own reports, until it is given an address. Not an endpoint. */
const UNNAMED_SERVER_PATTERN = /\b127\.0\.0\.1\b(?!:\d)/g

/**
 * Returns the address at which others reach a server that has none in a server list: the one that setup was
 * given, or else the first of the machine. The addresses inside a container are not those it is published at.
 */
export function findReachableAddress(paths: InstallPaths): string | undefined {
  const saved = readIfRegularFile(paths.reachableAddress)?.trim() ?? ''
  if (isIP(saved)) return saved
  const own = isInContainer() ? [] : listLocalAddresses().filter((one) => !/^(127\.|::1$)/.test(one))
  return own.find(isIPv4) ?? own[0]
}

export function saveReachableAddress(paths: InstallPaths, address: string): void {
  replaceFile(paths.reachableAddress, `${address}\n`, 0o644)
}

/** Names a standalone server by its address in the sentences. The facts match `config ts show server`. */
export function nameStandaloneServer(health: ClusterHealth, paths: InstallPaths): ClusterHealth {
  const address = findReachableAddress(paths) ?? 'this server'
  const reasons = health.reasons.map((reason) => ({
    ...reason,
    sentence: reason.sentence.replace(UNNAMED_SERVER_PATTERN, address),
  }))
  return { ...health, reasons }
}
