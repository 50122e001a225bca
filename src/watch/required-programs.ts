import { spawnSync } from 'node:child_process'
import { findExecutable } from '../base/platform/native/spawn.ts'
import type { CommandIo } from '../cli/core/io.ts'
import { UserError } from '../protocol/messages/exit-status.ts'

/** Installs Debian packages without starting their services. */
export type PackageInstaller = (packages: string[]) => Promise<void>

/** Each program, with the Debian package that has it. */
const PROGRAMS: Readonly<Record<string, string>> = {
  'redis-server': 'redis-server',
  openssl: 'openssl',
  ip: 'iproute2',
  setpriv: 'util-linux',
  unshare: 'util-linux',
}
/** The store is written through functions, which Redis 7 introduced. */
const MIN_REDIS_VERSION = 7

/** Installs the missing programs if the user agrees. Throws unless all are usable afterwards. */
export async function ensurePrograms(
  env: NodeJS.ProcessEnv,
  { confirm }: Pick<CommandIo, 'confirm'>,
  install: PackageInstaller,
): Promise<void> {
  const missing = Object.keys(PROGRAMS).filter((program) => !findExecutable(program, env))
  if (missing.length > 0) {
    const packages = [...new Set(missing.map((program) => PROGRAMS[program]!))]
    const need = `this needs ${missing.join(', ')}`
    if (!findExecutable('apt-get', env))
      throw new UserError(`${need}. Nothing was changed. Install that, and run the command again`)
    const question = `netq needs ${packages.join(', ')}. Install with apt-get, without starting a service?`
    if (!(await confirm(question)))
      throw new UserError(
        `${need}. Nothing was changed. To install that, run \`apt-get install ${packages.join(' ')}\``,
      )
    await install(packages)
  }
  const { stdout } = spawnSync('redis-server', ['--version'], { env, encoding: 'utf8' })
  const version = /\bv=([\d.]+)/.exec(stdout ?? '')?.[1]
  if (version !== undefined && Number.parseInt(version, 10) < MIN_REDIS_VERSION)
    throw new UserError(
      `this needs Redis ${MIN_REDIS_VERSION} or later, and redis-server is ${version}. Nothing was started. Put a newer one on root's PATH`,
    )
}
