import { spawnSync } from 'node:child_process'
import { fchownSync, lstatSync, mkdirSync, openSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type FileOwner, readFileIfExists, replaceFile, useAndClose } from './files.ts'
import type { InstallPaths } from './paths.ts'

/** Members of this group have the same administrative rights as root. The packages create it. */
const ADMIN_GROUP = 'netq'
/** Members of this group have the operator role. The server's package creates it. */
export const OPERATOR_GROUP = 'netq-operator'
/** Members of this group may query, and log in to the console. The packages create it. */
export const READER_GROUP = 'netq-reader'
/** Each role has the rights of a reader. */
const READING_GROUPS = [READER_GROUP, OPERATOR_GROUP, ADMIN_GROUP]
/** Unprivileged user and group of the server daemons that do not need root. The packages create them. */
export const SERVICE_USER = 'netqd'
/** The user of Redis and Sentinel. Their group is that of the services, which read the store through it. */
const REDIS_USER = 'netq-redis'

/** Returns true for root and for members of the admin group. */
export function isAdministrator(uid: number, groups: readonly number[], paths: InstallPaths): boolean {
  return uid === 0 || includesGroup(groups, ADMIN_GROUP, paths)
}

export const isOperator = (groups: readonly number[], paths: InstallPaths): boolean =>
  includesGroup(groups, OPERATOR_GROUP, paths)

/** Returns true for root and for the members of any of netq's groups. */
export function isReader(uid: number, groups: readonly number[], paths: InstallPaths): boolean {
  return uid === 0 || READING_GROUPS.some((name) => includesGroup(groups, name, paths))
}

/** Returns true if the group file names the user in one of netq's groups. It needs no directory. */
export const isListedAsReader = (user: string, paths: InstallPaths): boolean =>
  isListedIn(READING_GROUPS, user, paths)

/** Like `isListedAsReader`, for the admin group. */
export const isListedAsAdministrator = (user: string, paths: InstallPaths): boolean =>
  isListedIn([ADMIN_GROUP], user, paths)

function isListedIn(groups: readonly string[], user: string, paths: InstallPaths): boolean {
  return readLines(paths.groups).some((line) => {
    const [name = '', , , members = ''] = line.split(':')
    return groups.includes(name) && members.split(',').includes(user)
  })
}

function includesGroup(groups: readonly number[], name: string, paths: InstallPaths): boolean {
  const [gid] = readAccountIds(name, paths.groups) ?? []
  return gid !== undefined && groups.includes(gid)
}

/** Returns undefined if the group does not exist or this process is not root. */
export function readAdminGroupId(paths: InstallPaths): number | undefined {
  return isRoot() ? readAccountIds(ADMIN_GROUP, paths.groups)?.[0] : undefined
}

/** Returns undefined if the services run as the user who started them, as in a checkout. */
export function readServiceAccount(paths: InstallPaths): FileOwner | undefined {
  const [uid, gid] = (isRoot() && readAccountIds(SERVICE_USER, paths.users)) || []
  return uid === undefined || gid === undefined ? undefined : { uid, gid }
}

/** Returns the account of Redis and Sentinel, which is the service account where they have no user. */
export function readRedisAccount(paths: InstallPaths): FileOwner | undefined {
  const service = readServiceAccount(paths)
  return service && { uid: readAccountIds(REDIS_USER, paths.users)?.[0] ?? service.uid, gid: service.gid }
}

/** Returns the argv prefix that runs a command as the service user; empty if no switch is needed. */
export function serviceUserCommandPrefix(paths: InstallPaths): string[] {
  return buildUserPrefix(readServiceAccount(paths))
}

/** Returns the argv prefix that runs a command under an account; empty without one. */
export function buildUserPrefix(account: FileOwner | undefined): string[] {
  if (!account) return []
  const user = toSetprivName(account.uid, '/etc/passwd')
  return [...buildGroupPrefix(account.gid), `--reuid=${user}`, '--no-new-privs']
}

