/** Installs the npm packages, including the Node 24 that runs everything else. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'
import { runWithProgress } from './slow-command.mjs'

/**
 * @typedef {string | string[]} Names
 * @typedef {{ version?: string, integrity?: string, optional?: boolean, os?: Names, cpu?: Names, libc?: Names
 * }} LockedPackage
 */

/**
 * Node 24 comes from an optional dependency that contains the binary; the `node` package would need an
 * install script. npm 9 does not link it into node_modules/.bin.
 * @param {string} root
 */
const node24Folder = (root) => join(root, `node_modules/node-linux-${process.arch}/bin`)

/** @param {string} root */
export const node24 = (root) => join(node24Folder(root), 'node')

/**
 * Returns the environment for project programs: the project's Node and tools first in PATH, the sbin
 * directories last.
 * @param {string} root
 */
export function environment(root) {
  const own = [node24Folder(root), join(root, 'node_modules/.bin')]
  return { ...process.env, PATH: [...own, process.env.PATH, '/usr/sbin', '/sbin'].join(delimiter) }
}

/**
 * Compares the lock file with node_modules/.package-lock.json, which npm writes after a complete install.
 * @param {string} root
 */
export function modulesAreCurrent(root) {
  if (!existsSync(node24(root))) return false
  const installedList = join(root, 'node_modules/.package-lock.json')
  if (!existsSync(installedList)) return false
  const wanted = readPackages(join(root, 'package-lock.json'))
  const installed = readPackages(installedList)
  return Object.entries(wanted).every(([path, entry]) => {
    const there = installed[path]
    // '' is the project itself.
    if (path === '' || (!there && entry.optional && !matchesPlatform(entry))) return true
    return there?.version === entry.version && there?.integrity === entry.integrity
  })
}

/**
 * True if an optional package targets this platform. One without platform constraints is a dependency of
 * another optional package.
 * @param {LockedPackage} entry
 */
function matchesPlatform({ os, cpu, libc }) {
  if (!os && !cpu) return false
  const fits = (/** @type {Names | undefined} */ names, /** @type {string} */ name) =>
    names === undefined || [names].flat().includes(name)
  return fits(os, process.platform) && fits(cpu, process.arch) && fits(libc, 'glibc')
}

/**
 * No dependency needs its install script, and the project's own `prepare` must not run under the set-up lock.
 * The last two override what an outer `npm install -g` or `npm pack --dry-run` passes on in the environment.
 */
const CI_OPTIONS = [
  '--include=dev',
  '--include=optional',
  '--loglevel=error',
  '--ignore-scripts',
  '--no-global',
  '--no-dry-run',
]

/** Timeouts of the registry ping and of the whole install. */
const limits = { answerMs: 10_000, installMs: 900_000 }

/**
 * Runs `npm ci`, or throws a SetupError. The registry is pinged first, because npm retries silently for
 * minutes. If it is unreachable, npm's cache may still suffice.
 * @param {string} root
 * @param {number} lock the lock's descriptor, which npm inherits in case it outlives this process
 */
export async function installModules(root, lock, { answerMs, installMs } = limits) {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) {
    const machine = `${process.platform} on ${process.arch}`
    throw new SetupError(`netq runs on Linux on x64 or arm64, and this is ${machine}. Nothing was installed.`)
  }
  await step('Installing the npm packages', async () => {
    const registry = (await npm(root, ['config', 'get', 'registry'], 60_000)).output.trim()
    const ping = ['ping', '--json', `--fetch-timeout=${answerMs}`, '--fetch-retries=0']
    const pingError = parsePingError((await npm(root, ping, answerMs + 20_000)).output)
    const waitsFor = `the npm registry ${registry}`
    // The largest package has 30 MB.
    const fetching = pingError ? ['--offline'] : ['--fetch-timeout=120000', '--fetch-retries=1']
    const argv = ['ci', ...CI_OPTIONS, ...fetching]
    const run = await npm(root, argv, installMs, waitsFor, [lock])
    if (!run.why) return
    if (pingError) {
      throw new SetupError(
        `The npm registry ${registry} cannot be reached (${pingError}), and npm's cache does not have all packages. ` +
          'Try again when it is reachable, or select another registry: npm config set registry <address>',
      )
    }
    process.stderr.write(`\n${run.output}`)
    throw new SetupError(
      `npm ci ${run.why}; see its output above. The installation is incomplete. Fix the cause and try again.`,
    )
  })
  if (!modulesAreCurrent(root)) {
    throw new SetupError(
      'The installed packages differ from package-lock.json: either it does not match package.json, or the registry ' +
        'lacks a package. Run `npm ls` for details.',
    )
  }
  const { stdout, error } = spawnSync(node24(root), ['--version'], { encoding: 'utf8' })
  if (stdout?.startsWith('v24.')) return
  const detail = error ? error.message : `it reports ${stdout?.trim() || 'no version'}`
  throw new SetupError(`${node24(root)} is not the expected Node 24: ${detail}.`)
}

/**
 * @param {string} root
 * @param {readonly string[]} words
 * @param {number} limitMs
 * @param {string} [waitsFor]
 * @param {readonly number[]} [files]
 */
async function npm(root, words, limitMs, waitsFor = 'the npm registry', files = []) {
  const run = await runWithProgress(['npm', ...words], {
    cwd: root,
    env: npmEnvironment(root),
    limitMs,
    waitsFor,
    files,
  })
  if (run.status === null && run.why.startsWith('cannot be run'))
    throw new SetupError(`npm ${run.why}. Install it (Debian: apt-get install npm), then try again.`)
  return run
}

/**
 * Returns the network error of `npm ping --json`, or undefined if the registry responded, even with an error.
 * @param {string} output
 */
function parsePingError(output) {
  const [, code = ''] = /"code": *"([A-Z_]+)"/.exec(output) ?? []
  if (!/^(E(CONN|HOST|NET|NOTFOUND|AI_|TIMEDOUT|PIPE)|ERR_SOCKET|FETCH_ERROR|UND_ERR)/.test(code))
    return undefined
  const [, summary = code] = /"summary": *"([^"\\]*)/.exec(output) ?? []
  return summary
}

/**
 * npm must not run on the Node that it is replacing.
 * @param {string} root
 */
function npmEnvironment(root) {
  const own = join(root, 'node_modules')
  const path = (process.env.PATH ?? '').split(delimiter).filter((folder) => !folder.startsWith(own))
  const options = `${process.env.NODE_OPTIONS ?? ''} --require "${join(root, 'scripts/npm-as-node24.cjs')}"`
  return { ...process.env, PATH: path.join(delimiter), NODE_OPTIONS: options.trim() }
}

/**
 * @param {string} file
 * @returns {Record<string, LockedPackage>}
 */
function readPackages(file) {
  return JSON.parse(readFileSync(file, 'utf8')).packages
}
