import { Socket, type TcpSocketConnectOpts } from 'node:net'
import { loadKoffi, loadLibrary } from './ffi.ts'

/** The VRF in which everything is that was put into none: no socket has to be bound for it. */
const DEFAULT_VRF = 'default'

/** From the headers of Linux that x86-64 and arm64 share. */
const AF_INET = 2
const SOCK_STREAM = 1
const SOCK_NONBLOCK = 0o4000
const SOCK_CLOEXEC = 0o2000000
const SOL_SOCKET = 1
const SO_BINDTODEVICE = 25
const ENODEV = 19

/**
 * A TCP connection over IPv4 that is being made in a VRF: its packets take the routes of that VRF alone, as
 * with `ip vrf exec`. A VRF is a device to the kernel, and a socket is bound to one before it connects, which
 * Node cannot say. Needs no right since Linux 5.7. Rejects with one sentence if this node has no such VRF.
 */
export async function connectInVrf(vrf: string, target: TcpSocketConnectOpts): Promise<Socket> {
  const libc = await loadLibrary('libc.so.6')
  const open = libc.func('int socket(int domain, int type, int protocol)')
  const setOption = libc.func(
    'int setsockopt(int fd, int level, int option, const void *value, uint32_t length)',
  )
  const fd = open(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) as number
  if (fd < 0) throw new Error(`cannot open a socket (errno ${(await loadKoffi()).errno()})`)
  // Not to be read from before it is connected: `manualStart`, which the types do not have.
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

/** The VRF to bind to; undefined for that which needs no binding. */
export function toVrfDevice(vrf: string): string | undefined {
  return vrf === DEFAULT_VRF ? undefined : vrf
}
