import { Socket, type TcpSocketConnectOpts } from 'node:net'
import { loadKoffi, loadLibrary } from './ffi.ts'

const DEFAULT_VRF = 'default'

/** From the Linux headers; identical on x86-64 and arm64. */
const AF_INET = 2
const SOCK_STREAM = 1
const SOCK_NONBLOCK = 0o4000
const SOCK_CLOEXEC = 0o2000000
const SOL_SOCKET = 1
const SO_BINDTODEVICE = 25
const ENODEV = 19

/**
 * Starts an IPv4 TCP connection that uses only the routes of a VRF, like `ip vrf exec`. The socket must be
 * bound to the VRF device before it connects, which Node does not support. Needs no privileges since Linux
 * 5.7. Rejects if the VRF does not exist.
 */
export async function connectInVrf(vrf: string, target: TcpSocketConnectOpts): Promise<Socket> {
  const libc = await loadLibrary('libc.so.6')
  const open = libc.func('int socket(int domain, int type, int protocol)')
  const setOption = libc.func(
    'int setsockopt(int fd, int level, int option, const void *value, uint32_t length)',
  )
  const fd = open(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) as number
  if (fd < 0) throw new Error(`cannot open a socket (errno ${(await loadKoffi()).errno()})`)
  // `manualStart` (missing from the type definitions) prevents reads before the socket is connected.
  const socket = new Socket({ fd, manualStart: true } as { fd: number })
  const device = Buffer.from(`${vrf}\0`)
  if (setOption(fd, SOL_SOCKET, SO_BINDTODEVICE, device, device.length) !== 0) {
    const errno = (await loadKoffi()).errno()
    socket.destroy()
    throw new Error(
      errno === ENODEV
        ? `cannot be reached: VRF ${vrf} does not exist on this node`
        : `cannot be reached: binding to VRF ${vrf} failed (errno ${errno})`,
    )
  }
  return socket.connect(target)
}

/** Returns the device to bind to, or undefined for the default VRF, which needs no binding. */
export function toVrfDevice(vrf: string): string | undefined {
  return vrf === DEFAULT_VRF ? undefined : vrf
}
