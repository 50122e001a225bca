import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import { PACKAGE_ROOT } from '../../src/base/platform/install-location.ts'
import type { ServiceName } from '../../src/base/platform/service-catalog.ts'
import { getServiceDeclaration } from '../../src/base/platform/service-catalog.ts'
import { ensureLabCache } from '../machines/base-image.ts'

/** An earlier commit, built with its own scripts and locked dependencies. */
export interface CommitBuild {
  /** Its source tree, with `node_modules`. */
  readonly checkout: string
  /** The directory of its bundles, for LabServer. `fault-agent.js` in it is its synthetic agent. */
  readonly programs: string
  /** Its CLI bundle. A LabCluster that is given this runs the commit's servers, node and CLI. */
  readonly program: string
  /** The directory of its Debian packages. */
  readonly packages: string
}

/**
 * Builds a commit from the git history. The result is cached, because a commit never changes.
 * @param revision anything that git resolves to a commit
 * @param clone the repository, for a caller that runs from a copy of the bundles
 */
export function buildCommit(revision: string, clone: string = PACKAGE_ROOT): CommitBuild {
  const commit = resolveCommit(revision, clone)
  const checkout = join(ensureLabCache(), `release-${commit.slice(0, 12)}`)
  const programs = join(checkout, 'dist')
  const build = { checkout, programs, program: join(programs, 'netq.cjs'), packages: join(programs, 'deb') }
  if (existsSync(checkout)) return build
  const staging = `${checkout}.${process.pid}`
  try {
    mkdirSync(staging)
    const archive = join(staging, 'source.tar')
    execFileSync('git', ['-C', clone, 'archive', '--output', archive, commit])
    execFileSync('tar', ['--extract', '--file', archive, '--directory', staging])
    rmSync(archive)
    process.stderr.write(`Building ${revision}, once\n`)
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

/** Returns the full hash, because a name such as `HEAD~1` would find another commit's build in the cache. */
function resolveCommit(revision: string, clone: string): string {
  const args = ['-C', clone, 'rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' })
  if (status !== 0)
    throw new Error(
      `Commit ${revision} is not in this clone. Nothing was built. In a shallow clone, run: git fetch --unshallow`,
    )
  return stdout.trim()
}

/** Returns the options with which a build starts Node. They change what a benchmark measures of it. */
export function listNodeOptions(programs: string, service: ServiceName): readonly string[] {
  const { unit, nodeOptions = [] } = getServiceDeclaration(service)
  const text = readFileIfExists(join(programs, '../packaging/units', `${unit}.service`))
  const command = text && /^ExecStart=\S+\/node (.*)$/m.exec(text)?.[1]
  return command ? command.split(' ').filter((word) => word.startsWith('--')) : nodeOptions
}
