import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'

/** Mounts the overlay (options $1) at $2 and the directory $3 in it, and runs the script $4 there. */
const CHROOT_SCRIPT = `
mount -t overlay overlay -o "$1" "$2" && mount --bind --read-only "$3" "$2/mnt" || exit
exec chroot "$2" sh -ec "$4" 2>&1`
/** Only ends a hang. */
const TIMEOUT_MS = 600_000

/** The files that a script has changed in an image. */
export interface Layer {
  /** The image with this layer on top, as the base of a machine or of another layer. */
  readonly image: string
  /** The directory of the changed files. More can be added until the image is used. */
  readonly files: string
  readonly output: string
}

/**
 * Runs a shell script in a chroot of an image, without /proc, and keeps its changes in a new directory.
 * Throws if the script fails.
 * @param inputs a directory of the host, which the script finds at /mnt
 */
export function createLayer(image: string, folder: string, script: string, inputs = folder): Layer {
  const files = join(folder, 'upper')
  const work = join(folder, 'work')
  const root = join(folder, 'root')
  for (const path of [files, work, root]) mkdirSync(path, { recursive: true })
  const disk = `lowerdir=${image},upperdir=${files},workdir=${work},volatile`
  const command = ['sh', '-c', CHROOT_SCRIPT, 'sh', disk, root, inputs, script]
  const { status, stdout, stderr } = spawnSync('unshare', ['--mount', '--propagation=private', ...command], {
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEBIAN_FRONTEND: 'noninteractive' },
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  })
  if (status !== 0) throw new Error(`"${script}" exited with status ${status}:\n${stdout}${stderr}`)
  return { image: `${files}:${image}`, files, output: stdout }
}
