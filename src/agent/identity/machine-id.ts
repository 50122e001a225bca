import { createHash, randomUUID } from 'node:crypto'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { listDirectory, readFileIfExists } from '../../base/platform/files.ts'
import { readBootId } from '../../base/platform/lock.ts'

/** Hardware or hypervisor serial numbers. Each may be missing, or shared by a whole product series. */
const SERIAL_NUMBER_FILES = [
  'sys/class/dmi/id/product_uuid',
  'sys/class/dmi/id/product_serial',
  'sys/class/dmi/id/board_serial',
  'sys/firmware/devicetree/base/serial-number',
]

/**
 * Returns an ID that distinguishes machines cloned from one image: a digest (for privacy) of the serial
 * numbers and the first permanent MAC address. Returns '' if there are none, as in a container.
 * @param root directory that contains /sys
 */
export function readMachineId(root = '/'): string {
  const serials = SERIAL_NUMBER_FILES.map((file) => readFileIfExists(join(root, file))?.trim() ?? '')
  const identifiers = [...serials, readFirstPermanentMac(join(root, 'sys/class/net'))]
  return identifiers.every((identifier) => identifier === '') ? '' : toDigest(identifiers.join(' '))
}

/**
 * Derives an ID that is stable across restarts, so that an agent is recognized even after losing its files.
 * @param netqRoot root of the agent's paths, which distinguishes several agents on one machine
 */
export function deriveAgentId(netqRoot: string, machineId: string, root = '/'): string {
  const osMachineId = readFileIfExists(join(root, 'etc/machine-id'))?.trim()
  return osMachineId || machineId ? toDigest(`${osMachineId} ${netqRoot} ${machineId}`) : randomUUID()
}

/** Identifies this boot of this network namespace, which no running copy of a container shares. */
export function readInstanceId(): string {
  return toDigest(`${readBootId()} ${statSync('/proc/self/ns/net', { throwIfNoEntry: false })?.ino}`)
}

/** Returns the permanent MAC address (addr_assign_type 0) with the lowest interface index, or ''. */
function readFirstPermanentMac(directory: string): string {
  const read = (name: string, file: string) => readFileIfExists(join(directory, name, file))?.trim()
  const nics = listDirectory(directory).flatMap((name) => {
    const assignType = read(name, 'addr_assign_type')
    const address = read(name, 'address')
    const isPermanent = assignType === '0' && address !== undefined && !/^(00:)*00$/.test(address)
    return isPermanent ? [{ index: Number(read(name, 'ifindex')), address }] : []
  })
  return nics.sort((a, b) => a.index - b.index)[0]?.address ?? ''
}

function toDigest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}
