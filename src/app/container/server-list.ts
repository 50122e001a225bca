/** Applies NETQ_SERVERS with the operator's own commands, without undoing what the operator did later. */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFileIfExists, replaceFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { normalizeServerAddress } from '../../base/text/net/ip.ts'
import { runProgram } from './run-command.ts'
import type { ContainerSettings } from './settings.ts'

/** True until this server has had a server list. From then on, the cluster's own list counts. */
export function isServerListPending({ role, servers }: ContainerSettings, paths: InstallPaths): boolean {
  return role === 'server' && servers.length > 0 && !existsSync(paths.clusterState)
}

/** Submits the list to cts-auth, and returns the command's output. */
export async function submitServerList({ servers }: ContainerSettings, signal: AbortSignal): Promise<string> {
  return (await runProgram(['netq', 'config', 'ts', 'add', 'server', ...servers], signal)).output
}

/**
 * Pins NETQ_FINGERPRINTS for the agent and netqd. While the variable stays the same, so do the pins that the
 * cluster has updated since.
 * @param appliedPath holds the pins that were last applied
 */
export function pinServers(settings: ContainerSettings, paths: InstallPaths, appliedPath: string): void {
  const { servers, fingerprints } = settings
  if (!fingerprints) return
  const toLine = (server: string, index: number) =>
    `${normalizeServerAddress(server)} ${fingerprints[index]}\n`
  const pins = servers.map(toLine).join('')
  const isChanged = readFileIfExists(appliedPath) !== pins
  for (const path of [paths.agentServers, paths.knownServers])
    if (isChanged || !existsSync(path)) replaceFile(path, pins)
  if (isChanged) replaceFile(appliedPath, pins)
}

/**
 * Configures the agent if the variables differ from those that were last applied. Throws if they are refused.
 * @param appliedPath holds a hash of those, which include the enrollment token
 */
export async function configureAgent(settings: ContainerSettings, appliedPath: string): Promise<void> {
  const args = [...settings.servers, ...settings.agentOptions]
  const digest = createHash('sha256').update(args.join(' ')).digest('hex')
  if (settings.servers.length === 0 || readFileIfExists(appliedPath) === digest) return
  const { ok, output } = await runProgram(['netq', 'config', 'add', 'server', ...args])
  const isUnverified = settings.agentOptions.includes('token') && !settings.fingerprints
  const advice = isUnverified ? '\nIn a container, NETQ_ENROLLMENT_TOKEN needs NETQ_FINGERPRINTS.' : ''
  if (!ok) throw new Error(`cannot apply NETQ_SERVERS: ${output}${advice}`)
  replaceFile(appliedPath, digest, 0o600)
}
