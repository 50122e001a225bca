import { totalmem } from 'node:os'
import { join } from 'node:path'
import { readFileIfExists } from './files.ts'

/**
 * What a control group's files are called that say how much memory it may use: version 2 (the second
 * throttles), 1.
 */
const CGROUP_LIMIT_FILES = ['memory.max', 'memory.high', 'memory.limit_in_bytes']

/**
 * How many bytes of memory the programs of this server can use: those of the machine, or fewer where a
 * control group bounds them. A container and systemd's MemoryMax do: the kernel kills there what takes more,
 * whatever the machine has. Each group bounds those in it, so the whole way up counts; in a container the way
 * that the kernel tells may begin above what the container sees, and then what it sees as the top is its own
 * group.
 * @param root the folder in which /proc and /sys are
 */
export function readUsableMemoryBytes(root = '/', physicalBytes = totalmem()): number {
  const lines = (readFileIfExists(join(root, 'proc/self/cgroup')) ?? '').split('\n')
  const limits = lines.flatMap((line) => {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? []
    if (path === undefined) return []
    if (controllers === '') return ['', 'unified'].flatMap((mount) => readAncestorLimits(root, mount, path))
    return controllers!.split(',').includes('memory') ? readAncestorLimits(root, 'memory', path) : []
  })
  return Math.min(physicalBytes, ...limits)
}

function readAncestorLimits(root: string, mount: string, path: string): number[] {
  const names = path.split('/').filter((name) => name !== '' && name !== '..')
  const directories = names.map((_, last) => names.slice(0, last + 1).join('/'))
  return ['', ...directories].flatMap((directory) =>
    CGROUP_LIMIT_FILES.flatMap((file) =>
      parseLimit(readFileIfExists(join(root, 'sys/fs/cgroup', mount, directory, file))),
    ),
  )
}

/** `max`, and in version 1 a number that no machine has, are no limits. */
function parseLimit(text: string | undefined): number[] {
  const bytes = /^\d+$/.test(text?.trim() ?? '') ? Number(text) : 0
  return bytes > 0 ? [bytes] : []
}
