import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { listFilesystems, listUnwatchedMounts, parseFstabModes } from '../../../../src/agent/sample/mounts.ts'
import { ResourceMeter } from '../../../../src/agent/sample/resources.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

function writeFiles(root: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
}

const SLICE = 'sys/fs/cgroup/system.slice'

test('measures CPU between two calls, and memory without the page cache', () => {
  const root = createTempDir()
  const meter = new ResourceMeter(root)
  writeFiles(root, {
    'proc/stat': 'cpu  100 0 100 700 100 0 0 0 50 0\ncpu0 1 1 1 1\n',
    'proc/meminfo': 'MemTotal:    4000 kB\nMemFree:    100 kB\nMemAvailable:   3000 kB\n',
    [`${SLICE}/frr.service/cpu.stat`]: 'usage_usec 1000000\n',
    [`${SLICE}/frr.service/memory.stat`]: 'anon 400000\nfile 3000000\nshmem 9600\nanon_thp 0\n',
    [`${SLICE}/system-ssh.slice/ssh@mgmt.service/cpu.stat`]: 'usage_usec 500\n',
    [`${SLICE}/boot.mount/cpu.stat`]: 'usage_usec 1\n',
  })
  expect(meter.measure(1000)).toEqual({
    memoryPercent: 25,
    memoryTotalBytes: 4_096_000,
    memoryUsedBytes: 1_024_000,
    disks: [],
    services: [{ name: 'frr', memoryBytes: 409_600, memoryPercent: 10 }, { name: 'ssh@mgmt' }],
  })
  writeFiles(root, {
    'proc/stat': 'cpu  300 0 200 1300 200 0 0 0 250 0\n',
    [`${SLICE}/frr.service/cpu.stat`]: 'usage_usec 16000000\n',
    // It has restarted.
    [`${SLICE}/system-ssh.slice/ssh@mgmt.service/cpu.stat`]: 'usage_usec 20\n',
  })
  const { cpuPercent, services } = meter.measure(11_000)
  expect([cpuPercent, ...services.map((service) => service.cpuPercent)]).toEqual([30, 150, undefined])
})

test('reports nothing as 0 on a system without these files', () => {
  const meter = new ResourceMeter(createTempDir())
  meter.measure()
  expect(meter.measure()).toEqual({ disks: [], services: [] })
})

test('lists each local filesystem once, unless another mount hides it', () => {
  const mountinfo = `30 1 8:1 /tmp/private /tmp rw shared:1 master:2 - ext4 /dev/sda1 rw
20 1 8:1 / / ro,relatime - ext4 /dev/sda1 rw
21 20 0:5 / /run rw - tmpfs tmpfs rw
22 20 8:2 / /srv/my\\040data ro - xfs /dev/mapper/data rw
23 20 7:0 / /snap/core/1 ro - squashfs /dev/loop0 ro
24 20 0:40 / /mnt/nas rw - nfs4 nas:/export rw
25 20 8:17 / /mnt/usb rw - fuseblk /dev/sdb1 rw
26 20 0:41 / /var/lib/docker/overlay2/a/merged rw - overlay overlay rw
27 20 8:3 / /home rw - ext4 /dev/sda3 rw
29 21 0:6 / /run/user/1000 rw - tmpfs tmpfs rw
31 20 0:7 / /var/lib/kubelet/pods/a/token rw - tmpfs tmpfs rw
32 20 0:5 /lock /var/lock rw - tmpfs tmpfs rw
28 27 0:5 /inaccessible /home ro - tmpfs tmpfs rw
`
  expect(listFilesystems(mountinfo)).toMatchObject([
    { name: '/dev/sda1', mountPoint: '/' },
    { name: '/dev/mapper/data', mountPoint: '/srv/my data' },
    { name: 'tmpfs:/run', mountPoint: '/run' },
  ])
  expect(listUnwatchedMounts(mountinfo, mountinfo.replace(/^28 .*/m, ''))).toEqual([
    { name: '/home', reason: 'hidden from the agent' },
    { name: '/mnt/nas', reason: 'nfs4' },
    { name: '/mnt/usb', reason: 'fuseblk' },
  ])
  expect(listFilesystems('1 0 0:9 / / rw - overlay root-overlay rw\n')).toMatchObject([
    { name: 'root-overlay', mountPoint: '/' },
  ])
})

test('marks a filesystem that is itself read-only, but not a read-only mount of a writable one', () => {
  const mountinfo = `20 1 8:1 / / ro - ext4 /dev/sda1 rw,errors=remount-ro
21 20 254:0 / /usr ro - ext4 /dev/mapper/usr ro,seclabel
`
  expect(listFilesystems(mountinfo).map(({ isReadOnly }) => isReadOnly)).toEqual([false, true])
})

test('reads from fstab which filesystems should be writable', () => {
  const fstab =
    '# a /old ext4 rw\na / ext4 errors=remount-ro 0 1\nb /usr/ ext4 defaults,ro\nc /mnt auto noauto\n'
  expect(Object.fromEntries(parseFstabModes(fstab))).toEqual({ '/': true, '/usr': false })
})

test.each([
  ['the ZFS cache above its minimum is available', '', 7_168_000, 38],
  ['a ZFS cache below its minimum is not', '', 512_000, 98],
  ["the host's cache means nothing in a small container", '', 99_000_000, 98],
  ['huge pages are set aside', 'Hugetlb: 9000 kB', 0, 80],
  ['also on an older kernel', 'HugePages_Total: 4\nHugepagesize: 2000 kB', 0, 90],
  ['free huge pages do not hide a shortage', 'HugePages_Free: 1\nHugetlb: 2000 kB', 0, 97.5],
])('memory: %s', (_, lines, cacheBytes, percent) => {
  const root = createTempDir()
  writeFiles(root, {
    'proc/meminfo': `MemTotal: 10000 kB\nMemAvailable: 200 kB\n${lines}\n`,
    'proc/spl/kstat/zfs/arcstats': `c_min  4  1024000\nhdr_size  4  9\nsize  4  ${cacheBytes}\n`,
  })
  expect(new ResourceMeter(root).measure().memoryPercent).toBe(percent)
})
