import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import {
  type FieldForms,
  formatItems,
  joinSentence,
  type SectionForm,
  toChoices,
} from '../framework/section-form.ts'
import { DRIVER_NAMES, DRIVERS, type DriverName } from './drivers.ts'
import { findLoginType, LOGIN_TYPES, toLoginFileKey } from './login-types.ts'

interface Device extends Record<'address' | 'credential', string> {
  readonly driver: DriverName
  readonly port?: number
  readonly jump?: string
}

const labelDriver = (name: string): string => DRIVERS[name as DriverName]?.label ?? name

export const devicesForm: SectionForm<Device> = {
  key: 'devices',
  group: 'inventory',
  title: 'Devices',
  name: { label: 'Hostname', example: 'core01' },
  describeFields: () => ({
    address: { label: 'Address', help: 'An IP address or a DNS name.' },
    credential: { label: 'Credential', help: 'Add one under Credentials first.', choicesFrom: 'credentials' },
    driver: {
      label: 'Driver',
      choices: { '': 'The one that fits the credential', ...toChoices(DRIVER_NAMES, labelDriver) },
    },
    port: { label: 'Port', help: "Empty means the driver's standard port.", isRare: true },
    fingerprint: {
      label: 'Fingerprint',
      help: 'That of its certificate or host key. Without it, netq sends no login until you accept the device.',
    },
    jump: { label: 'SSH jump host', example: 'user@host:22', isRare: true },
    jump_credential: {
      label: 'Credential of the jump host',
      choices: { '': "The device's, if it is an SSH key" },
      choicesFrom: 'credentials',
      isRare: true,
    },
    jump_fingerprint: { label: 'Fingerprint of the jump host', isRare: true },
  }),
  describeRow: ({ address, port, driver, credential, jump }) =>
    joinSentence(
      `${labelDriver(driver)} at ${port === undefined ? address : formatEndpoint(address, port)}`,
      jump && `through ${jump}`,
      `, with the credential ${credential}`,
    ),
}

const labelLoginType = (type: string): string => findLoginType(type)?.label ?? type

function describeLoginFields(type: string): FieldForms {
  return Object.fromEntries(
    Object.values(findLoginType(type)?.values ?? {}).map(({ path, form, description, choices }) => [
      toLoginFileKey(path),
      choices
        ? { ...form, choices: { '': 'None', ...toChoices(choices) } }
        : { ...form, help: `Must be ${description}.` },
    ]),
  )
}

export const credentialsForm: SectionForm<Readonly<Record<string, string>>> = {
  key: 'credentials',
  group: 'inventory',
  title: 'Credentials',
  describeFields: ({ type = '' }) => ({
    type: { label: 'Type', choices: toChoices(Object.keys(LOGIN_TYPES), labelLoginType) },
    ...describeLoginFields(type),
  }),
  describeRow: ({ type = '', user, auth_protocol: auth, privacy_protocol: privacy }) =>
    joinSentence(
      labelLoginType(type),
      user && `for ${user}`,
      auth && `, with ${auth}`,
      privacy && `and ${privacy}`,
    ),
}

export const profilesForm: SectionForm<{ readonly match: readonly string[] }> = {
  key: 'profiles',
  group: 'inventory',
  title: 'SNMP profiles',
  describeFields: () => ({
    match: { label: 'Models', help: 'Prefixes of sysObjectID.', example: '1.3.6.1.4.1.9' },
    sensors: { label: 'Sensors', help: 'This and the next fields are lists as in a profile file, in JSON.' },
    cpu: { label: 'CPU' },
    memory: { label: 'Memory' },
    bgp: { label: 'BGP sessions', isRare: true },
    neighbors: { label: 'Neighbors', isRare: true },
    lldp_interface: {
      label: 'LLDP interface',
      help: 'The OID of the local ifIndex, for an LLDP table whose index lacks the port.',
      isRare: true,
    },
  }),
  describeRow: ({ match }) => `For devices whose sysObjectID starts with ${formatItems(match)}.`,
}
