import { closeSync, openSync } from 'node:fs'
import { CLONE_FS, CLONE_NEWNET, CLONE_NEWNS, O_PATH, type SystemCalls } from './system-calls.ts'

/** Descriptors of namespaces. Without `mount`, the call starts in this process's mount namespace. */
export interface Namespaces {
  readonly net: number
  readonly mount?: number
}

/** Where this process belongs. A return to a mount namespace resets the root and the working directory. */
let home: Record<'net' | 'mount' | 'root', number> | undefined

/**
 * Runs a synchronous call with this thread in other namespaces. The call must start no asynchronous file
 * operation, since those run on other threads, and calls must not be nested.
 */
export function runInNamespaces<T>(system: SystemCalls, { net, mount }: Namespaces, call: () => T): T {
  home ??= {
    net: openSync('/proc/thread-self/ns/net', 'r'),
    mount: openSync('/proc/thread-self/ns/mnt', 'r'),
    root: openSync('/', O_PATH),
  }
  // Only a thread with its own root directory may change its mount namespace. A new thread shares it again.
  system.unshare(CLONE_FS)
  // This fails harmlessly if there would be no way back.
  system.setns(home.net, CLONE_NEWNET)
  const workingDirectory = openSync('.', O_PATH)
  try {
    system.setns(net, CLONE_NEWNET)
    if (mount !== undefined) system.setns(mount, CLONE_NEWNS)
    return call()
  } finally {
    system.setns(home.net, CLONE_NEWNET)
    system.setns(home.mount, CLONE_NEWNS)
    system.fchdir(home.root)
    system.chroot('.')
    system.fchdir(workingDirectory)
    closeSync(workingDirectory)
  }
}
