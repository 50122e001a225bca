/** The packages of npm, among them Node 24, which all that is run here runs with. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { step } from './progress.mjs'
import { Sentence } from './sentence.mjs'
import { runWaiting } from './waiting.mjs'

/**
 * @typedef {string | string[]} Names
 * @typedef {{ version?: string, integrity?: string, optional?: boolean, os?: Names, cpu?: Names, libc?: Names
 * }} LockedPackage
 */

/**
 * The folder of the Node 24 among these packages: an optional dependency that has the binary in it (the
 * package `node` fetches it with an install script, which npm is told not to run). Not node_modules/.bin,
 * where npm 9 does not link it.
 * @param {string} root
 */
const node24Folder = (root) => join(root, `node_modules/node-linux-${process.arch}/bin`)

/** @param {string} root */
export const node24 = (root) => join(node24Folder(root), 'node')

/**
 * The environment in which the project's programs run: its own Node and tools come first; last, where Debian
 * has the programs that are not on everyone's PATH.
 * @param {string} root
 */
export function environment(root) {
  const own = [node24Folder(root), join(root, 'node_modules/.bin')]
  return { ...process.env, PATH: [...own, process.env.PATH, '/usr/sbin', '/sbin'].join(delimiter) }
}

/**
 * Whether what is installed is what the lock file says: npm keeps its own account of what it has installed,
 * which it writes last.
 * @param {string} root
 */
export function modulesAreCurrent(root) {
  if (!existsSync(node24(root))) return false
  const account = join(root, 'node_modules/.package-lock.json')
  if (!existsSync(account)) return false
  const wanted = packagesOf(join(root, 'package-lock.json'))
  const installed = packagesOf(account)
  return Object.entries(wanted).every(([path, entry]) => {
    const there = installed[path]
    // '' is the project itself.
    if (path === '' || (!there && entry.optional && !isForThisMachine(entry))) return true
    return there?.version === entry.version && there?.integrity === entry.integrity
  })
}

/**
 * Whether an optional package is made for this kind of machine. One that says nothing of machines belongs to
 * another optional package, and goes with it.
 * @param {LockedPackage} entry
 */
function isForThisMachine({ os, cpu, libc }) {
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

/** How long the registry may take to answer at all, and how long all packages may take, in milliseconds. */
const limits = { answerMs: 10_000, installMs: 900_000 }

/**
 * Installs the packages of the lock file. Throws a Sentence if that is not possible. The registry is asked
 * first whether it is there: npm itself tries in silence for minutes. Where it is not, what npm has in its
 * cache may be all that is needed.
 * @param {string} root
 * @param {number} lock the open lock file, which npm keeps locked should it outlive this process
 */
export async function installModules(root, lock, { answerMs, installMs } = limits) {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) {
    const machine = `${process.platform} on ${process.arch}`
    throw new Sentence(`netq runs on Linux on x64 or arm64, and this is ${machine}. Nothing was installed.`)
  }
  await step('Installing the npm packages', async () => {
    const registry = (await npm(root, ['config', 'get', 'registry'], 60_000)).output.trim()
    const ping = ['ping', '--json', `--fetch-timeout=${answerMs}`, '--fetch-retries=0']
    const silence = silenceIn((await npm(root, ping, answerMs + 20_000)).output)
    const waitsFor = `the npm registry ${registry}`
    // Of one package, the largest has 30 MB.
    const fetching = silence ? ['--offline'] : ['--fetch-timeout=120000', '--fetch-retries=1']
    const argv = ['ci', ...CI_OPTIONS, ...fetching]
    const run = await npm(root, argv, installMs, waitsFor, [lock])
    if (!run.why) return
    if (silence) {
      throw new Sentence(
        `The npm registry ${registry} cannot be reached (${silence}), and npm's cache does not have all packages. ` +
          'Run this again when the registry can be reached; another one is set with: npm config set registry <address>',
      )
    }
    process.stderr.write(`\n${run.output}`)
    throw new Sentence(
      `npm ci ${run.why}; what it said is above. The packages are not complete: run this again when the cause is gone.`,
    )
  })
  if (!modulesAreCurrent(root)) {
    throw new Sentence(
      'npm did not install what package-lock.json says: either that file does not fit package.json, or the registry ' +
        'lacks a package. `npm ls` tells which.',
    )
  }
  const { stdout, error } = spawnSync(node24(root), ['--version'], { encoding: 'utf8' })
  if (stdout?.startsWith('v24.')) return
  const said = error ? error.message : `it says it is ${stdout?.trim() || 'nothing'}`
  throw new Sentence(`${node24(root)} is not the Node 24 that was to be installed: ${said}.`)
}

/**
 * @param {string} root
 * @param {readonly string[]} words
 * @param {number} limitMs
 * @param {string} [waitsFor]
 * @param {readonly number[]} [files]
 */
async function npm(root, words, limitMs, waitsFor = 'the npm registry', files = []) {
  const run = await runWaiting(['npm', ...words], {
    cwd: root,
    env: npmEnvironment(root),
    limitMs,
    waitsFor,
    files,
  })
  if (run.status === null && run.why.startsWith('cannot be run'))
    throw new Sentence(`npm ${run.why}. Install it (Debian: apt-get install npm), then try again.`)
  return run
}

/**
 * Why nobody answered `npm ping --json`, in a few words; undefined if somebody did, be it with a refusal.
 * @param {string} output
 */
function silenceIn(output) {
  const [, code = ''] = /"code": *"([A-Z_]+)"/.exec(output) ?? []
  if (!/^(E(CONN|HOST|NET|NOTFOUND|AI_|TIMEDOUT|PIPE)|ERR_SOCKET|FETCH_ERROR|UND_ERR)/.test(code))
    return undefined
  const [, summary = code] = /"summary": *"([^"\\]*)/.exec(output) ?? []
  return summary
}

/**
 * npm is not to run with the Node that it replaces.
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
function packagesOf(file) {
  return JSON.parse(readFileSync(file, 'utf8')).packages
}
