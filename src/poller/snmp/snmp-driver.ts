import type { SnmpLogin } from '../../contracts/devices/credential.ts'
import type { DeviceDriver } from '../driver.ts'
import { SnmpClient } from './client.ts'
import { SnmpSession } from './session.ts'

export const snmpDriver: DeviceDriver<SnmpLogin> = {
  open: (endpoint, login) => new SnmpSession(new SnmpClient(endpoint, login)),
}
