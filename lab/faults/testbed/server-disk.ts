import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'

/** More than any run writes; the image is sparse. */
const DISK_SIZE = '8G'
/** The directories of a server that are on the disk. Its logs are not, so that they outlast a power loss. */
const DIRECTORIES = ['etc', 'var/lib']
const MAX_COPY_ATTEMPTS = 50
/** In /sys/block/<device>/stat: writes completed, requests in flight, and discards completed. */
const WRITES_FIELD = 4
const IN_FLIGHT_FIELD = 8
const DISCARDS_FIELD = 11

/**
 * A server's ext4 file system in an image file. The image has only what the kernel has written to the device,
 * so booting from a copy of it loses the page cache, as a power loss does.
 */
export class ServerDisk {
  private readonly root: string
  private readonly mountPoint: string
  private mounted: { readonly image: string; readonly device: string } | undefined
  private copies = 0

  /**
   * @param folder directory for the images
   * @param root the server's root directory
   */
  constructor(folder: string, root: string) {
    this.root = root
    this.mountPoint = join(folder, basename(root))
  }

  /** Mounts an empty disk. */
  create(): void {
    const image = this.createImagePath()
    run('truncate', '-s', DISK_SIZE, image)
    run('mkfs.ext4', '-q', '-m', '0', '-b', '4096', '-J', 'size=16', '-E', 'lazy_journal_init=1', image)
    this.mount(image)
  }

  /** Copies the device as it is at one instant. @returns the path of the copy, for `replace` */
  capture(): string {
    const { image, device } = this.requireMounted()
    const copy = this.createImagePath()
    // A copy that overlaps a write could show an order of writes that no power loss produces.
    for (let attempt = 0; attempt < MAX_COPY_ATTEMPTS; attempt++) {
      const before = readWriteCount(device)
      run('cp', '--sparse=always', image, copy)
      if (before !== undefined && readWriteCount(device) === before) return copy
    }
    throw new Error(`the disk of ${basename(this.root)} was written to during every attempt to copy it`)
  }

  /** Continues with a captured image, of any server. This server must be down. */
  replace(image: string): void {
    this.requireMounted()
    this.remove()
    this.mount(image)
  }

  /** Writes the page cache to the device. */
  sync(): void {
    run('sync', '--file-system', this.mountPoint)
  }

  /** Takes all free space. Call it again to take what has been freed since. */
  fill(): void {
    // fallocate fails, and keeps the blocks that it got.
    if (this.mounted) spawnSync('fallocate', ['--length', DISK_SIZE, join(this.mountPoint, 'filler')])
  }

  free(): void {
    rmSync(join(this.mountPoint, 'filler'), { force: true })
  }

  /** Blocks every write, including those of this process, until `thaw`. */
  freeze(): void {
    this.requireMounted()
    run('fsfreeze', '--freeze', this.mountPoint)
  }

  /** Does nothing if the disk is not frozen. */
  thaw(): void {
    if (this.mounted) spawnSync('fsfreeze', ['--unfreeze', this.mountPoint])
  }

  /** Unmounts the disk and deletes its image. */
  remove(): void {
    if (!this.mounted) return
    this.thaw()
    // Lazy, because an operator's command may still have a file open.
    run('umount', '--lazy', ...DIRECTORIES.map((name) => join(this.root, name)), this.mountPoint)
    rmSync(this.mounted.image)
    this.mounted = undefined
  }

  private mount(image: string): void {
    mkdirSync(this.mountPoint, { recursive: true })
    run('mount', '-o', 'loop,noatime,noinit_itable,discard', image, this.mountPoint)
    for (const name of DIRECTORIES) {
      const source = join(this.mountPoint, name)
      const target = join(this.root, name)
      for (const path of [source, target]) mkdirSync(path, { recursive: true })
      run('mount', '--bind', source, target)
    }
    this.mounted = { image, device: basename(run('findmnt', '-n', '-o', 'SOURCE', this.mountPoint).trim()) }
  }

  private requireMounted() {
    if (!this.mounted) throw new Error(`the disk of ${basename(this.root)} is not mounted`)
    return this.mounted
  }

  private createImagePath(): string {
    return `${this.mountPoint}-${++this.copies}.img`
  }
}

/** Returns undefined while a request is in flight. */
function readWriteCount(device: string): number | undefined {
  const fields = readFileSync(`/sys/block/${device}/stat`, 'utf8').trim().split(/\s+/).map(Number)
  return fields[IN_FLIGHT_FIELD] === 0 ? fields[WRITES_FIELD]! + fields[DISCARDS_FIELD]! : undefined
}

function run(command: string, ...args: string[]): string {
  return execFileSync(command, args, { encoding: 'utf8', stdio: 'pipe' })
}
