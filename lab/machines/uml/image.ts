import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ensureBaseImage, ensureLabCache, findMachineBlocker, OPERATOR } from '../base-image.ts'
import { RUNNER, RUNNER_UNIT } from './runner.ts'

/** Kernel modules of Debian's user-mode-linux, one directory per version. */
const MODULES = '/usr/lib/uml/modules'
/** Maximum size of the sparse disk file. */
const SIZE = '3G'
/** Debian's services would occupy netq's ports, and its timers cost CPU. */
const DISABLED = [
  ...['redis-server', 'redis-sentinel', 'influxdb', 'frr', 'lldpd', 'ntpsec', 'cron'],
  ...['apt-daily.timer', 'apt-daily-upgrade.timer', 'dpkg-db-backup.timer', 'e2scrub_all.timer'],
]

/** Returns why User-mode Linux cannot run here, or undefined if it can. */
export function findUmlBlocker(): string | undefined {
  const why = findMachineBlocker()
  if (why !== undefined) return why
  if (!existsSync('/usr/bin/linux.uml') || !existsSync(MODULES))
    return 'User-mode Linux needs linux.uml (apt-get install user-mode-linux)'
  if (!existsSync('/usr/sbin/mke2fs')) return 'the disk image needs mke2fs (apt-get install e2fsprogs)'
  if (!existsSync('/usr/bin/gcc')) return 'User-mode Linux needs gcc (apt-get install gcc libc6-dev)'
  return undefined
}

/**
 * Builds disk $6 from base $1, the runner ($2, $3), the kernel modules and the packages ($7 ...), in a
 * private overlay under $4. mke2fs populates the disk, so no loop device is needed. As in any image build,
 * policy-rc.d keeps the packages from starting services.
 */
const BUILD_SCRIPT = `
set -e
base=$1 runner=$2 unit=$3 work=$4 size=$5 disk=$6
shift 6
mkdir -p "$work/upper" "$work/work" "$work/root"
mount -t overlay overlay -o "lowerdir=$base,upperdir=$work/upper,workdir=$work/work" "$work/root"
cd "$work/root"
: >etc/fstab
rm -f etc/machine-id && : >etc/machine-id
mkdir -p lib/modules
cp -a ${MODULES}/. lib/modules/
for version in lib/modules/*; do chroot . depmod "\${version##*/}"; done
printf '%s' "$runner" >usr/local/sbin/lab-runner
chmod 755 usr/local/sbin/lab-runner
printf '%s' "$unit" >etc/systemd/system/lab-runner.service
printf '#!/bin/sh\\nexit 101\\n' >usr/sbin/policy-rc.d
chmod 755 usr/sbin/policy-rc.d
for deb; do
  cp "$deb" root/
  set -- "$@" "/root/\${deb##*/}"
  shift
done
if [ $# -gt 0 ]; then DEBIAN_FRONTEND=noninteractive chroot . apt-get install --yes --quiet "$@"; fi
rm -f usr/sbin/policy-rc.d root/*.deb
chroot . systemctl --quiet disable ${DISABLED.join(' ')} || true
chroot . systemctl --quiet enable lab-runner.service
if chroot . getent group netq >/dev/null; then chroot . adduser --quiet ${OPERATOR} netq; fi
cd /
mke2fs -q -F -t ext4 -O ^metadata_csum,^has_journal -d "$work/root" "$disk" "$size"
`

/**
 * Returns a read-only Debian disk image with these packages, installed in a chroot without /proc. Images are
 * cached by content. Throws if the build fails.
 */
export function ensureUmlImage(debs: readonly string[]): string {
  const base = ensureBaseImage({ kernel: true })
  const hash = createHash('sha256').update(`${basename(base)} ${BUILD_SCRIPT} ${RUNNER} ${RUNNER_UNIT}`)
  for (const deb of debs) hash.update(readFileSync(deb))
  const cached = join(ensureLabCache(), `kernel-${hash.digest('hex').slice(0, 12)}.img`)
  if (existsSync(cached)) return cached
  const work = mkdtempSync(join(ensureLabCache(), 'kernel-work-'))
  const staging = join(work, 'disk')
  try {
    const argv = ['--mount', '--propagation', 'private', 'sh', '-c', BUILD_SCRIPT, 'sh']
    const run = spawnSync('unshare', [...argv, base, RUNNER, RUNNER_UNIT, work, SIZE, staging, ...debs], {
      encoding: 'utf8',
      timeout: 300_000,
    })
    if (run.status !== 0) {
      const output = `${run.stdout}${run.stderr}`.trim().split('\n').slice(-15).join('\n')
      throw new Error(`cannot build the disk image (${run.error?.message ?? run.status}):\n${output}`)
    }
    removeOldImages()
    renameSync(staging, cached)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
  return cached
}

/** An image takes a gigabyte. A running machine keeps its deleted image open. */
function removeOldImages(): void {
  for (const name of readdirSync(ensureLabCache()))
    if (/^kernel-[0-9a-f]{12}\.img$/.test(name)) rmSync(join(ensureLabCache(), name), { force: true })
}
