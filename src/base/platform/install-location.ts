/** Detects how this copy of netq was installed, and derives the demo's directory and command from that. */
import { accessSync, constants, existsSync, lstatSync, realpathSync } from 'node:fs'
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path'
import { succeeds } from '../attempt.ts'

const moduleDir = import.meta.dirname
/** Directory of the bundled programs: this one once bundled, the checkout's `dist` when run from source. */
export const BUNDLE_DIR = basename(moduleDir) === 'platform' ? join(moduleDir, '../../../dist') : moduleDir

/** The checkout or npm package that contains `bin` and `dist`. */
export const PACKAGE_ROOT = dirname(BUNDLE_DIR)

/** `bin/netq` makes the same distinction between a checkout and an npm package. */
export const INSTALLATION_KIND: 'checkout' | 'npm' | 'debian' =
  basename(BUNDLE_DIR) !== 'dist' ? 'debian' : PACKAGE_ROOT.includes('/node_modules/') ? 'npm' : 'checkout'

/**
 * A unix socket path has at most 107 bytes. The longest one of a demo, that of the Redis that verifies a
 * backup in `--check`, takes up to 63 of them.
 */
const MAX_DEMO_DIRECTORY_BYTES = 44

/** Returns true if all unix socket paths of a demo fit under this directory. */
export const canFitDemoSocketPaths = (directory: string): boolean =>
  Buffer.byteLength(directory) <= MAX_DEMO_DIRECTORY_BYTES

/**
 * The demo's state directory. npm replaces a package's directory on upgrade and it may be read-only, so an
 * npm installation uses the XDG state directory, or a temporary one if that is not writable or too long.
 */
export function findDemoDirectory(env: NodeJS.ProcessEnv): string {
  return INSTALLATION_KIND === 'npm' ? findUserDemoDirectory(env) : join(PACKAGE_ROOT, '.demo')
}

/** The result may not exist yet. Check it with `belongsToAnotherUser` before using it. */
export function findUserDemoDirectory(env: NodeJS.ProcessEnv): string {
  const { XDG_STATE_HOME = '', HOME = '', TMPDIR = '' } = env
  const stateHome = isAbsolute(XDG_STATE_HOME) ? XDG_STATE_HOME : join(HOME, '.local/state')
  const temporaryName = `netq-${process.getuid?.()}`
  const isUsable = (path: string) => isAbsolute(path) && canFitDemoSocketPaths(path) && isWritable(path)
  return [join(stateHome, 'netq'), join(TMPDIR, temporaryName)].find(isUsable) ?? join('/tmp', temporaryName)
}

/** Any user can create an entry in a temporary directory first, to read the demo's keys or to pose as it. */
export function belongsToAnotherUser(path: string): boolean {
  const entry = lstatSync(path, { throwIfNoEntry: false })
  return entry !== undefined && entry.uid !== process.getuid?.()
}

/** Returns true if this user can write to the directory or create it. */
function isWritable(directory: string): boolean {
  if (!existsSync(directory)) return isWritable(dirname(directory))
  return succeeds(() => accessSync(`${directory}/.`, constants.W_OK))
}

/** Returns the command that runs this `netq` from another terminal. */
export function findNetqCommand(env: NodeJS.ProcessEnv): string {
  if (INSTALLATION_KIND === 'checkout') return 'bin/netq'
  const launcher = join(PACKAGE_ROOT, 'bin/netq')
  const first = (env.PATH ?? '')
    .split(delimiter)
    // npx and npm scripts add these for one command only.
    .filter((directory) => !directory.includes('/node_modules/'))
    .map((directory) => join(directory, 'netq'))
    .find((path) => existsSync(path))
  return first !== undefined && realpathSync(first) === launcher ? 'netq' : quoteForShell(launcher)
}

/** Returns the command that runs the demo with these options. */
export function formatDemoCommand(env: NodeJS.ProcessEnv, options = ''): string {
  if (INSTALLATION_KIND === 'npm') return `${findNetqCommand(env)} demo ${options}`.trimEnd()
  return options === '' ? 'npm run demo' : `npm run demo -- ${options}`
}

export function quoteForShell(arg: string): string {
  return /^[\w@%+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`
}
