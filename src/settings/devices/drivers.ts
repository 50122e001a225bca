// The CLI loads this file at every start, so it must import neither zod nor a parser.

/** How a driver reaches its devices. `identity` is what is verified before a login. */
export const TRANSPORTS = {
  snmp: { port: 161, logins: ['snmp-v2c', 'snmp-v3'], identity: undefined },
  eapi: { port: 443, logins: ['password'], identity: 'certificate' },
  ssh: { port: 22, logins: ['password', 'ssh-key'], identity: 'host key' },
} as const

interface Driver {
  readonly label: string
  readonly transport: keyof typeof TRANSPORTS
}

/**
 * The ways of reading a device. All but `snmp` are in collect/vendors. A name is also the last part of the
 * device's `ansible_network_os`.
 */
export const DRIVERS = {
  snmp: { label: 'SNMP', transport: 'snmp' },
  eos: { label: 'Arista EOS', transport: 'eapi' },
  nxos: { label: 'Cisco NX-OS', transport: 'ssh' },
  junos: { label: 'Juniper Junos', transport: 'ssh' },
} as const satisfies Readonly<Record<string, Driver>>

export type DriverName = keyof typeof DRIVERS
export const DRIVER_NAMES = Object.keys(DRIVERS) as DriverName[]

export const getTransport = (driver: DriverName) => TRANSPORTS[DRIVERS[driver].transport]

export const listDriversForLogin = (type: string): DriverName[] =>
  DRIVER_NAMES.filter((driver) => getTransport(driver).logins.some((one) => one === type))

/** Returns a lowercase clause if the driver cannot log in with a credential of this type. */
export function describeLoginMismatch(driver: DriverName, type: string): string | undefined {
  if (listDriversForLogin(type).includes(driver)) return undefined
  const types = getTransport(driver).logins.join(' or ')
  return `the driver ${driver} needs a credential of type ${types}, not ${type}`
}
