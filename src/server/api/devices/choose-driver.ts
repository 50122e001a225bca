import type { Login } from '../../../contracts/devices/credential.ts'
import {
  DRIVER_NAMES,
  type DriverName,
  describeLoginMismatch,
  listDriversForLogin,
} from '../../../contracts/devices/drivers.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import type { DeviceEntry } from './device-entry.ts'

/** Accepts Ansible's spellings too: `arista.eos.eos` is `eos`. */
const findDriver = (text: string) =>
  DRIVER_NAMES.find((name) => name === text.toLowerCase().split('.').at(-1))
const quote = (text: string) => `\`${truncatePrintable(text, 50)}\``

/**
 * Returns the driver of an entry, or its mistake as a lowercase clause.
 * @param previous the driver of the record that the entry replaces
 */
export function chooseDriver(
  { driver: typed, networkOs }: DeviceEntry,
  { type }: Login,
  previous: DriverName | undefined,
): DriverName | { readonly problem: string } {
  const fitting = listDriversForLogin(type)
  // An SNMP credential reads any operating system.
  if (typed === undefined && fitting.length === 1) return fitting[0]!
  const named = typed ?? networkOs
  if (named === undefined)
    return previous && fitting.includes(previous)
      ? previous
      : {
          problem: `a credential of type ${type} needs a driver. Give \`driver\` and one of ${fitting.join(', ')}`,
        }
  const driver = findDriver(named)
  if (!driver && typed === undefined)
    return {
      problem: `no driver reads the ansible_network_os ${quote(named)}. Use an SNMP credential for it`,
    }
  if (!driver) return { problem: `the driver ${quote(named)} is not one of ${DRIVER_NAMES.join(', ')}` }
  const problem = describeLoginMismatch(driver, type)
  return problem ? { problem } : driver
}
