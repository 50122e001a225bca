/** Decides from the mount tables which filesystems to measure. */

import type { UnwatchedMount } from '../../protocol/stats/samples.ts'

/** Always full, and never writable. */
const IMAGE_TYPE = /^(squashfs|erofs|iso9660|udf|cramfs|romfs)$/
/** These could block the agent in statfs. */
const REMOTE_TYPE = /^(nfs4?|cifs|smb\w*|ceph|9p|virtiofs|lustre|fuse(blk|\..*)?)$/
const DEVICELESS_DISK_TYPE = /^(zfs|ubifs|jffs2)$/
/** The kernel's own mounts, and those that come and go with a login, a service or a container. */
const TRANSIENT_PATH =
  /^\/(dev(?!\/shm$)|proc|sys|snap|run\/(user|credentials|systemd|netns|snapd|docker|containerd|containers|k3s)|var\/lib\/lxcfs)(\/|$)|^\/var\/(snap|lib\/(docker|containers|kubelet|lxd|incus))\//

export interface Filesystem {
  /** The device, or `tmpfs:` and the mount point. */
  readonly name: string
  readonly mountPoint: string
  readonly type: string
  /** The same for all mounts of a filesystem. */
  readonly id: string
  readonly isOnDisk: boolean
  /** Only the superblock counts, because systemd makes every mount read-only for the agent. */
  readonly isReadOnly: boolean
  /** True if the kernel says that it stopped writing after an error. */
  readonly isAborted: boolean
  /** True for the empty directory with which systemd hides a path from the agent. */
  readonly isMask: boolean
}

/** Returns the shortest mount points first. A later mount hides an earlier one. */
function parseMounts(mountinfo: string): Filesystem[] {
  const byMountPoint = new Map<string, Filesystem>()
  for (const match of mountinfo.matchAll(/^\S+ \S+ (\S+) (\S+) (\S+) .*? - (\S+) (\S*) (\S+)/gm)) {
    const [, device = '', root = '', mountPoint = '', type = '', source = '', options = ''] =
      match.map(decodeOctalEscapes)
    const isOnDisk = mountPoint === '/' || source.startsWith('/dev/') || DEVICELESS_DISK_TYPE.test(type)
    const isAborted = /,(emergency_ro|shutdown)(,|$)/.test(options)
    byMountPoint.set(mountPoint, {
      name: isOnDisk ? source : `${type}:${mountPoint}`,
      mountPoint,
      type,
      id: type === 'tmpfs' ? device : source,
      isOnDisk,
      isReadOnly: isAborted || /^ro\b/.test(options),
      isAborted,
      isMask: type === 'tmpfs' && /\/inaccessible(\/|$)/.test(root),
    })
  }
  return [...byMountPoint.values()].sort((a, b) => a.mountPoint.length - b.mountPoint.length)
}

/** Lists each local filesystem that can fill up once, with those in memory last. */
export function listFilesystems(mountinfo: string): Filesystem[] {
  const local = parseMounts(mountinfo).filter(({ type, mountPoint, isOnDisk, isMask }) =>
    isOnDisk
      ? !IMAGE_TYPE.test(type) && !REMOTE_TYPE.test(type)
      : type === 'tmpfs' && !isMask && !TRANSIENT_PATH.test(mountPoint),
  )
  return Array.from(Map.groupBy(local, ({ id }) => id).values(), ([first]) => first!).sort(
    (a, b) => Number(b.isOnDisk) - Number(a.isOnDisk),
  )
}

/** @param initMountinfo the mounts of process 1, which include those hidden from the agent */
export function listUnwatchedMounts(mountinfo: string, initMountinfo: string): UnwatchedMount[] {
  const mounts = parseMounts(mountinfo)
  const masks = mounts.filter(({ isMask }) => isMask)
  const hidden = listFilesystems(initMountinfo).filter(
    ({ id, mountPoint }) =>
      masks.some((mask) => `${mountPoint}/`.startsWith(`${mask.mountPoint}/`)) &&
      !mounts.some((mount) => mount.id === id),
  )
  const remote = mounts.filter(
    ({ type, mountPoint, isReadOnly }) =>
      REMOTE_TYPE.test(type) && !isReadOnly && !TRANSIENT_PATH.test(mountPoint),
  )
  return [
    ...hidden.map(({ mountPoint }) => ({ name: mountPoint, reason: 'hidden from the agent' })),
    ...remote.map(({ mountPoint, type }) => ({ name: mountPoint, reason: type })),
  ]
}

/** Returns whether fstab wants each mount point writable. A manual mount may have any options. */
export function parseFstabModes(fstab: string): Map<string, boolean> {
  const modes = new Map<string, boolean>()
  for (const line of fstab.split('\n')) {
    const [source = '', path, , list = ''] = line.trim().split(/\s+/)
    const options = list.split(',')
    if (source.startsWith('#') || path === undefined) continue
    const isWritable = options.lastIndexOf('ro') <= options.lastIndexOf('rw')
    if (isWritable && options.some((option) => /^(noauto|r?bind)$/.test(option))) continue
    modes.set(decodeOctalEscapes(path).replace(/(?<=.)\/$/, ''), isWritable)
  }
  return modes
}

const decodeOctalEscapes = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)))
