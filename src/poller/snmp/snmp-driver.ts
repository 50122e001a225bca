import type { DeviceSession } from '../../collect/driver.ts'
import type { ProfileSet } from '../../collect/snmp/profiles/profile-set.ts'
import type { SnmpLogin } from '../../settings/devices/credential.ts'
import type { DeviceEndpoint } from '../../settings/devices/schema.ts'
import { SnmpClient } from './client.ts'
import { SnmpSession } from './session.ts'

export const snmpDriver = {
  /** Sends nothing before the first poll. */
  open: (endpoint: DeviceEndpoint, login: SnmpLogin, getProfiles?: () => ProfileSet): DeviceSession =>
    new SnmpSession(new SnmpClient(endpoint, login), getProfiles),
}
