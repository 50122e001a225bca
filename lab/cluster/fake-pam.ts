import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { quoteForShell } from '../../src/base/platform/install-location.ts'
import type { InstallPaths } from '../../src/base/platform/paths.ts'

export const PASSWORD = 'geheim "ß" $x'

/**
 * Configures a fake PAM service under this root. Only the owner can read the script that holds the password.
 * @param user the only user who may log in; by default the password is valid for every user
 */
export function installFakePam(password: string, paths: InstallPaths, user?: string): void {
  const check = join(paths.root, 'check')
  const lines = [
    '#!/bin/sh',
    ...(user === undefined ? [] : [`[ "$PAM_USER" = ${quoteForShell(user)} ] || exit`]),
    'read -r password',
    `[ "$password" = ${quoteForShell(password)} ]`,
  ]
  mkdirSync(paths.root, { recursive: true })
  // The mode applies only to a new file.
  rmSync(check, { force: true })
  writeFileSync(check, `${lines.join('\n')}\n`, { mode: 0o700 })
  writePamConfig(
    paths,
    `auth sufficient pam_exec.so expose_authtok quiet [${check}]`,
    'auth required pam_deny.so',
    'account required pam_permit.so',
  )
}

/** Writes the PAM service file that netq authenticates with. */
export function writePamConfig(paths: InstallPaths, ...lines: string[]): void {
  mkdirSync(paths.pam, { recursive: true })
  writeFileSync(join(paths.pam, 'netq'), `${lines.join('\n')}\n`)
}
