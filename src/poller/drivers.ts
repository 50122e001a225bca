import type { Login } from '../model/devices/credential.ts'
import type { DeviceEndpoint, DriverName } from '../model/devices/device.ts'
import { type DeviceDriver, type DeviceSession, LoginRefusedError } from './driver.ts'
import { snmpDriver } from './snmp/snmp-driver.ts'

const DRIVERS: Readonly<Record<DriverName, DeviceDriver>> = { snmp: snmpDriver }

export type SessionOpener = (endpoint: DeviceEndpoint, login: Login | undefined) => DeviceSession

export const openDeviceSession: SessionOpener = (endpoint, login) =>
  login
    ? DRIVERS[endpoint.driver].open(endpoint, login)
    : { poll: () => Promise.reject(new LoginRefusedError('its credential is missing')), close() {} }
