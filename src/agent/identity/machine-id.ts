import { createHash, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { listDirectory, readFileIfExists } from '../../platform/files.ts'

/**
 * What the hardware, or the hypervisor, says of this machine alone; each may be missing, or the same on a
 * whole series.
 */
const SERIAL_NUMBER_FILES = [
  'sys/class/dmi/id/product_uuid',
  'sys/class/dmi/id/product_serial',
  'sys/class/dmi/id/board_serial',
  'sys/firmware/devicetree/base/serial-number',
]

/**
 * Tells this machine from others that were made from the same image: by its serial numbers and the address
 * that is burnt into its first network card. '' where it has neither, as in a container. A digest, as they
 * are nobody's business.
 * @param root the folder in which /sys is
 */
export function readMachineId(root = '/'): string {
  const serials = SERIAL_NUMBER_FILES.map((file) => readFileIfExists(join(root, file))?.trim() ?? '')
  const identifiers = [...serials, readFirstPermanentMac(join(root, 'sys/class/net'))]
  return identifiers.every((identifier) => identifier === '') ? '' : toDigest(identifiers.join(' '))
}

/**
 * The same for this agent on this machine at every start, so that an agent that lost its files is still
 * known.
 * @param netqRoot the folder that this agent's paths begin with: several agents may run on one machine
 */
export function deriveAgentId(netqRoot: string, machineId: string, root = '/'): string {
  const osMachineId = readFileIfExists(join(root, 'etc/machine-id'))?.trim()
  return osMachineId || machineId ? toDigest(`${osMachineId} ${netqRoot} ${machineId}`) : randomUUID()
}

/** The address of the card that the kernel found first, if it is burnt in (addr_assign_type 0). */
function readFirstPermanentMac(directory: string): string {
  const read = (name: string, file: string) => readFileIfExists(join(directory, name, file))?.trim()
  const nics = listDirectory(directory).flatMap((name) => {
    const [index, assignType, address] = ['ifindex', 'addr_assign_type', 'address'].map((file) =>
      read(name, file),
    )
    const isPermanent = assignType === '0' && address !== undefined && !/^(00:)*00$/.test(address)
    return isPermanent ? [{ index: Number(index), address }] : []
  })
  return nics.sort((a, b) => a.index - b.index)[0]?.address ?? ''
}

function toDigest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}
