import { execFileSync } from 'node:child_process'
import { closeSync, openSync, read, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import { loadLibc } from '../../src/base/platform/native/ffi.ts'
import { enterNetworkNamespace } from './enter-namespace.ts'
import type { LabNetwork } from './netns.ts'

/** Applied to each direction. */
export interface Impairment {
  readonly delayMs: number
  /** The fraction of frames that is dropped. */
  readonly loss: number
}

/** From linux/if_tun.h and linux/if.h. */
const TUNSETIFF = 0x400454ca
const IFF_TAP_NO_PI = 0x1002
const IFREQ_BYTES = 40
const IFNAMSIZ = 16
const MAX_FRAME_BYTES = 2048

/**
 * Delays and drops the frames from and to a host while `run` runs. Some kernels lack netem, so this process
 * relays the frames between two TAP devices. It must not block meanwhile.
 * @returns the number of frames that were relayed and dropped
 */
export async function withImpairedLink(
  network: LabNetwork,
  address: string,
  { delayMs, loss }: Impairment,
  run: () => Promise<void>,
): Promise<{ relayed: number; dropped: number }> {
  const { namespace, port } = network.locatePort(address)
  const configure = (...commands: string[]) =>
    execFileSync('ip', ['-n', namespace, '-batch', '-'], { input: `${commands.join('\n')}\n` })
  const [inner, outer] = await openTapDevices(`/run/netns/${namespace}`, ['inner', 'outer'])
  const counts = { relayed: 0, dropped: 0 }
  let isOpen = true
  const relay = async (from: number, to: number) => {
    for (;;) {
      const frame = Buffer.allocUnsafe(MAX_FRAME_BYTES)
      const { bytesRead } = await promisify(read)(from, frame, 0, frame.length, null)
      const isDropped = Math.random() < loss
      counts[isDropped ? 'dropped' : 'relayed']++
      if (!isDropped) setTimeout(() => isOpen && writeSync(to, frame, 0, bytesRead), delayMs)
    }
  }
  configure(
    'link add impaired up type bridge',
    'link set inner master impaired up',
    'link set outer master br0 up',
    `link set ${port} master impaired`,
  )
  // The reads fail when the devices are deleted.
  const relaying = Promise.allSettled([relay(inner!, outer!), relay(outer!, inner!)])
  try {
    await run()
    return counts
  } finally {
    isOpen = false
    configure(`link set ${port} master br0`, 'link del inner', 'link del outer', 'link del impaired')
    await relaying
    for (const fd of [inner!, outer!]) closeSync(fd)
  }
}

async function openTapDevices(namespacePath: string, names: readonly string[]): Promise<number[]> {
  const ioctl = (await loadLibc()).func('int ioctl(int fd, unsigned long request, void *argument)')
  const leave = await enterNetworkNamespace(namespacePath)
  try {
    return names.map((name) => {
      const fd = openSync('/dev/net/tun', 'r+')
      const request = Buffer.alloc(IFREQ_BYTES)
      request.write(name)
      request.writeUInt16LE(IFF_TAP_NO_PI, IFNAMSIZ)
      if (ioctl(fd, TUNSETIFF, request) !== 0) throw new Error(`cannot create the TAP device ${name}`)
      return fd
    })
  } finally {
    leave()
  }
}
