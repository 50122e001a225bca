import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'

/**
 * Creates the console's first administrator, with a password that the first login must replace. Until then,
 * every start makes a new one, because a container's log is lost when it is recreated.
 * @returns undefined if the user has chosen a password
 */
export function issueOneTimePassword(user: string): string | undefined {
  const entries = readFileSync('/etc/shadow', 'utf8').split('\n')
  const [, , changedOnDay] = entries.find((line) => line.startsWith(`${user}:`))?.split(':') ?? []
  if (changedOnDay === undefined)
    execFileSync('useradd', [
      '--no-log-init',
      '--no-user-group',
      '--groups=netq',
      '--shell=/usr/sbin/nologin',
      user,
    ])
  else if (changedOnDay !== '0') return undefined
  const password = randomBytes(12).toString('hex')
  execFileSync('chpasswd', { input: `${user}:${password}\n` })
  execFileSync('chage', ['--lastday=0', user])
  return password
}
