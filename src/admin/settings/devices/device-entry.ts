import { z } from 'zod'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { parseEndpoint } from '../../../base/text/net/endpoint.ts'
import { isDefaultHostname, normalizeHostname } from '../../../base/text/net/hostname.ts'
import { isUnicastAddress } from '../../../base/text/net/ip.ts'
import { explainInvalidIp, parseTypedHostIp } from '../../../base/text/net/typed-address.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import type { Login } from '../../../settings/devices/credential.ts'
import {
  DRIVER_NAMES,
  type DriverName,
  describeLoginMismatch,
  listDriversForLogin,
} from '../../../settings/devices/drivers.ts'
import type { addDeviceRoute } from '../../../settings/devices/routes.ts'
import { DEVICE_NAME_PATTERN } from '../../../settings/devices/schema.ts'

/** A device as an operator wrote it, in a command or a file. */
export type DeviceEntry = Omit<RouteInput<typeof addDeviceRoute>, 'force'>

export interface ParsedDeviceEntry {
  readonly address: string
  readonly name?: string
  readonly port?: number
}

const IP_LIKE_PATTERN = /^[\d./]+$|:/

/** Returns the canonical spellings of an entry, or its mistakes as lowercase clauses. */
export function parseDeviceEntry(entry: DeviceEntry): ParsedDeviceEntry | string[] {
  const problems: string[] = []
  const typed = entry.address ?? ''
  const endpoint = parseEndpoint(typed)
  const host = endpoint?.host ?? typed
  const ip = parseTypedHostIp(host)
  const address = ip ?? normalizeHostname(host)
  if (typed === '') problems.push('the address is missing')
  else if (ip !== undefined && !isUnicastAddress(ip))
    problems.push(`${quote(typed)} is not the address of one device`)
  else if (ip === undefined && (IP_LIKE_PATTERN.test(host) || !z.hostname().safeParse(address).success)) {
    const cause = explainInvalidIp(host)
    problems.push(`${quote(typed)} is not an IP address or a DNS name${cause ? `: ${cause}` : ''}`)
  }
  const port = entry.port === undefined ? endpoint?.port : Number(entry.port)
  if (entry.port !== undefined && !(/^\d+$/.test(entry.port) && port! >= 1 && port! <= 65_535))
    problems.push(`the port ${quote(entry.port)} is not a number from 1 to 65535`)
  else if (endpoint?.port !== undefined && endpoint.port !== port) problems.push('it has two different ports')
  const name = entry.name === undefined ? undefined : normalizeHostname(entry.name)
  if (name !== undefined && !DEVICE_NAME_PATTERN.test(name))
    problems.push(
      `the name ${quote(entry.name!)} is not a hostname of up to 100 letters, digits, dots, dashes or underscores`,
    )
  if (problems.length > 0) return problems
  return { address, ...(name !== undefined && { name }), ...(port !== undefined && { port }) }
}

/** Turns a system name or a DNS name into a hostname. Returns undefined if it does not identify a device. */
export function toDeviceName(systemName: string): string | undefined {
  const plain = systemName.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase()
  const name = plain.replace(/[^a-z0-9._-]+/g, '-').replace(/^[._-]+|[.-]+$/g, '')
  const isAddress = parseTypedHostIp(systemName) !== undefined
  return DEVICE_NAME_PATTERN.test(name) && !isDefaultHostname(name) && !isAddress ? name : undefined
}

/** Accepts Ansible's spellings too: `arista.eos.eos` is `eos`. */
const findDriver = (text: string) =>
  DRIVER_NAMES.find((name) => name === text.toLowerCase().split('.').at(-1))
const quote = (text: string) => `\`${truncatePrintable(text, 100)}\``

/**
 * Returns the driver of an entry, or its mistake as a lowercase clause.
 * @param previous the driver of the record that the entry replaces
 */
export function chooseDriver(
  { driver: typed, networkOs }: DeviceEntry,
  { type }: Pick<Login, 'type'>,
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

export const describeAgentName = (name: string) =>
  `${name} is the hostname of an agent. Give the device another name, or first stop that agent and run \`netq decommission ${name}\``
