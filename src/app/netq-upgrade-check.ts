import { existsSync } from 'node:fs'
import type { InstallPaths } from '../base/platform/paths.ts'
import { listAffectedClients } from '../cluster/upgrade/clients.ts'
import { formatAffectedClients, formatRefusal } from '../cluster/upgrade/messages.ts'
import { findBlockingPeers, probePeers } from '../cluster/upgrade/peers.ts'

/**
 * Checks that this release can replace the installed one without splitting the cluster. It changes nothing.
 * The installed release's Node runs it from the standard input, so it can load no other file of this release.
 */
export async function checkUpgrade(
  paths: InstallPaths,
  isContainer: boolean,
): Promise<{ isRefused: boolean; text: string }> {
  // The CLI would start a stopped server through the socket of cts-auth.
  const isRunning = existsSync(paths.redisSocket)
  const [peers, clients] = await Promise.all([
    probePeers(paths),
    isRunning ? listAffectedClients() : undefined,
  ])
  const blocking = findBlockingPeers(peers)
  const isRefused = blocking.length > 0
  const parts = [isRefused && formatRefusal(blocking, isContainer), clients && formatAffectedClients(clients)]
  // The Ansible role splits the text at the empty line.
  return { isRefused, text: parts.filter(Boolean).join('\n') }
}
