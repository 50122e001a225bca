/**
 * Finds what a test run has left behind. A run is identified by an environment marker and by its temporary
 * directory: Redis overwrites its environment with its process title, but works in that directory.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** @typedef {{ pid: number, command: string }} Process */

/**
 * Lists the processes that have `marker` (`NAME=value`) in their environment, a working directory or open
 * file under `folder`, or a cgroup `nqt-<value>...`. Only the cgroup identifies the processes of a machine,
 * which survive its systemd-nspawn. This process, its ancestors and the Vitest workers are excluded.
 * @param {string} marker
 * @param {string} folder
 * @param {number} vitest its pid
 * @returns {Process[]}
 */
export function findLeftovers(marker, folder, vitest = process.pid) {
  const line = ancestors()
  const found = []
  for (const name of readdirSync('/proc')) {
    const pid = Number(name)
    if (!pid || line.has(pid) || readParentPid(pid) === vitest) continue
    if (hasMarker(pid, marker) || usesDirectory(pid, folder) || isInCgroup(pid, marker))
      found.push({ pid, command: readCommand(pid) })
  }
  return found
}

/** @param {readonly Process[]} processes */
export function killProcesses(processes) {
  for (const { pid } of processes) {
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // The process has already exited.
    }
  }
}

/**
 * Removes a directory, including the tmpfs mounts that a killed fault injection run leaves in it.
 * @param {string} folder
 */
export function removeFolder(folder) {
  const mounts = (tryRead(() => readFileSync('/proc/self/mountinfo', 'utf8')) ?? '')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((mount) => mount.startsWith(`${folder}/`))
  // Unmount in reverse order, because mounts can be nested.
  for (const mount of mounts.reverse())
    tryRead(() => execFileSync('umount', ['--lazy', mount], { stdio: 'ignore' }))
  rmSync(folder, { recursive: true, force: true })
}

/** @returns {Set<number>} */
function ancestors() {
  const line = new Set([process.pid])
  for (let pid = process.ppid; pid > 1 && !line.has(pid); pid = readParentPid(pid) ?? 0) line.add(pid)
  return line
}

/**
 * Returns undefined for a process that is gone or a zombie, which holds no resources.
 * @param {number} pid
 */
function readParentPid(pid) {
  const [state, parent] = readStatFields(pid)
  return state === undefined || state === 'Z' ? undefined : Number(parent)
}

/**
 * Returns the fields of /proc/<pid>/stat after the name, which may contain spaces.
 * @param {number} pid
 */
function readStatFields(pid) {
  const stat = tryRead(() => readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? ''
  return stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .filter(Boolean)
}

/**
 * @param {number} pid
 * @param {string} marker
 */
function hasMarker(pid, marker) {
  const environment = tryRead(() => readFileSync(`/proc/${pid}/environ`, 'utf8')) ?? ''
  return environment.split('\0').includes(marker)
}

/**
 * @param {number} pid
 * @param {string} marker
 */
function isInCgroup(pid, marker) {
  const value = marker.slice(marker.indexOf('=') + 1)
  const groups = tryRead(() => readFileSync(`/proc/${pid}/cgroup`, 'utf8')) ?? ''
  return value !== '' && groups.split('\n').some((line) => line.split(':')[2]?.startsWith(`/nqt-${value}`))
}

/**
 * @param {number} pid
 * @param {string} folder
 */
function usesDirectory(pid, folder) {
  const files = tryRead(() => readdirSync(`/proc/${pid}/fd`)) ?? []
  return ['cwd', ...files.map((file) => `fd/${file}`)].some((link) => {
    const target = tryRead(() => readlinkSync(`/proc/${pid}/${link}`)) ?? ''
    return target === folder || target.startsWith(`${folder}/`)
  })
}

/** @param {number} pid */
function readCommand(pid) {
  const text = tryRead(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')) ?? ''
  return text.replace(/\0/g, ' ').trim().slice(0, 200)
}

/**
 * Ignores errors: a process may exit during the scan or belong to another user.
 * @template T
 * @param {() => T} read
 * @returns {T | undefined}
 */
function tryRead(read) {
  try {
    return read()
  } catch {
    return undefined
  }
}

// `node leftovers.mjs <marker> <folder>` kills and lists the leftover processes and removes the directory.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [marker = '', folder = ''] = process.argv.slice(2)
  const left = findLeftovers(marker, folder)
  for (const { pid, command } of left) console.log(`Killed leftover process ${pid}: ${command}`)
  killProcesses(left)
  removeFolder(folder)
}
