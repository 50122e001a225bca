/** `node lab/stored/main.ts <version> <commit>` records what a release stores; see README.md. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { PACKAGE_ROOT } from '../../src/base/platform/install-location.ts'
import { buildCommit, type CommitBuild } from '../cluster/commit-build.ts'
import { removeFolder } from '../util/cleanup.ts'
import { print, printUsage } from '../util/command-line.ts'
import { pollPatiently } from '../util/until.ts'
import { record } from './record.ts'
import { ReleaseServer } from './release.ts'

const USAGE = 'Usage, as root: node lab/stored/main.ts <version> <commit>\n'
const HOSTNAME = 'recorded-ts01'
/** Below the range from which other tests draw their addresses, because a stopped server keeps its own. */
const SUBNET = '127.19.0'

async function main(words: readonly string[]): Promise<number> {
  const [version = '', commit] = words
  if (!/^\d+\.\d+\.\d+$/.test(version) || commit === undefined)
    return printUsage(words, 'give a version and its commit', USAGE)
  const target = join(PACKAGE_ROOT, 'test/fixtures/stored', version)
  if (existsSync(target))
    return printUsage(words, `${version} is recorded, and a recording never changes`, USAGE)
  const build = buildCommit(commit)
  if (hostname() !== HOSTNAME) return rerunIsolated(words)
  await recordRelease(version, build, target)
  print(`Recorded ${target}`)
  return 0
}

/** In its own namespaces, the server can reach only loopback, and cannot store the name of this machine. */
function rerunIsolated(words: readonly string[]): number {
  const script = `ip link set lo up && hostname ${HOSTNAME} && exec "$@"`
  const command = ['sh', '-c', script, 'sh', process.execPath, import.meta.filename, ...words]
  return spawnSync('unshare', ['--net', '--uts', ...command], { stdio: 'inherit' }).status ?? 1
}

async function recordRelease(version: string, build: CommitBuild, target: string): Promise<void> {
  pollPatiently()
  const folder = mkdtempSync(join(tmpdir(), 'stored-'))
  const server = new ReleaseServer(version, build, folder, 'ts01', `${SUBNET}.5`)
  const site = new ReleaseServer(version, build, folder, 'site', `${SUBNET}.6`)
  print(`Running ${version} in ${folder}, which is kept if the recording fails`)
  try {
    await record(server, site, target)
  } finally {
    await Promise.all([server.stop(), site.stop()])
  }
  await removeFolder(folder)
}

process.exit(await main(process.argv.slice(2)))
