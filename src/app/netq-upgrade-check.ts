import { existsSync } from 'node:fs'
import { readNetqConfig } from '../base/config/netq-yml.ts'
import { errorMessage } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { listAffectedClients } from '../cluster/upgrade/clients.ts'
import { formatAffectedClients, formatFileRefusal, formatRefusal } from '../cluster/upgrade/messages.ts'
import { findBlockingPeers, probePeers } from '../cluster/upgrade/peers.ts'
import { CustomCheckLoader } from '../query/checks/custom/loader.ts'

/** Unlike a refusal with 1, it also holds for a stopped upgrade. The Ansible role tells them apart. */
const INVALID_FILES_STATUS = 3

/**
 * Checks that this release can replace the installed one. It changes nothing. The installed release's Node
 * runs it from the standard input, so it can load no other file of this release.
 */
export async function runUpgradeCheck(
  paths: InstallPaths,
  { isServer, isContainer }: Readonly<Record<'isServer' | 'isContainer', boolean>>,
): Promise<{ status: number; text: string }> {
  const errors = await listFileErrors(paths, isServer)
  if (errors.length > 0) return { status: INVALID_FILES_STATUS, text: formatFileRefusal(errors) }
  if (!isServer) return { status: 0, text: '' }
  const { isRefused, text } = await checkUpgrade(paths, isContainer)
  return { status: isRefused ? 1 : 0, text }
}

/** Loads the local files as this release's daemons will, and returns one line per error. */
async function listFileErrors(paths: InstallPaths, isServer: boolean): Promise<string[]> {
  const results = await Promise.allSettled([
    readNetqConfig(paths),
    isServer && new CustomCheckLoader(paths.checks).load(),
  ])
  return results.flatMap((result) =>
    result.status === 'rejected' ? errorMessage(result.reason).split('\n') : [],
  )
}

/** Checks that an upgrade of this server does not split the cluster. */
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
