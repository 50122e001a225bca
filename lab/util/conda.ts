import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../machines/base-image.ts'

/** Returns the path of a file of conda-forge's packages, which micromamba installs once. */
export function ensureCondaFile(environment: string, packages: readonly string[], file: string): string {
  const prefix = join(ensureLabCache(), environment)
  const source = ['--override-channels', '--channel=conda-forge', ...packages]
  if (!existsSync(join(prefix, file)))
    execFileSync('micromamba', ['create', '--quiet', '--yes', `--prefix=${prefix}`, ...source])
  return join(prefix, file)
}