/** Returns the argv prefix that runs a command with this group and no other. */
export function buildGroupPrefix(gid: number): string[] {
  return ['setpriv', `--regid=${toSetprivName(gid, '/etc/group')}`, '--clear-groups']
}

/** setpriv first looks a number up as a name, which no file has, and so would wait for a directory server. */
const toSetprivName = (id: number, file: string): string => findAccountName(id, file) ?? String(id)

/** Writes a secret that the service user can read but not change. In a checkout, only the writer can. */
export function replaceFileForServiceGroup(paths: InstallPaths, path: string, text: string): void {
  const gid = readServiceAccount(paths)?.gid
  if (gid === undefined) replaceFile(path, text, 0o600)
  else replaceFile(path, text, 0o640, { uid: 0, gid })
}

/** Creates a missing log file for the service user, who cannot create files in the root-owned directory. */
export function ensureServiceLogFile(paths: InstallPaths, path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  const account = readServiceAccount(paths)
  if (!account || lstatSync(path, { throwIfNoEntry: false })) return
  useAndClose(openSync(path, 'ax', 0o640), (fd) => fchownSync(fd, account.uid, account.gid))
}

/**
 * Removes a directory whose parent is owned by root and whose contents belong to the service user or to the
 * user of Redis. They delete the contents, because they could plant a symlink for root to follow. The next
 * call retries leftovers.
 */
export function removeAsServiceUser(paths: InstallPaths, directory: string): void {
  const service = readServiceAccount(paths)
  const redis = readRedisAccount(paths)
  for (const account of service?.uid === redis?.uid ? [service] : [service, redis]) {
    const [command = '', ...args] = [...buildUserPrefix(account), 'rm', '-rf', '--', directory]
    spawnSync(command, args, { stdio: 'ignore' })
  }
  try {
    // Only root's entries remain. Those users cannot replace this directory or its parents.
    for (const name of readdirSync(directory)) unlinkSync(join(directory, name))
    rmdirSync(directory)
  } catch {
    // Already removed.
  }
}

/** Resolves a user and a group name. `-` yields -1, which chown ignores. Throws for an unknown name. */
export function readOwner(user: string, group: string, paths: InstallPaths): FileOwner {
  const [uid] = user === '-' ? [-1] : (readAccountIds(user, paths.users) ?? [])
  const [gid] = group === '-' ? [-1] : (readAccountIds(group, paths.groups) ?? [])
  if (uid === undefined || gid === undefined) throw new Error(`the account ${user}:${group} does not exist`)
  return { uid, gid }
}

/** Falls back to `uid 1000` if the passwd file has no entry. */
export function readUserName(uid: number, paths: InstallPaths): string {
  return findUserName(uid, paths) ?? (uid === 0 ? 'root' : `uid ${uid}`)
}

export function findUserName(uid: number, paths: InstallPaths): string | undefined {
  return findAccountName(uid, paths.users)
}

function findAccountName(id: number, file: string): string | undefined {
  const line = readLines(file).find((entry) => entry.split(':')[2] === String(id))
  return line?.split(':')[0]
}

/** Returns true if this machine's own passwd file has the account, as opposed to a directory. */
export const isLocalAccount = (user: string): boolean => readAccountIds(user, '/etc/passwd') !== undefined

const isRoot = () => process.getuid?.() === 0
const readLines = (file: string) => readFileIfExists(file)?.split('\n') ?? []

/** Reads the IDs from a passwd or group line: `<name>:x:<id>[:<id>]:...`. */
function readAccountIds(name: string, file: string): number[] | undefined {
  const line = readLines(file).find((entry) => entry.startsWith(`${name}:`))
  const [, first, second] = /^[^:]*:[^:]*:(\d+):(\d*)/.exec(line ?? '') ?? []
  return first === undefined ? undefined : [first, second].filter(Boolean).map(Number)
}
