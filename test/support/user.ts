import { execFile, execFileSync } from 'node:child_process'
import { skip } from '../setup/skip.ts'

/** A numeric user, which need not exist: tests create no accounts. */
export interface User {
  readonly uid: number
  readonly groups?: readonly number[]
}

export interface ProcessResult {
  readonly status: number
  readonly out: string
  readonly err: string
}

/** Skips the test unless it can switch to this user and the user can read these files. */
export function needsUsers(user: User, ...files: string[]): void {
  if (process.getuid?.() !== 0) skip('needs root, to be another user')
  for (const file of files) {
    const [command = '', ...rest] = asUser(user, ['head', '-c', '1', file])
    try {
      execFileSync(command, rest, { stdio: 'ignore' })
    } catch {
      skip(`needs setpriv (util-linux), and that every user may read ${file}`)
    }
  }
}

export function runAs(
  user: User,
  argv: readonly string[],
  env: Record<string, string>,
): Promise<ProcessResult> {
  const [command = '', ...rest] = asUser(user, argv)
  const { NETQ_ROOT: _, NETQ_DEMO: __, ...inherited } = process.env
  return new Promise((resolve) => {
    execFile(command, rest, { env: { ...inherited, ...env } }, (error, out, err) => {
      resolve({ status: error ? Number(error.code ?? 1) : 0, out, err })
    })
  })
}

/** Returns the command line that runs `argv` as this user. */
export function asUser({ uid, groups = [] }: User, argv: readonly string[]): string[] {
  const others = groups.length > 0 ? ['--groups', groups.join()] : ['--clear-groups']
  return ['setpriv', '--reuid', String(uid), '--regid', String(uid), ...others, ...argv]
}
