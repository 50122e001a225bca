import type { Socket } from 'node:net'

/** koffi binds the libc, systemd and PAM calls that Node lacks. Loaded lazily: it costs 17-47 ms and 2 MB. */
type Koffi = typeof import('koffi').default
type Library = ReturnType<Koffi['load']>

let koffiPromise: Promise<Koffi> | undefined
const libraries = new Map<string, Library>()

export function loadKoffi(): Promise<Koffi> {
  koffiPromise ??= import('koffi').then((module) => module.default)
  return koffiPromise
}

/** Loads and caches a shared library. Rejects if it is not found. */
export async function loadLibrary(name: string): Promise<Library> {
  const library = libraries.get(name) ?? (await loadKoffi()).load(name)
  libraries.set(name, library)
  return library
}

export const loadLibc = () => loadLibrary('libc.so.6')

/** Runs a synchronous call in other namespaces. Throws if they cannot be entered. */
export type NamespaceEntry = <T>(call: () => T) => T

export const stayInNamespaces: NamespaceEntry = (call) => call()

/** Credentials of a unix socket peer, recorded by the kernel at connect time. */
export interface PeerCredentials {
  readonly pid: number
  readonly uid: number
}

/** From asm-generic/socket.h; identical on x86-64 and arm64. */
const SOL_SOCKET = 1
const SO_PEERCRED = 17
const SO_PEERGROUPS = 59
const SOCK_NONBLOCK_CLOEXEC = 0o4000 | 0o2000000

/** Loads socket(2), for nonblocking sockets, and setsockopt(2), for SOL_SOCKET options. */
export async function loadSocketCalls() {
  const [ffi, libc] = await Promise.all([loadKoffi(), loadLibc()])
  const socket = libc.func('int socket(int domain, int type, int protocol)')
  const setsockopt = libc.func('int setsockopt(int fd, int level, int name, const void *val, uint32_t size)')
  const open = (domain: number, type: number, protocol = 0): number =>
    socket(domain, type | SOCK_NONBLOCK_CLOEXEC, protocol)
  const setOption = (fd: number, name: number, value: ArrayBufferView): boolean =>
    setsockopt(fd, SOL_SOCKET, name, value, value.byteLength) === 0
  return { ffi, libc, open, setOption }
}

/**
 * Loads a function that reads the peer credentials of an open connection (undefined on failure). The function
 * is synchronous because the descriptor of a closed connection may be reused.
 */
export async function loadPeerCredentialsReader(): Promise<(socket: Socket) => PeerCredentials | undefined> {
  const readOption = await loadSocketOptionReader()
  return (socket) => {
    const [pid, uid] = readOption(socket, SO_PEERCRED, 3) ?? []
    return pid === undefined || uid === undefined ? undefined : { pid, uid }
  }
}

/** Loads getsockopt(2), for SOL_SOCKET options that consist of up to `maxWords` 32-bit words. */
async function loadSocketOptionReader() {
  const libc = await loadLibc()
  const getsockopt = libc.func('int getsockopt(int fd, int level, int name, void *value, void *size)')
  return (socket: Socket, name: number, maxWords: number): Uint32Array | undefined => {
    const fd = (socket as unknown as { _handle: { fd: number } | null })._handle?.fd ?? -1
    const value = new Uint32Array(maxWords)
    const size = new Uint32Array([value.byteLength])
    if (getsockopt(fd, SOL_SOCKET, name, value, size) !== 0) return undefined
    return value.subarray(0, size[0]! / value.BYTES_PER_ELEMENT)
  }
}

/** The supplementary groups of a peer that has more are ignored. */
const MAX_PEER_GROUPS = 4096

export interface PeerAccount {
  readonly uid: number
  /** Primary and supplementary group IDs. */
  readonly groups: readonly number[]
}

/** Like loadPeerCredentialsReader, but reads the peer's groups too. */
export async function loadPeerAccountReader(): Promise<(socket: Socket) => PeerAccount | undefined> {
  const readOption = await loadSocketOptionReader()
  return (socket) => {
    const [, uid, gid] = readOption(socket, SO_PEERCRED, 3) ?? []
    if (uid === undefined || gid === undefined) return undefined
    return { uid, groups: [gid, ...(readOption(socket, SO_PEERGROUPS, MAX_PEER_GROUPS) ?? [])] }
  }
}

/** Loads sd_notify(3) from libsystemd. */
export async function loadSdNotify(): Promise<(state: string) => void> {
  const notify = (await loadLibrary('libsystemd.so.0')).func('int sd_notify(int unset, const char *state)')
  return (state) => notify(0, state)
}
