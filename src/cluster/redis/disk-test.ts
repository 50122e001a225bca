import { constants } from 'node:fs'
import { open } from 'node:fs/promises'

/** Creates a file without a name in a directory, so that nothing is left behind. Node has no constant. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY
const TEST_BLOCK = Buffer.alloc(4096, 1)
const TEST_INTERVAL_MS = 2000

/** Other errors, such as a missing directory or a denied permission, say nothing about the disk. */
const PROBLEMS_BY_CODE: Readonly<Record<string, string>> = {
  EROFS: 'the file system is read-only',
  EIO: 'the disk reports I/O errors',
  ENOSPC: 'the file system has no space or no inodes left',
  EDQUOT: 'the disk quota is used up',
}

/** Writes and syncs a block on the disk that holds a directory. @returns why that fails, if it does */
export async function testDisk(directory: string): Promise<string | undefined> {
  try {
    await using file = await open(directory, O_TMPFILE | constants.O_WRONLY, 0o600)
    await file.write(TEST_BLOCK)
    await file.datasync()
    return undefined
  } catch (error) {
    return PROBLEMS_BY_CODE[(error as NodeJS.ErrnoException).code ?? '']
  }
}

/** Tests a disk in the background, because one that hangs must not block the control loop. */
export class DiskTester {
  private readonly directory: string
  private problem: string | undefined
  private nextTestAt = 0

  constructor(directory: string) {
    this.directory = directory
  }

  /**
   * Returns the result of the last test, and starts another if one is due.
   * @param isSuspect false while Redis works, when each flush tests the disk
   */
  poll(isSuspect: boolean): string | undefined {
    if ((isSuspect || this.problem !== undefined) && performance.now() >= this.nextTestAt) void this.test()
    return this.problem
  }

  private async test(): Promise<void> {
    this.nextTestAt = Number.POSITIVE_INFINITY
    this.problem = await testDisk(this.directory)
    this.nextTestAt = performance.now() + TEST_INTERVAL_MS
  }
}
