import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { InstallPaths } from '../../base/platform/paths.ts'

/** The one account that exists on every machine and may administer. Its own password is not accepted. */
export const LOGIN_USER = 'root'
const PASSWORD_BYTES = 10

/** Each unused password is a file that is named by its digest. Only one login can remove it. */
const CHECK_SCRIPT = `[ "$PAM_USER" = ${LOGIN_USER} ] || exit 1
PATH=/usr/bin:/bin
digest=$(tr -d '\\0' | sha256sum)
exec rm "$1/\${digest%% *}"
`

/** Returns a password with which one console login to the server under `paths` succeeds. */
export function issueOneTimeLogin(paths: InstallPaths): string {
  const passwords = join(paths.root, 'run/passwords')
  const script = join(paths.pam, 'check-password')
  const rules = [
    `auth sufficient pam_exec.so expose_authtok quiet /bin/sh [${script}] [${passwords}]`,
    'auth required pam_deny.so',
    'account required pam_permit.so',
  ]
  mkdirSync(passwords, { recursive: true, mode: 0o700 })
  mkdirSync(paths.pam, { recursive: true })
  writeFileSync(script, CHECK_SCRIPT)
  writeFileSync(join(paths.pam, 'netq'), `${rules.join('\n')}\n`)
  const password = randomBytes(PASSWORD_BYTES).toString('hex')
  writeFileSync(join(passwords, createHash('sha256').update(password).digest('hex')), '')
  return password
}
