/** What `netq watch lab` tells its user. */

import { hostname } from 'node:os'
import { join } from 'node:path'
import {
  findNetqCommand,
  INSTALLATION_KIND,
  PACKAGE_ROOT,
  quoteForShell,
} from '../base/platform/install-location.ts'
import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import { formatTable, truncatePrintable } from '../base/text/format/table.ts'
import { WATCH_LAB_OPTIONS, WATCH_LAB_SUMMARY, WATCH_LAB_USAGE } from '../protocol/agent/watch-options.ts'
import type { LabInventory, RunningLab } from './discovery/containerlab.ts'
import { LOGIN_USER } from './server/one-time-login.ts'

/** The PATH of sudo lacks npm's directory if a version manager has installed Node. */
export const LAUNCHER = quoteForShell(join(PACKAGE_ROOT, 'bin/netq'))

/** Returns the command that runs this `netq` as root from another terminal. */
export function formatRootCommand(env: NodeJS.ProcessEnv): string {
  const isElsewhere = INSTALLATION_KIND === 'checkout' && process.cwd() !== PACKAGE_ROOT
  const variable = env.NETQ_LAB_DIR ? `NETQ_LAB_DIR=${quoteForShell(env.NETQ_LAB_DIR)} ` : ''
  return `${env.SUDO_USER ? 'sudo ' : ''}${variable}${isElsewhere ? LAUNCHER : findNetqCommand(env)}`
}

export function formatHelp(): string {
  const options = Object.entries(WATCH_LAB_OPTIONS).map(
    ([name, { help }]) => `    --${name.padEnd(8)}${help}`,
  )
  return [...WATCH_LAB_USAGE.map((line) => `netq ${line}`), `    ${WATCH_LAB_SUMMARY}`, ...options, ''].join(
    '\n',
  )
}

export function formatLabList(labs: readonly RunningLab[]): string {
  const rows = labs.map(({ name, nodeCount }) => [truncatePrintable(name), String(nodeCount)])
  return formatTable(['Lab', 'Nodes'], rows)
}

export function formatConsoleAccess(port: number, password: string, env: NodeJS.ProcessEnv): string {
  const host = env.SSH_CONNECTION?.split(' ')[2] ?? hostname()
  return `Console:  https://127.0.0.1:${port}  (accept the self-signed certificate)
Login:    ${LOGIN_USER}, with the one-time password ${password}
Remote:   ssh -L ${port}:127.0.0.1:${port} ${env.SUDO_USER ?? 'root'}@${host}
`
}

/** Returns one line for each thing that netq does not see, or that the user can do about it. */
export function listInventoryNotes(
  { containerIds, gaps, pollable, fileProblem }: LabInventory,
  queryCommand: string,
): string[] {
  const drivers = Map.groupBy(pollable, ({ driver }) => driver)
  return [
    ...(containerIds.length === 0
      ? ['No node of the lab is running.']
      : gaps.map(({ name, reason }) => `${name} is a gap (${reason}).`)),
    ...[...drivers].map(
      ([driver, { length }]) =>
        `To poll ${pluralize(length, `${driver} node`)}: ${queryCommand} add credential ${driver} password user admin`,
    ),
    ...(fileProblem === undefined
      ? []
      : [`Nodes without containerlab's labels are not known: ${fileProblem}`]),
  ]
}

export function formatCommandHints(netq: string, lab: string, exampleNode: string | undefined): string {
  return `Commands:
  ${netq} --lab ${lab} check all
  ${netq} --lab ${lab} trace <address> from ${exampleNode ?? '<node>'}
  ${netq} --lab ${lab} show alerts
  ${netq} watch lab ${lab} --login
`
}
