import { closeSync, openSync } from 'node:fs'
import { useAndClose } from '../../src/base/platform/files.ts'
import { loadLibc } from '../../src/base/platform/native/ffi.ts'

const CLONE_NEWNET = 0x40000000

/**
 * Moves the main thread into a network namespace, for the sockets and child processes that it creates from
 * then on. Leave the namespace before deleting it, because LabNetwork kills the processes inside.
 * @returns a function that moves the thread back
 */
export async function enterNetworkNamespace(path: string): Promise<() => void> {
  const setns = (await loadLibc()).func('int setns(int fd, int type)')
  const enter = (fd: number) => {
    if (setns(fd, CLONE_NEWNET) !== 0) throw new Error(`cannot enter or leave the network namespace ${path}`)
  }
  const original = openSync('/proc/self/ns/net', 'r')
  useAndClose(openSync(path, 'r'), enter)
  let isInside = true
  const leave = () => {
    if (!isInside) return
    isInside = false
    process.off('exit', leave)
    enter(original)
    closeSync(original)
  }
  process.prependOnceListener('exit', leave)
  return leave
}
