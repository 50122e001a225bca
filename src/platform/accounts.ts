import { spawnSync } from 'node:child_process'
import {
  closeSync,
  fchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmdirSync,
  unlinkSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { type FileOwner, readFileIfExists } from './files.ts'
import type { Paths } from './paths.ts'

/** Its members may administer, as root may; the packages make it. */
const ADMIN_GROUP = 'netq'
/**
 * What the programs of a server that need no root run as, user and group; the packages make them. It may not
 * administer.
 */
const SERVICE_USER = 'netqd'

/** Whether a user with this number and these groups may administer the server or node of these paths. */
export function isAdministrator(uid: number, groups: readonly number[], paths: Paths): boolean {
  if (uid === 0) return true
  const [adminGid] = readAccountIds(ADMIN_GROUP, paths.groups) ?? []
  return adminGid !== undefined && groups.includes(adminGid)
}

/** The group of those who may administer, by number; undefined where there is none. */
export function readAdminGroupId(paths: Paths): number | undefined {
  return isRoot() ? readAccountIds(ADMIN_GROUP, paths.groups)?.[0] : undefined
}

/** The services' user and group; undefined where they run as whoever started them, as in a checkout. */
export function readServiceAccount(paths: Paths): FileOwner | undefined {
  const [uid, gid] = (isRoot() && readAccountIds(SERVICE_USER, paths.users)) || []
  return uid === undefined || gid === undefined ? undefined : { uid, gid }
}

/**
 * What is put before a command so that the services' user carries it out: nothing where it is this process's
 * anyway.
 */
export function serviceUserCommandPrefix(paths: Paths): string[] {
  const account = readServiceAccount(paths)
  if (!account) return []
  return ['setpriv', `--reuid=${account.uid}`, `--regid=${account.gid}`, '--clear-groups', '--no-new-privs']
}

/** Makes a log that the services' user writes in a folder of root's, if it is gone: it could not itself. */
export function ensureServiceLogFile(paths: Paths, path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  const account = readServiceAccount(paths)
  if (!account || lstatSync(path, { throwIfNoEntry: false })) return
  const fd = openSync(path, 'ax', 0o640)
  try {
    fchownSync(fd, account.uid, account.gid)
  } finally {
    closeSync(fd)
  }
}

/**
 * Removes a folder that is in one of root's, with what the services' user has in it, who could put a link in
 * the way of root that removes it: that user removes it. What cannot be removed now is by the next.
 */
export function removeAsServiceUser(paths: Paths, directory: string): void {
  const [command = '', ...args] = [...serviceUserCommandPrefix(paths), 'rm', '-rf', '--', directory]
  spawnSync(command, args, { stdio: 'ignore' })
  try {
    // What is left is root's: names in this folder, and this one itself, in folders that nobody can exchange.
    for (const name of readdirSync(directory)) unlinkSync(join(directory, name))
    rmdirSync(directory)
  } catch {
    // It is gone.
  }
}

/** The name of a user of this machine, or, where no file has it, its number: `uid 1000`. */
export function readUserName(uid: number, paths: Paths): string {
  const lines = readFileIfExists(paths.users)?.split('\n') ?? []
  const line = lines.find((entry) => entry.split(':')[2] === String(uid))
  return line?.split(':')[0] ?? `uid ${uid}`
}

const isRoot = () => process.getuid?.() === 0

/** The numbers in the line of a user or a group, by the file of these: `<name>:x:<number>[:<number>]:...`. */
function readAccountIds(name: string, file: string): number[] | undefined {
  const line = readFileIfExists(file)
    ?.split('\n')
    .find((entry) => entry.startsWith(`${name}:`))
  const [, first, second] = /^[^:]*:[^:]*:(\d+):(\d*)/.exec(line ?? '') ?? []
  return first === undefined ? undefined : [first, second].filter(Boolean).map(Number)
}
