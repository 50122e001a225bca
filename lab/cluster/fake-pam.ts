import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { InstallPaths } from '../../src/platform/paths.ts'

export const PASSWORD = 'geheim "ß" $x'

/** Configures a fake PAM service under this root that accepts `password` for every user. */
export function installFakePam(password: string, paths: InstallPaths): void {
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

/** Writes the PAM service file that netq authenticates with. */
export function writePamConfig(paths: InstallPaths, ...lines: string[]): void {
  mkdirSync(paths.pam, { recursive: true })
  writeFileSync(join(paths.pam, 'netq'), `${lines.join('\n')}\n`)
}
