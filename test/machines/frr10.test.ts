/** Runs `npm run lab -- fabric --faults` inside Debian 13, for its FRR 10, iproute2, lldpd and chrony. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import { checkout } from '../support/fabric.ts'

/**
 * Runs a command with an overlay on image $1 as its root, with scratch directory $2 and checkout $3. It uses
 * pivot_root, because nsenter would leave a chroot when it enters a node.
 */
const ENTER_SCRIPT = `
cd "$2"
mkdir upper work root tmp
mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" root
mount -t proc proc root/proc
mount -t sysfs sysfs root/sys
mount -t tmpfs tmpfs root/run
mount --rbind /dev root/dev
# The nodes' overlays cannot have their upper directories on another overlay.
chmod 1777 tmp
mount --bind tmp root/tmp
mkdir -p "root$3" root/old root/root/.cache/netq-lab
mount --bind -o ro "$3" "root$3"
# chrony is installed, so the lab need not unpack it.
ln -s / root/root/.cache/netq-lab/chrony
cd root
pivot_root . old
umount --lazy /old
ip link set lo up
shift 3
dpkg-query --show frr
# Not exec: as PID 1, the shell reaps orphans.
"$@" &
wait $!`

const FAULTS = '6'

it.each(['evpn', 'ospf'])(
  'netq matches the nodes of the %s fabric on FRR 10, before and after faults',
  async (scenario) => {
    const blocker = findMachineBlocker()
    if (blocker !== undefined) return skip(blocker)
    const image = ensureBaseImage({ system: 'debian-13-fabric' })
    const folder = mkdtempSync(join(tmpdir(), 'm-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const { out, err, status } = await spawnCommand(
      [
        ...['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child'],
        ...['sh', '-ec', ENTER_SCRIPT, 'sh', image, folder, checkout],
        ...[process.execPath, join(checkout, 'dist/fabric.js'), scenario],
        ...['--leaves', '2', '--servers', '2', '--faults', FAULTS],
      ],
      { PATH: `${dirname(process.execPath)}:/usr/sbin:/usr/bin`, HOME: '/root' },
    ).done
    expect(status, out + err).toBe(0)
    expect(out).toMatch(/^frr\t10\./)
    expect(out.match(/netq matches the state of the nodes/g)).toHaveLength(2)
  },
  1_800_000,
)
