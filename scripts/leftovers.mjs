/**
 * What a run of the tests has left behind. A run is known by a marker in the environment of all that it
 * starts, and by a folder for its temporary files: Redis writes its title over its environment, but it works
 * in that folder.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** @typedef {{ pid: number, command: string }} Process */

/**
 * The processes that carry `marker` (`NAME=value`) in their environment, have their working folder or an open
 * file in `folder`, or are in a control group `nqt-<value>...`, as a machine is: of what runs inside one
 * nothing else tells whose it is, and it goes on where its systemd-nspawn was killed. Not among them: this
 * process, those it descends from, and the children of `vitest` (its workers).
 * @param {string} marker
 * @param {string} folder
 * @param {number} vitest its pid
 * @returns {Process[]}
 */
export function leftProcesses(marker, folder, vitest = process.pid) {
  const line = ancestors()
  const found = []
  for (const name of readdirSync('/proc')) {
    const pid = Number(name)
    if (!pid || line.has(pid) || parentOf(pid) === vitest) continue
    if (carries(pid, marker) || worksIn(pid, folder) || isGrouped(pid, marker))
      found.push({ pid, command: commandOf(pid) })
  }
  return found
}

/**
 * Ends the processes at once: whoever left them behind has had its chance to end them well.
 * @param {readonly Process[]} processes
 */
export function endProcesses(processes) {
  for (const { pid } of processes) {
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // It has ended by itself since it was listed.
    }
  }
}

/**
 * Removes a folder with all that is in it, also what is mounted there: the fault harness gives each server a
 * small disk of its own, and a run that is killed leaves them.
 * @param {string} folder
 */
export function removeFolder(folder) {
  const mounts = (orNothing(() => readFileSync('/proc/self/mountinfo', 'utf8')) ?? '')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((place) => place.startsWith(`${folder}/`))
  // What was mounted last may lie in what was mounted before.
  for (const place of mounts.reverse())
    orNothing(() => execFileSync('umount', ['--lazy', place], { stdio: 'ignore' }))
  rmSync(folder, { recursive: true, force: true })
}

/** @returns {Set<number>} */
function ancestors() {
  const line = new Set([process.pid])
  for (let pid = process.ppid; pid > 1 && !line.has(pid); pid = parentOf(pid) ?? 0) line.add(pid)
  return line
}

/**
 * The parent, or undefined where the process is gone or dead (a zombie holds nothing).
 * @param {number} pid
 */
function parentOf(pid) {
  const [state, parent] = afterName(pid)
  return state === undefined || state === 'Z' ? undefined : Number(parent)
}

/**
 * The fields of /proc/<pid>/stat after the name, which is the only one that may hold spaces.
 * @param {number} pid
 */
function afterName(pid) {
  const stat = orNothing(() => readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? ''
  return stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .filter(Boolean)
}

/**
 * @param {number} pid
 * @param {string} marker
 */
function carries(pid, marker) {
  const environment = orNothing(() => readFileSync(`/proc/${pid}/environ`, 'utf8')) ?? ''
  return environment.split('\0').includes(marker)
}

/**
 * @param {number} pid
 * @param {string} marker
 */
function isGrouped(pid, marker) {
  const value = marker.slice(marker.indexOf('=') + 1)
  const groups = orNothing(() => readFileSync(`/proc/${pid}/cgroup`, 'utf8')) ?? ''
  return value !== '' && groups.split('\n').some((line) => line.split(':')[2]?.startsWith(`/nqt-${value}`))
}

/**
 * @param {number} pid
 * @param {string} folder
 */
function worksIn(pid, folder) {
  const files = orNothing(() => readdirSync(`/proc/${pid}/fd`)) ?? []
  return ['cwd', ...files.map((file) => `fd/${file}`)].some((link) => {
    const target = orNothing(() => readlinkSync(`/proc/${pid}/${link}`)) ?? ''
    return target === folder || target.startsWith(`${folder}/`)
  })
}

/** @param {number} pid */
function commandOf(pid) {
  const text = orNothing(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')) ?? ''
  return text.replace(/\0/g, ' ').trim().slice(0, 200)
}

/**
 * Processes come and go while they are looked at, and others' may not be looked at: both are "nothing seen".
 * @template T
 * @param {() => T} read
 * @returns {T | undefined}
 */
function orNothing(read) {
  try {
    return read()
  } catch {
    return undefined
  }
}

// `node leftovers.mjs <marker> <folder>`: ends what is left, removes the folder, says what it ended.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [marker = '', folder = ''] = process.argv.slice(2)
  const left = leftProcesses(marker, folder)
  for (const { pid, command } of left) console.log(`Ended process ${pid}, which was left behind: ${command}`)
  endProcesses(left)
  removeFolder(folder)
}
