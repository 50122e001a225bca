import type { Socket } from 'node:net'

/**
 * The calls of the C library, of systemd and of PAM that Node does not have. koffi, which makes them, is
 * loaded at the first of them: 17-47 ms and 2 MB of memory of its own (measured), which `netq` and an agent
 * without systemd and VRF never pay.
 */
type Koffi = typeof import('koffi').default
type Library = ReturnType<Koffi['load']>

let koffiPromise: Promise<Koffi> | undefined
const libraries = new Map<string, Library>()

export function loadKoffi(): Promise<Koffi> {
  koffiPromise ??= import('koffi').then((module) => module.default)
  return koffiPromise
}

/** A shared library, loaded once. Rejects where there is none of this name. */
export async function loadLibrary(name: string): Promise<Library> {
  const library = libraries.get(name) ?? (await loadKoffi()).load(name)
  libraries.set(name, library)
  return library
}

const loadLibc = () => loadLibrary('libc.so.6')

/** Who is at the other end of a unix socket, as the kernel saw it when the connection was made. */
export interface PeerCredentials {
  readonly pid: number
  readonly uid: number
}

/** From asm-generic/socket.h, which x86-64 and arm64 share. */
const SOL_SOCKET = 1
const SO_PEERCRED = 17

/**
 * What tells who is at the other end of a connection that is open: it asks at once, as the number of a
 * connection that has been closed meanwhile may be another one's. Undefined where the kernel does not say.
 */
export async function loadPeerCredentialsReader(): Promise<(socket: Socket) => PeerCredentials | undefined> {
  const getsockopt = (await loadLibc()).func(
    'int getsockopt(int fd, int level, int option, void *value, void *length)',
  )
  return (socket) => {
    const fd = (socket as unknown as { _handle: { fd: number } | null })._handle?.fd ?? -1
    const value = new Int32Array(3)
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, value, new Uint32Array([value.byteLength])) !== 0)
      return undefined
    const [pid = 0, uid = 0] = value
    return { pid, uid: uid >>> 0 }
  }
}

/** The kernel's most groups of one user (NGROUPS_MAX). */
const NGROUPS_MAX = 65_536

/** A user as the system's user databases have it. */
export interface UnixAccount {
  readonly uid: number
  /** The primary group and the others, by number. */
  readonly groups: readonly number[]
}

/**
 * Looks a user up, wherever the system has its users. It blocks for as long as that takes: for helper
 * processes only.
 * @returns undefined if there is no such user
 */
export async function lookUpUnixAccount(user: string): Promise<UnixAccount | undefined> {
  const c = await loadLibc()
  const ffi = await loadKoffi()
  const entry = c.func('void *getpwnam(const char *name)')(user)
  if (entry === null) return undefined
  // struct passwd begins with two pointers (name, password), then uid and gid; the same on all 64-bit Linux.
  const uid = ffi.decode(entry, 16, 'uint32_t') as number
  const gid = ffi.decode(entry, 20, 'uint32_t') as number
  const getgrouplist = c.func('int getgrouplist(const char *user, uint32_t group, void *groups, void *count)')
  const groups = new Uint32Array(NGROUPS_MAX)
  const count = new Int32Array([groups.length])
  if (getgrouplist(user, gid, groups, count) < 0) throw new Error(`${user} is in too many groups`)
  return { uid, groups: [...groups.subarray(0, count[0])] }
}

/** The function that tells systemd how this service is: see sd-notify.ts. */
export async function loadSdNotify(): Promise<(state: string) => void> {
  const notify = (await loadLibrary('libsystemd.so.0')).func('int sd_notify(int unset, const char *state)')
  return (state) => {
    notify(0, state)
  }
}
