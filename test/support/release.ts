import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../../lab/machines/base-image.ts'
import { PROTOCOL_VERSIONS } from '../../src/model/protocol/version.ts'

const ROOT = join(import.meta.dirname, '../..')

/** The releases that the rolling upgrade starts from, newest first. `readAccess` is that of a new cluster. */
export const RELEASES = [
  { version: '0.2.0', commit: '857b161c', protocol: PROTOCOL_VERSIONS.alerts, readAccess: 'enrolled' },
  {
    version: '0.1.0',
    commit: '4e69027',
    protocol: PROTOCOL_VERSIONS.localAdministration,
    readAccess: 'open',
  },
] as const

/** An earlier release, built with its own scripts and locked dependencies. */
export interface ReleaseBuild {
  /** Its source tree, with `node_modules`. */
  readonly checkout: string
  /** The directory of its Debian packages. */
  readonly packages: string
}

/** Builds a release from the git history. The result is cached, because a commit never changes. */
export function buildRelease(commit: string): ReleaseBuild {
  const checkout = join(ensureLabCache(), `release-${commit}`)
  const build = { checkout, packages: join(checkout, 'dist/deb') }
  if (existsSync(checkout)) return build
  if (spawnSync('git', ['-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`]).status !== 0)
    throw new Error(`Commit ${commit} is not in this clone. Nothing was built. Run: git fetch --unshallow`)
  const staging = `${checkout}.${process.pid}`
  try {
    mkdirSync(staging)
    const archive = join(staging, 'source.tar')
    execFileSync('git', ['-C', ROOT, 'archive', '--output', archive, commit])
    execFileSync('tar', ['--extract', '--file', archive, '--directory', staging])
    rmSync(archive)
    process.stderr.write(`Building the packages of ${commit}, once\n`)
    execFileSync(process.execPath, ['scripts/run.mjs', 'deb'], {
      cwd: staging,
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    // A concurrent run may have finished first.
    if (!existsSync(checkout)) renameSync(staging, checkout)
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return build
}
