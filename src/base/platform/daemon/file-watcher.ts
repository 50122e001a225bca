import { existsSync, type FSWatcher, readlinkSync, watch } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { attempt } from '../../attempt.ts'
import type { Trigger } from './trigger.ts'

/** An editor truncates a file before it writes it. The reader must not see the state in between. */
const SETTLE_MS = 100
/** As in the kernel, which refuses to follow more. */
const MAX_SYMLINKS = 40

/**
 * A trigger for files and directories, through inotify. They need not exist, and may be replaced. A path that
 * cannot be watched, as on NFS or beyond the kernel's limit, is left to the loop's sweep.
 */
export class FileWatcher implements Trigger {
  private readonly paths: readonly string[]
  private watchers: FSWatcher[] = []
  private wake: (() => void) | undefined
  private settleTimer: NodeJS.Timeout | undefined

  constructor(...paths: readonly string[]) {
    this.paths = paths
  }

  /** It serves one loop. */
  subscribe(wake: () => void): () => void {
    this.wake = wake
    return () => {
      this.wake = undefined
      clearTimeout(this.settleTimer)
      this.replaceWatchers([])
    }
  }

  /** inotify follows inodes, and the paths may lead to others by now. */
  arm(): void {
    if (!this.wake) return
    const watchers = this.paths.flatMap((path) => [
      this.watchInode(path),
      ...listSymlinkChain(path).map((link) => this.watchName(link)),
    ])
    this.replaceWatchers(watchers.filter((watcher) => watcher !== undefined))
  }

  private replaceWatchers(watchers: FSWatcher[]): void {
    for (const watcher of this.watchers) watcher.close()
    this.watchers = watchers
  }

  /** Watches for the creation or replacement of a path, or of the first directory on it that is missing. */
  private watchName(path: string): FSWatcher | undefined {
    const parent = dirname(path)
    return existsSync(parent) ? this.watchInode(parent, basename(path)) : this.watchName(parent)
  }

  /** @param entry limits a directory's events to this name, and to those of the directory itself */
  private watchInode(path: string, entry?: string): FSWatcher | undefined {
    const onEvent = (_: string, name: string | null) => {
      if (entry === undefined || name === entry || name === basename(path)) this.wakeAfterSettling()
    }
    const start = () => watch(path, { persistent: false }, onEvent).on('error', () => {})
    return attempt(start, undefined)
  }

  private wakeAfterSettling(): void {
    clearTimeout(this.settleTimer)
    this.settleTimer = setTimeout(() => this.wake?.(), SETTLE_MS).unref()
  }
}

/** Lists a path and the symlinks that it leads through. A renewal tool replaces one in the middle. */
function listSymlinkChain(path: string): string[] {
  const chain = [path]
  while (chain.length < MAX_SYMLINKS) {
    const link = chain.at(-1)!
    const target = attempt(() => readlinkSync(link), undefined)
    if (target === undefined) break
    chain.push(resolve(dirname(link), target))
  }
  return chain
}
