import { existsSync } from 'node:fs'
import { UserError } from '../../protocol/messages/exit-status.ts'

/** A non-root user ran a command that requires root. Nothing was changed, and the message suggests sudo. */
export class RootRequiredError extends UserError {}

/** The path that the package's sudoers rule permits. */
const INSTALLED_CLI_PATH = '/usr/bin/netq'

/**
 * Reruns the command as root if sudo allows it without a password, so that members of the netq group can use
 * the same commands on every machine. Resolves to the exit status, or to undefined if sudo is missing or does
 * not allow it.
 */
export async function rerunWithSudo(words: readonly string[]): Promise<number | undefined> {
  if (!existsSync(INSTALLED_CLI_PATH)) return undefined
  const command = [INSTALLED_CLI_PATH, ...words]
  const allowed = (await runSudo(['-n', '-l', ...command], 'ignore')) === 0
  return allowed ? runSudo(['-n', ...command], 'inherit') : undefined
}

async function runSudo(argv: readonly string[], stdio: 'ignore' | 'inherit'): Promise<number> {
  // Loaded on demand: a static import would add 1.5 ms to the startup of every command.
  const { spawn } = await import('node:child_process')
  return new Promise((resolve) => {
    const child = spawn('sudo', argv, { stdio })
    child.once('error', () => resolve(127))
    child.once('exit', (code) => resolve(code ?? 1))
  })
}
