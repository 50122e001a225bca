import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { mkdirSync, openSync } from 'node:fs'
import { useAndClose } from '../../../src/base/platform/files.ts'
import { endChild } from '../../util/child.ts'

/** The CLI runs in this process. If it touches a share, this limit ends the deadlock. */
const MAX_HANG_S = 400

/**
 * Covers directories with a FUSE file system whose server never answers. As on a hard NFS mount, each access
 * waits until the share is released or the process is killed.
 */
export class HangingShares {
  /** The process that keeps each directory's FUSE device open. It ends with this process, and on Ctrl-C. */
  private readonly holders = new Map<string, ChildProcess>()

  hang(directory: string): void {
    mkdirSync(directory, { recursive: true })
    useAndClose(openSync('/dev/fuse', 'r+'), (device) => {
      const options = 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other'
      execFileSync('mount', ['--internal-only', '-t', 'fuse', '-o', options, 'netq-faults', directory], {
        stdio: ['ignore', 'pipe', 'pipe', device],
      })
      const wait = ['-c', `read -r -t ${MAX_HANG_S}`]
      this.holders.set(directory, spawn('bash', wait, { stdio: ['pipe', 'ignore', 'ignore', device] }))
    })
  }

  /** Uncovers all directories. The accesses that were waiting fail. */
  async release(): Promise<void> {
    const holders = [...this.holders]
    this.holders.clear()
    // Closing the device comes first, because umount may look at the directory.
    await Promise.all(holders.map(([, holder]) => endChild(holder)))
    for (const [directory] of holders)
      execFileSync('umount', ['--no-canonicalize', '--internal-only', '--lazy', directory])
  }
}
