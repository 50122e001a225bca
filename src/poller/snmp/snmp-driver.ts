import type { DeviceDriver } from '../driver.ts'
import { SnmpClient } from './client.ts'
import { SnmpSession } from './session.ts'

export const snmpDriver: DeviceDriver = {
  open: (endpoint, login) => new SnmpSession(new SnmpClient(endpoint, login)),
}
