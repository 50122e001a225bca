import { existsSync } from 'node:fs'
import { UserError } from '../../model/messages/exit.ts'

/**
 * A command that only root may do was typed by another user; nothing was changed. The message says what to
 * type.
 */
export class RootRequiredError extends UserError {}

/** The installed command, which the package's rule for sudo is about. */
const INSTALLED_CLI_PATH = '/usr/bin/netq'

/**
 * Does the command as root where sudo lets this user without asking: the members of the group netq, who
 * administer, type the same on every machine. Resolves to its exit status; undefined where sudo does not, or
 * is not there.
 */
export async function rerunWithSudo(words: readonly string[]): Promise<number | undefined> {
  if (!existsSync(INSTALLED_CLI_PATH)) return undefined
  const command = [INSTALLED_CLI_PATH, ...words]
  const allowed = (await runSudo(['-n', '-l', ...command], 'ignore')) === 0
  return allowed ? runSudo(['-n', ...command], 'inherit') : undefined
}

async function runSudo(argv: readonly string[], stdio: 'ignore' | 'inherit'): Promise<number> {
  // Few commands come here, and all would wait 1.5 ms for it as they start.
  const { spawn } = await import('node:child_process')
  return new Promise((resolve) => {
    const child = spawn('sudo', argv, { stdio })
    child.once('error', () => resolve(127))
    child.once('exit', (code) => resolve(code ?? 1))
  })
}
