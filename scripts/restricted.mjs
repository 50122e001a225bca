/**
 * `node restricted.mjs <needs, with commas> <program> [arguments...]` runs a program where /usr holds only
 * Debian's base system, git, and the programs of those needs. A shorter PATH would not do: netq appends the
 * sbin directories to it, and calls some programs by their full path. It needs root, and changes nothing
 * outside its own mount namespace.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
} from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { addDependencies, listPackageFiles, readInstalledPackages } from './debian-packages.mjs'
import { listPrograms } from './system.mjs'

const root = dirname(import.meta.dirname)
const PROGRAM_DIRECTORIES = ['/usr/bin', '/usr/sbin']
/** Covered by a tmpfs inside the namespace. The directory is part of every Debian system. */
const SCRATCH = '/run/lock'
const IN_NAMESPACE = '--in-namespace'

/**
 * Returns the paths that stay visible. The dependencies of a declared package keep their libraries and data,
 * but not their programs, because a user may lack the package that brings them along.
 * @param {readonly import('./debian-packages.mjs').InstalledPackage[]} installed
 * @param {readonly import('./tiers.mjs').Need[]} needs
 */
function listVisiblePaths(installed, needs) {
  const programs = [['git', 'git'], ...listPrograms(needs)]
  const base = addDependencies(
    installed,
    installed.filter(({ isBase }) => isBase),
  )
  const declared = [...base, ...installed.filter(({ name }) => programs.some(([, own]) => own === name))]
  const supporting = listPackageFiles(addDependencies(installed, declared))
  return new Set([
    ...listPackageFiles(declared),
    ...supporting.filter((path) => !PROGRAM_DIRECTORIES.includes(dirname(path))),
  ])
}

/**
 * Returns the visible program that a link such as /usr/bin/awk stands for, if update-alternatives made it.
 * @param {string} link
 * @param {ReadonlySet<string>} visible
 */
function findAlternative(link, visible) {
  if (!PROGRAM_DIRECTORIES.includes(dirname(link))) return undefined
  if (!readlinkSync(link).startsWith('/etc/alternatives/')) return undefined
  const { stdout } = spawnSync('update-alternatives', ['--list', basename(link)], { encoding: 'utf8' })
  return stdout.split('\n').find((path) => existsSync(path) && visible.has(realpathSync(path)))
}

/**
 * Returns true for what no package installed, such as a cache or an administrator's settings, unless it may
 * be a program.
 * @param {string} path
 * @param {ReadonlySet<string>} packaged
 */
const isLocalData = (path, packaged) =>
  !packaged.has(path) && !PROGRAM_DIRECTORIES.includes(dirname(path)) && !path.startsWith('/usr/local')

/**
 * Fills the overlay's top layer with a whiteout for each entry of a directory that is not visible.
 * @param {string} directory
 * @param {ReadonlySet<string>} visible
 * @param {ReadonlySet<string>} packaged the paths of all installed packages
 */
function hideOthers(directory, visible, packaged) {
  mkdirSync(join(SCRATCH, directory))
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name)
    if (path === root || isLocalData(path, packaged)) continue
    if (visible.has(path) || root.startsWith(`${path}/`)) {
      if (entry.isDirectory()) hideOthers(path, visible, packaged)
      continue
    }
    const alternative = entry.isSymbolicLink() ? findAlternative(path, visible) : undefined
    if (alternative) symlinkSync(alternative, join(SCRATCH, path))
    else linkSync(join(SCRATCH, 'whiteout'), join(SCRATCH, path))
  }
}

/** @param {readonly import('./tiers.mjs').Need[]} needs */
function restrictSystem(needs) {
  const installed = readInstalledPackages()
  const visible = listVisiblePaths(installed, needs)
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', SCRATCH])
  execFileSync('mknod', [join(SCRATCH, 'whiteout'), 'c', '0', '0'])
  hideOthers('/usr', visible, new Set(listPackageFiles(installed)))
  execFileSync('mount', ['-t', 'overlay', '-o', `lowerdir=${SCRATCH}/usr:/usr`, 'overlay', '/usr'])
  // Outside this mount namespace, the names of its network namespaces would be broken entries.
  execFileSync('mount', ['--mkdir', '-t', 'tmpfs', 'tmpfs', '/run/netns'])
  const own = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder.startsWith(`${root}/`))
  process.env.PATH = [...own, ...PROGRAM_DIRECTORIES].join(delimiter)
}

/**
 * Replaces this process, so that signals and the exit status need no forwarding.
 * @param {readonly string[]} argv
 */
function execute(argv) {
  process.execve?.('/usr/bin/env', ['env', ...argv], process.env)
}

const args = process.argv.slice(2)
if (args[0] === IN_NAMESPACE) {
  const [, needs = '', ...argv] = args
  restrictSystem(/** @type {import('./tiers.mjs').Need[]} */ (needs.split(',')))
  execute(argv)
} else {
  execute(['unshare', '--mount', process.execPath, import.meta.filename, IN_NAMESPACE, ...args])
}
