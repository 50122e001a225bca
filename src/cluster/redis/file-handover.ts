import { constants, fchmodSync, fchownSync, fstatSync, lstatSync, mkdirSync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { ensureServiceLogFile, readRedisAccount, readServiceAccount } from '../../base/platform/accounts.ts'
import { type FileOwner, listDirectory, readFileIfExists, useAndClose } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ServiceSupervisor } from '../../base/platform/service-catalog.ts'

const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = constants

const PROGRAMS = ['redis', 'sentinel'] as const
/** The data directory holds the directory of the append-only file, which holds only files. */
const DATA_DEPTH = 2
/** The entry has vanished, or is a symlink or a socket. */
const SKIPPED_OPEN_ERRORS: readonly unknown[] = ['ENOENT', 'ELOOP', 'ENXIO']

/**
 * Gives the files of Redis and Sentinel to their user. Earlier releases ran both as the service user. Such
 * a process outlives the upgrade, so its files change owner only once it has stopped. Each update starts from
 * the running processes and the files, and so completes an interrupted one.
 */
export class RedisFileHandover {
  private readonly paths: InstallPaths
  private readonly services: Pick<ServiceSupervisor, 'running'>
  /** True if Redis has a user of its own, and the last update found no process of the service user. */
  isComplete = false

  constructor(paths: InstallPaths, services: Pick<ServiceSupervisor, 'running'>) {
    this.paths = paths
    this.services = services
  }

  /**
   * Call it before Redis or Sentinel starts. It leaves their configuration files alone: the launchers replace
   * those afterwards, which is how the units know that they can start.
   */
  async update(): Promise<void> {
    const { paths } = this
    const service = readServiceAccount(paths)
    const redis = readRedisAccount(paths)
    if (!service || !redis) return
    const isSeparate = redis.uid !== service.uid
    const processes = await Promise.all(PROGRAMS.map((name) => this.services.running(name)))
    const pending = PROGRAMS.filter((_, i) => isSeparate && readProcessUid(processes[i]) === service.uid)
    try {
      handOverConfigDirectory(paths, service, redis, pending.length > 0)
      if (!pending.includes('redis'))
        takeDirectory(paths.redisData, redis, 0o750, (fd) => handOverData(fd, service, redis, DATA_DEPTH))
      for (const name of PROGRAMS.filter((program) => !pending.includes(program))) {
        ensureServiceLogFile(paths, paths.logs[name])
        // Only root can create entries in the log directory. The group stays, for those who read logs.
        useEntry(paths.logs[name], (fd) => fchownSync(fd, redis.uid, -1))
      }
    } catch (error) {
      throw new Error(`cannot give Redis and Sentinel their files: ${errorMessage(error)}`, { cause: error })
    }
    this.isComplete = isSeparate && pending.length === 0
  }
}

/** @param isShared a process of the service user still writes its configuration and reads the key */
function handOverConfigDirectory(
  paths: InstallPaths,
  from: FileOwner,
  to: FileOwner,
  isShared: boolean,
): void {
  const modes = {
    [paths.storeKey]: isShared ? 0o640 : 0o600,
    [paths.storeCertificate]: 0o644,
    [paths.peerCaBundle]: 0o644,
  }
  takeDirectory(dirname(paths.redisConfig), to, isShared ? 0o770 : 0o700, () => {
    for (const [path, mode] of Object.entries(modes))
      useEntry(path, (fd) => {
        const stats = fstatSync(fd)
        // Anything else could be a hard link to a file of root.
        if (stats.isFile() && [from.uid, to.uid].includes(stats.uid)) setOwner(fd, to, mode)
      })
  })
}

/** Walks by file descriptor, so that replacing a directory with a symlink has no effect. */
function handOverData(directoryFd: number, from: FileOwner, to: FileOwner, depth: number): void {
  const directory = `/proc/self/fd/${directoryFd}`
  for (const name of listDirectory(directory))
    useEntry(`${directory}/${name}`, (fd) => {
      const stats = fstatSync(fd)
      // Anything else could be a hard link to a file of root.
      if (stats.uid === from.uid) setOwner(fd, to, stats.isDirectory() ? 0o750 : 0o640)
      if (stats.isDirectory() && depth > 1) handOverData(fd, from, to, depth - 1)
    })
}

/** Creates or takes a directory whose parent belongs to root. It may be a symlink only if root made that. */
function takeDirectory(path: string, owner: FileOwner, mode: number, use: (fd: number) => void): void {
  mkdirSync(path, { recursive: true })
  useAndClose(openSync(path, O_DIRECTORY | (lstatSync(path).uid === 0 ? 0 : O_NOFOLLOW)), (fd) => {
    setOwner(fd, owner, mode)
    use(fd)
  })
}

/** Opens a directory entry, unless it is a symlink or missing. Does not block on a pipe. */
function useEntry(path: string, use: (fd: number) => void): void {
  let fd: number
  try {
    fd = openSync(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
  } catch (error) {
    if (SKIPPED_OPEN_ERRORS.includes((error as NodeJS.ErrnoException).code)) return
    throw error
  }
  useAndClose(fd, use)
}

/** The mode comes first, so that the former owner keeps its access through the group without a gap. */
function setOwner(fd: number, { uid, gid }: FileOwner, mode: number): void {
  fchmodSync(fd, mode)
  fchownSync(fd, uid, gid)
}

function readProcessUid(target: { readonly pid: number } | undefined): number | undefined {
  const status = target && readFileIfExists(`/proc/${target.pid}/status`)
  const uid = /^Uid:\s+(\d+)/m.exec(status ?? '')?.[1]
  return uid === undefined ? undefined : Number(uid)
}
