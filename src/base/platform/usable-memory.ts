import { totalmem } from 'node:os'
import { join } from 'node:path'
import { readFileIfExists } from './files.ts'

/** cgroup v2 hard limit, cgroup v2 throttling limit, cgroup v1 limit. */
const CGROUP_LIMIT_FILES = ['memory.max', 'memory.high', 'memory.limit_in_bytes']

/**
 * Returns the physical memory, or the lowest cgroup limit (container, systemd MemoryMax) if that is smaller.
 * Limits are inherited, so all ancestors are checked. In a container, the path from the kernel may start
 * above the visible hierarchy, whose root is then the container's own cgroup.
 * @param root directory that contains /proc and /sys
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
  const files = ['', ...directories].flatMap((dir) => CGROUP_LIMIT_FILES.map((file) => join(dir, file)))
  const texts = files.map((file) => readFileIfExists(join(root, 'sys/fs/cgroup', mount, file))?.trim() ?? '')
  // `max` means no limit. cgroup v1 uses a huge number instead, which exceeds the physical memory.
  return texts.flatMap((text) => (/^\d+$/.test(text) && Number(text) > 0 ? Number(text) : []))
}
