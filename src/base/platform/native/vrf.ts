import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { Socket, type TcpSocketConnectOpts } from 'node:net'
import { loadSocketCalls } from './ffi.ts'

const DEFAULT_VRF = 'default'

/** From the Linux headers; identical on x86-64 and arm64. */
const AF_INET = 2
const AF_INET6 = 10
const SOCK_STREAM = 1
const SO_BINDTODEVICE = 25
const ENODEV = 19
const SOCK_DGRAM = 2
/** A little-endian `sockaddr_in` for 127.0.0.1 and any port. */
const LOOPBACK_SOCKADDR = Buffer.from([AF_INET, 0, 0, 0, 127, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0])

let bindSocket: ((fd: number, address: Buffer, size: number) => number) | undefined

/**
 * Starts a TCP connection that uses only the routes of a VRF, like `ip vrf exec`. The socket must be
 * bound to the VRF device before it connects, which Node does not support. Needs no privileges since Linux
 * 5.7. Rejects if the VRF does not exist.
 */
export async function connectInVrf(vrf: string, target: TcpSocketConnectOpts): Promise<Socket> {
  const { ffi, open, setOption } = await loadSocketCalls()
  const fd = open(target.host?.includes(':') ? AF_INET6 : AF_INET, SOCK_STREAM)
  if (fd < 0) throw new Error(`cannot open a socket (errno ${ffi.errno()})`)
  // `manualStart` (missing from the type definitions) prevents reads before the socket is connected.
  const socket = new Socket({ fd, manualStart: true } as { fd: number })
  if (!setOption(fd, SO_BINDTODEVICE, Buffer.from(`${vrf}\0`))) {
    const errno = ffi.errno()
    socket.destroy()
    const reason = errno === ENODEV ? `VRF ${vrf} does not exist on this node` : undefined
    throw new Error(`cannot be reached: ${reason ?? `binding to VRF ${vrf} failed (errno ${errno})`}`)
  }
  return socket.connect(target)
}

/**
 * Opens a UDP socket on 127.0.0.1 in a VRF, or in the default VRF. With that source address, the kernel sends
 * nothing to the network, even if the VRF has only a default route. Rejects if the VRF lacks the address.
 */
export async function openLoopbackUdpSocket(vrf: string | undefined): Promise<UdpSocket> {
  const { ffi, libc, open, setOption } = await loadSocketCalls()
  bindSocket ??= libc.func('int bind(int fd, const void *address, uint32_t size)')
  const fd = open(AF_INET, SOCK_DGRAM)
  if (fd < 0) throw new Error(`cannot open a socket (errno ${ffi.errno()})`)
  const isInVrf = vrf === undefined || setOption(fd, SO_BINDTODEVICE, Buffer.from(`${vrf}\0`))
  if (!isInVrf || bindSocket(fd, LOOPBACK_SOCKADDR, LOOPBACK_SOCKADDR.length) !== 0) {
    const errno = ffi.errno()
    closeSync(fd)
    throw new Error(`cannot bind to 127.0.0.1 in VRF ${vrf ?? DEFAULT_VRF} (errno ${errno})`)
  }
  const socket = createSocket('udp4')
  const listening = once(socket, 'listening')
  socket.bind({ fd })
  await listening
  return socket
}

/** Returns the device to bind to, or undefined for the default VRF, which needs no binding. */
export function toVrfDevice(vrf: string): string | undefined {
  return vrf === DEFAULT_VRF ? undefined : vrf
}
