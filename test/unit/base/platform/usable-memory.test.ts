import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readUsableMemoryBytes } from '../../../../src/base/platform/usable-memory.ts'
import { caseFixture } from '../../../support/tables/fixtures.ts'

const [limit, machine] = [...caseFixture('73-container-memory.txt').matchAll(/: (\d+)$/gm)].map(([, n]) =>
  Number(n),
)
const MB = 1 << 20

/** Creates a fake /proc and /sys tree. */
function createFakeRoot(files: Record<string, string | number>): string {
  const root = mkdtempSync(join(tmpdir(), 'memory-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), `${text}\n`)
  }
  return root
}

const v1 = (path: string) => ({ 'proc/self/cgroup': `12:cpu,cpuacct:/\n4:memory:${path}\n0::/` })
const v2 = (path: string) => ({ 'proc/self/cgroup': `0::${path}` })
const none = 9223372036854771712n

describe('usable memory', () => {
  it.each<[string, Record<string, string | number>, number]>([
    ['a cgroup v1 container', { ...v1('/'), 'sys/fs/cgroup/memory/memory.limit_in_bytes': limit! }, limit!],
    [
      'a cgroup v1 container that sees its host path',
      { ...v1('/docker/4f'), 'sys/fs/cgroup/memory/memory.limit_in_bytes': limit! },
      limit!,
    ],
    [
      'a lower limit on the parent, cgroup v1',
      {
        ...v1('/a/b'),
        'sys/fs/cgroup/memory/memory.limit_in_bytes': String(none),
        'sys/fs/cgroup/memory/a/memory.limit_in_bytes': 300 * MB,
        'sys/fs/cgroup/memory/a/b/memory.limit_in_bytes': limit!,
      },
      300 * MB,
    ],
    [
      'no limit, cgroup version 1',
      { ...v1('/a'), 'sys/fs/cgroup/memory/a/memory.limit_in_bytes': String(none) },
      machine!,
    ],
    ['a cgroup v2 container', { ...v2('/'), 'sys/fs/cgroup/memory.max': limit! }, limit!],
    [
      "a unit with systemd's MemoryMax",
      {
        ...v2('/system.slice/cts-auth.service'),
        'sys/fs/cgroup/system.slice/memory.max': 'max',
        'sys/fs/cgroup/system.slice/cts-auth.service/memory.max': limit!,
      },
      limit!,
    ],
    [
      'a slice whose memory.high is below the limit of its unit',
      {
        ...v2('/system.slice/cts-auth.service'),
        'sys/fs/cgroup/system.slice/memory.max': 400 * MB,
        'sys/fs/cgroup/system.slice/memory.high': 200 * MB,
        'sys/fs/cgroup/system.slice/cts-auth.service/memory.max': limit!,
      },
      200 * MB,
    ],
    [
      'both versions at once',
      { 'proc/self/cgroup': `4:memory:/a\n0::/a`, 'sys/fs/cgroup/unified/a/memory.max': limit! },
      limit!,
    ],
    [
      'a path outside the hierarchy visible to the container',
      { ...v2('/../../b'), 'sys/fs/cgroup/b/memory.max': limit! },
      limit!,
    ],
    ['no limit, cgroup version 2', { ...v2('/a'), 'sys/fs/cgroup/a/memory.max': 'max' }, machine!],
    ['a limit above the physical memory', { ...v2('/'), 'sys/fs/cgroup/memory.max': 2 ** 50 }, machine!],
    ['no control groups', {}, machine!],
  ])('with %s', (_, files, bytes) => {
    expect(readUsableMemoryBytes(createFakeRoot(files), machine)).toBe(bytes)
  })
})
