import type { DeviceDriver } from '../../collect/driver.ts'
import type { SnmpLogin } from '../../contracts/devices/credential.ts'
import { SnmpClient } from './client.ts'
import { SnmpSession } from './session.ts'

export const snmpDriver: DeviceDriver<SnmpLogin> = {
  open: (endpoint, login, getProfiles) => new SnmpSession(new SnmpClient(endpoint, login), getProfiles),
}
