import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../machines/base-image.ts'

/** Returns the path of Compose v2, which Debian 12 lacks. micromamba installs it once, from conda-forge. */
export function ensureComposeV2(): string {
  const prefix = join(ensureLabCache(), 'compose-2')
  const program = join(prefix, 'bin/docker-compose')
  const source = ['--override-channels', '--channel=conda-forge', 'docker-compose=2']
  if (!existsSync(program)) execFileSync('micromamba', ['create', '--yes', `--prefix=${prefix}`, ...source])
  return program
}
