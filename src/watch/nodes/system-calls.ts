import { createSystemError } from '../../agent/sources/netlink-requests.ts'
import { loadSocketCalls } from '../../base/platform/native/ffi.ts'
import { AF_NETLINK, SOCK_RAW } from '../../base/platform/native/netlink.ts'

/** From the Linux headers; identical on x86-64 and arm64. */
export const CLONE_FS = 0x200
export const CLONE_NEWNS = 0x20000
export const CLONE_NEWNET = 0x40000000
export const O_PATH = 0o10000000
const O_CLOEXEC = 0o2000000
const MNT_DETACH = 2
const SYS_PIDFD_OPEN = 434
const SYS_OPENAT2 = 437
const RESOLVE_NO_MAGICLINKS = 0x02
const RESOLVE_IN_ROOT = 0x10
const EAGAIN = 11
/** openat2 gives up on a path with `..` while anything on the machine is renamed or mounted. */
const MAX_OPEN_ATTEMPTS = 16

export type SystemCalls = Awaited<ReturnType<typeof bindSystemCalls>>

let systemCalls: Promise<SystemCalls> | undefined

/** Loads the calls that Node lacks. Each is synchronous, and throws an error with a `code` as Node's do. */
export function loadSystemCalls(): Promise<SystemCalls> {
  systemCalls ??= bindSystemCalls()
  return systemCalls
}

async function bindSystemCalls() {
  const { ffi, libc, open } = await loadSocketCalls()
  const check = (name: string, result: number | bigint): number => {
    if (result >= 0) return Number(result)
    throw createSystemError(name, ffi.errno())
  }
  const setns = libc.func('int setns(int fd, int type)')
  const unshare = libc.func('int unshare(int flags)')
  const fchdir = libc.func('int fchdir(int fd)')
  const chroot = libc.func('int chroot(const char *path)')
  const mount = libc.func(
    'int mount(const char *source, const char *target, const char *type, unsigned long flags, const char *data)',
  )
  const umount2 = libc.func('int umount2(const char *target, int flags)')
  const pidfdOpen = libc.func('long syscall(long number, long pid, long flags)')
  const openat2 = libc.func('long syscall(long number, long root, const char *path, void *how, size_t size)')

  return {
    setns: (fd: number, type: number) => check('setns', setns(fd, type)),
    unshare: (flags: number) => check('unshare', unshare(flags)),
    fchdir: (fd: number) => check('fchdir', fchdir(fd)),
    chroot: (path: string) => check('chroot', chroot(path)),
    mount: (source: string, target: string, type: string, flags: number, options = '') =>
      check(`mounting ${target}`, mount(source, target, type, flags, options)),
    unmount: (target: string) => check(`unmounting ${target}`, umount2(target, MNT_DETACH)),
    openNetlink: (protocol: number) => check('socket', open(AF_NETLINK, SOCK_RAW, protocol)),

    /** Locates a file as if `rootFd` were the root directory. O_PATH opens no device and no FIFO. */
    locateInRoot(rootFd: number, path: string): number {
      const how = BigUint64Array.from(
        [O_PATH | O_CLOEXEC, 0, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS],
        BigInt,
      )
      for (let attempt = 1; ; attempt++) {
        const fd = openat2(SYS_OPENAT2, rootFd, path, how, how.byteLength)
        if (fd >= 0 || ffi.errno() !== EAGAIN || attempt === MAX_OPEN_ATTEMPTS) return check('openat2', fd)
      }
    },

    /** Calls `onExit` once a process has ended. The caller closes the poller, and then the descriptor. */
    watchExit(pid: number, onExit: () => void) {
      const fd = check('pidfd_open', pidfdOpen(SYS_PIDFD_OPEN, pid, 0))
      return { fd, poller: ffi.node.poll(fd, { readable: true }, onExit) }
    },
  }
}
