import { statfsSync, writeFileSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import { type DiskSample, MAX_UNWATCHED_MOUNTS, type ResourceSample } from '../../protocol/stats/samples.ts'
import { type Filesystem, listFilesystems, listUnwatchedMounts, parseFstabModes } from './mounts.ts'
import { readOrEmpty, toPercent } from './readings.ts'

/** Keeps a sample within the store's size limit. */
const MAX_DISKS = 32
/** Beyond MAX_DISKS, a filesystem that is this full displaces an emptier one. */
const PRIORITY_PERCENT = 75

/** Measures the local filesystems, and tells those that turned read-only from those that are so by design. */
export class DiskMeter {
  private readonly root: string
  private readonly stateFile: string | undefined
  /** Whether each mounted filesystem was writable when it was first seen. */
  private wasWritable: ReadonlyMap<string, boolean>
  private savedText: string

  /**
   * @param root the directory that contains proc and etc
   * @param stateFile outlasts a restart of the agent. It must not be on a disk, which may be the failed one
   */
  constructor(root: string, stateFile: string | undefined) {
    this.root = root
    this.stateFile = stateFile
    this.savedText = stateFile === undefined ? '' : readOrEmpty(stateFile)
    this.wasWritable = attempt(() => new Map<string, boolean>(JSON.parse(this.savedText)), new Map())
  }

  measure(): Pick<ResourceSample, 'disks' | 'unwatched'> {
    const read = (path: string) => readOrEmpty(this.root + path)
    const mountinfo = read('/proc/self/mountinfo')
    const filesystems = listFilesystems(mountinfo)
    if (filesystems.length > 0) this.remember(filesystems)
    const fstab = parseFstabModes(read('/etc/fstab'))
    const unwatched = listUnwatchedMounts(mountinfo, read('/proc/1/mountinfo'))
    const disks = filesystems.flatMap((filesystem): DiskSample | [] => {
      const { name, mountPoint, isReadOnly, isAborted, isOnDisk } = filesystem
      const shouldBeWritable = fstab.get(mountPoint) ?? this.wasWritable.get(toKey(filesystem)) === true
      const hasFailed = isAborted || (isReadOnly && shouldBeWritable)
      // A read-only tmpfs only hides a directory.
      if (isReadOnly && !isOnDisk && !hasFailed) return []
      const usage = attempt(() => measureUsage(filesystem), undefined)
      if (usage) return { name, mountPoint, ...usage, ...(isReadOnly && { isReadOnly }), hasFailed }
      unwatched.push({ name: mountPoint, reason: 'no size' })
      return []
    })
    if (disks.length > MAX_DISKS) disks.sort((a, b) => rankUrgency(b) - rankUrgency(a))
    for (const { mountPoint } of disks.splice(MAX_DISKS))
      unwatched.push({ name: mountPoint, reason: `over the limit of ${MAX_DISKS}` })
    return { disks, ...(unwatched.length > 0 && { unwatched: unwatched.slice(0, MAX_UNWATCHED_MOUNTS) }) }
  }

  /** Keeps the first state, because a system image is made writable for an update and then locked again. */
  private remember(filesystems: readonly Filesystem[]): void {
    this.wasWritable = new Map(
      filesystems.map((item) => [toKey(item), this.wasWritable.get(toKey(item)) ?? !item.isReadOnly]),
    )
    const { stateFile } = this
    const text = JSON.stringify([...this.wasWritable])
    if (stateFile === undefined || text === this.savedText) return
    // If /run is full, the next sample tries again.
    attempt(() => {
      writeFileSync(stateFile, text)
      this.savedText = text
    }, undefined)
  }
}

const toKey = ({ id, mountPoint }: Filesystem): string => `${id} ${mountPoint}`

/** The emptier ones rank equally, so that the selection does not change with every sample. */
function rankUrgency({ mountPoint, percent, inodePercent = 0, isReadOnly, hasFailed }: DiskSample): number {
  if (hasFailed || mountPoint === '/') return 101
  return isReadOnly ? 0 : Math.max(PRIORITY_PERCENT, percent, inodePercent)
}

function measureUsage({ mountPoint, type }: Filesystem) {
  const { bsize, blocks, bfree, bavail, files, ffree } = statfsSync(mountPoint)
  const used = blocks - bfree
  if (used + bavail <= 0) return undefined
  // Btrfs, FAT and UBIFS report no inodes, and ZFS derives the number from its free space.
  const hasInodeLimit = files > 0 && ffree <= files && type !== 'zfs'
  return {
    totalBytes: blocks * bsize,
    usedBytes: used * bsize,
    percent: toPercent(used, used + bavail),
    ...(hasInodeLimit && { inodePercent: toPercent(files - ffree, files) }),
  }
}
