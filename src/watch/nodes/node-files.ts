import {
  closeSync,
  type Dirent,
  fstatSync,
  opendirSync,
  openSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs'
import { connect, Socket } from 'node:net'
import { attempt } from '../../base/attempt.ts'
import { O_PATH, type SystemCalls } from './system-calls.ts'

const MAX_FILE_BYTES = 64 << 10
/** FRR with every daemon has about 60 files in its run directory. */
const MAX_DIRECTORY_ENTRIES = 256
/** A poll of every FRR daemon at once takes about 50. */
const MAX_CONNECTIONS = 256

const createError = (code: string, message: string) => Object.assign(new Error(message), { code })

/**
 * The files and sockets of a node, which controls them. Every path is resolved inside the node's root, and
 * used only if it is of the expected type.
 */
export class NodeFiles {
  private readonly system: SystemCalls
  private readonly rootPath: string
  private connections = 0

  /** @param rootPath leads to the node's root directory, such as /proc/<pid>/root */
  constructor(system: SystemCalls, rootPath: string) {
    this.system = system
    this.rootPath = rootPath
  }

  /** Returns the start of a regular file, or undefined if there is none. */
  readFile(path: string): string | undefined {
    const read = (located: string, stats: Stats) => {
      if (!stats.isFile()) return undefined
      // Files in /proc have no size, and reading some of them blocks.
      if (stats.size === 0) return ''
      const buffer = Buffer.alloc(Math.min(stats.size, MAX_FILE_BYTES))
      const fd = openSync(located, 'r')
      try {
        return buffer.toString('utf8', 0, readSync(fd, buffer))
      } finally {
        closeSync(fd)
      }
    }
    return attempt(() => this.use(path, read), undefined)
  }

  /** Throws like `readdir`, and if the directory is too large. */
  listDirectory(path: string): Dirent[] {
    return this.use(path, (located) => {
      const directory = opendirSync(located)
      try {
        const entries: Dirent[] = []
        for (let entry = directory.readSync(); entry; entry = directory.readSync())
          if (entries.push(entry) > MAX_DIRECTORY_ENTRIES)
            throw createError('E2BIG', `${path} has more than ${MAX_DIRECTORY_ENTRIES} entries`)
        return entries
      } finally {
        directory.closeSync()
      }
    })
  }

  /** Emits errors like `net.connect`, which refuses anything but a socket without opening it. */
  connect(path: string, signal?: AbortSignal): Socket {
    try {
      if (this.connections >= MAX_CONNECTIONS) throw createError('EMFILE', 'the node has too many sockets')
      // Node connects to a unix socket before it returns, so the descriptor is not needed afterwards.
      const socket = this.use(path, (located) => connect({ path: located, ...(signal && { signal }) }))
      this.connections++
      return socket.once('close', () => this.connections--)
    } catch (error) {
      return new Socket().destroy(error as Error)
    }
  }

  /** Calls `action` with a path that leads to the file whatever the node does meanwhile. */
  private use<T>(path: string, action: (located: string, stats: Stats) => T): T {
    const fd = this.locate(path)
    try {
      const stats = fstatSync(fd)
      const own = attempt(() => statSync(path), undefined)
      // A node that has no file system of its own would show this machine's daemons.
      if (own?.dev === stats.dev && own.ino === stats.ino)
        throw createError('ENOENT', `${path} belongs to this machine`)
      return action(`/proc/self/fd/${fd}`, stats)
    } finally {
      closeSync(fd)
    }
  }

  private locate(path: string): number {
    const root = openSync(this.rootPath, O_PATH)
    try {
      return this.system.locateInRoot(root, path)
    } catch (error) {
      // In some images, /var/run is not a link to /run.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !path.startsWith('/run/')) throw error
      return this.system.locateInRoot(root, `/var${path}`)
    } finally {
      closeSync(root)
    }
  }
}
