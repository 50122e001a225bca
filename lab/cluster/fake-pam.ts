import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Paths } from '../../src/platform/paths.ts'

export const PASSWORD = 'geheim "ß" $x'

/** Has PAM ask a script below this root instead of the machine's accounts: every user has this password. */
export function installFakePam(password: string, paths: Paths): void {
  const check = join(paths.root, 'check')
  mkdirSync(paths.root, { recursive: true })
  writeFileSync(check, `#!/bin/sh\nread -r password\n[ "$password" = '${password}' ]\n`)
  chmodSync(check, 0o755)
  writePamConfig(
    paths,
    `auth sufficient pam_exec.so expose_authtok quiet ${check}`,
    'auth required pam_deny.so',
    'account required pam_permit.so',
  )
}

/** Configures the service by which people log in to netq. */
export function writePamConfig(paths: Paths, ...lines: string[]): void {
  mkdirSync(paths.pam, { recursive: true })
  writeFileSync(join(paths.pam, 'netq'), `${lines.join('\n')}\n`)
}
