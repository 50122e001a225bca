import { fstatSync } from 'node:fs'
import { UserError } from '../../protocol/messages/exit-status.ts'
import { DRIVER_NAMES, DRIVERS, TRANSPORTS } from '../../settings/devices/drivers.ts'
import { LOGIN_TYPES, type LoginType, type LoginValues } from '../../settings/devices/login-types.ts'
import {
  acceptDeviceRoute,
  acceptJumpHostRoute,
  addCredentialRoute,
  addDeviceRoute,
  deleteCredentialRoute,
  deleteDeviceRoute,
  importDevicesRoute,
  recordDeviceRoute,
  showCredentialsRoute,
  testProfileRoute,
} from '../../settings/devices/routes.ts'
import { applyConfigurationRoute } from '../../settings/framework/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { readKeyFile, STDIN_PATH } from '../core/key-files.ts'
import { readUserFile } from '../core/user-files.ts'
import type { DeviceList } from './device-files/device-list.ts'
import { loadParsers } from './device-files/parser-bundle.ts'

const CREDENTIAL_HELP = {
  description: 'name of a credential, as listed by netq show credentials',
  completeFrom: 'credentials',
} as const

const JUMP_CREDENTIAL_HELP = {
  ...CREDENTIAL_HELP,
  description: "credential for the jump host (default: the device's, if that is an SSH key)",
}
const JUMP_HELP = 'SSH jump host: [user@]host[:port]'
export const PROFILE_FILE_HELP = 'path of a YAML file with `profiles:`'
const DEVICE_HELP = { description: 'name, as listed by netq show devices', completeFrom: 'devices' } as const
const DRIVER_HELP = {
  description: `how the device is read: ${DRIVER_NAMES.map((name) => (name === 'snmp' ? name : `${name} (${DRIVERS[name].transport})`)).join(', ')}. An SNMP credential needs none`,
  choices: DRIVER_NAMES,
}
const FINGERPRINT_HELP = "SHA-256 fingerprint of the device's certificate or SSH host key"
/** Longer than the poller takes for a recording. */
const RECORD_TIMEOUT_MS = 190_000

function readKey(path: unknown, io: CommandIo): string {
  // A terminal would show the key. Touching process.stdin would make a pipe non-blocking.
  if (path === undefined && (!io.readSecrets || fstatSync(0).isCharacterDevice()))
    throw new UserError('give the private key with `file`, or on standard input. Nothing was changed.')
  return readKeyFile(String(path ?? STDIN_PATH)).trim()
}

function toCredentialCommand([type, login]: [string, LoginType]): [string, AdminCommandSpecs[string]] {
  const values = Object.entries(login.values)
  const help = values.map(([name, { description, choices, secret, isFile }]) => [
    name,
    {
      description: isFile
        ? `path of ${description} (default: standard input)`
        : `${description}${secret ? '; if omitted, it is asked for or read from standard input' : ''}`,
      ...(choices && { choices }),
    },
  ])
  const files = values.filter(([, { isFile }]) => isFile).map(([name]) => name)
  const readSecrets = async (args: QueryArguments, io: CommandIo) => {
    const contents = Object.fromEntries(files.map((name) => [name, readKey(args[name], io)]))
    const known = { ...args, ...contents } as LoginValues
    const missing = values.filter(
      ([name, { secret }]) => secret && !(name in args) && (secret.isNeeded?.(known) ?? true),
    )
    if (missing.length === 0 || !io.readSecrets) return contents
    const lines = await io.readSecrets(missing.map(([, { secret }]) => `${secret!.prompt}: `))
    return { ...contents, ...Object.fromEntries(missing.map(([name], i) => [name, lines[i] ?? ''])) }
  }
  return [
    `add credential <name> ${type} ${login.usage}`,
    {
      summary: `Add or replace a credential for polling devices: ${login.summary}`,
      values: { name: 'up to 64 letters, digits, dots, dashes or underscores', ...Object.fromEntries(help) },
      examples: [`netq add credential campus ${type} ${login.example}`.trim()],
      ...(files.length > 0 && { readsFile: true as const }),
      readInput: readSecrets,
      secrets: Object.fromEntries(
        values.flatMap(([name, { secret }]) => (secret ? [[name, secret.prompt.toLowerCase()]] : [])),
      ),
      route: addCredentialRoute,
      body: (args) => ({
        name: args.name,
        type,
        values: values.flatMap(([name]) => (name in args ? [[name, args[name]]] : [])),
      }),
    },
  ]
}

const IMPORT_OPTIONS =
  '[credential <credential-name>] [driver <driver>] [jump-credential <jump-credential-name>] [dry-run] [force] [yes]'

/** The parts of the commands that add many devices. Only the parsed list leaves this process. */
const importDevices = (parse: (text: string, args: QueryArguments) => Promise<DeviceList>) => ({
  readsFile: true as const,
  readInput: async (args: QueryArguments) => ({
    list: JSON.stringify(await parse(readUserFile(String(args.file)), args)),
  }),
  confirmsFingerprints: true as const,
  route: importDevicesRoute,
  body(args: QueryArguments) {
    const list = JSON.parse(String(args.list ?? '{}')) as Partial<DeviceList>
    // The audit log records the number of devices, and hides the list.
    const audited = { file: args.file, group: args.pattern, amount: list.entries?.length }
    return {
      ...audited,
      ...list,
      credential: args['credential-name'],
      driver: args.driver,
      jumpCredential: args['jump-credential-name'],
      dryRun: args['dry-run'],
      force: args.force,
    }
  },
})

const DEFAULT_CREDENTIAL_HELP = {
  ...CREDENTIAL_HELP,
  description: 'credential of the devices that name none',
}

/** The commands for devices without an agent. `show devices` is a query. */
export const deviceCommands: AdminCommandSpecs = {
  ...Object.fromEntries(Object.entries<LoginType>(LOGIN_TYPES).map(toCredentialCommand)),
  'del credential <credential-name>': {
    summary: 'Delete a credential that no device uses',
    values: { 'credential-name': CREDENTIAL_HELP },
    route: deleteCredentialRoute,
    body: (args) => ({ name: args['credential-name'] }),
  },
  'show credentials': {
    summary: 'Show the credentials and the devices that use them, without their secrets',
    mutates: false,
    route: showCredentialsRoute,
  },
  'add device <address> credential <credential-name> [driver <driver>] [name <device-name>] [port <1-65535>] [fingerprint <device-fingerprint>] [jump <jump-address>] [jump-credential <jump-credential-name>] [jump-fingerprint <jump-host-fingerprint>] [force] [yes]':
    {
      summary: 'Test a device that has no agent, and poll it from now on. With force, also if the test fails',
      values: {
        address: 'IP address or DNS name of the device',
        'credential-name': CREDENTIAL_HELP,
        'device-name': "the device's hostname in netq (default: its system name)",
        driver: DRIVER_HELP,
        'jump-address': JUMP_HELP,
        'jump-credential-name': JUMP_CREDENTIAL_HELP,
        '1-65535': `port (default: ${Object.entries(TRANSPORTS)
          .map(([name, { port }]) => `${port} for ${name}`)
          .join(', ')})`,
        'device-fingerprint': `${FINGERPRINT_HELP} (default: netq shows it, and asks)`,
        'jump-host-fingerprint':
          "SHA-256 fingerprint of the jump host's key (default: netq shows it, and asks)",
      },
      examples: [
        'netq add device 10.0.0.21 credential campus',
        'netq add device 10.0.0.31 credential fabric driver eos',
      ],
      confirmsFingerprints: true,
      route: addDeviceRoute,
      body: (args) => ({
        address: args.address,
        credential: args['credential-name'],
        name: args['device-name'],
        port: args['1-65535'],
        driver: args.driver,
        fingerprint: args['device-fingerprint'],
        jump: args['jump-address'],
        jumpCredential: args['jump-credential-name'],
        jumpFingerprint: args['jump-host-fingerprint'],
        force: args.force,
      }),
    },
  [`add devices file <file> ${IMPORT_OPTIONS}`]: {
    summary: 'Test and add the devices of a YAML or CSV file, or of the list of a tool such as NetBox',
    values: {
      file: 'path of a file with address, and optionally name, port, credential and driver, or /dev/stdin',
      driver: { ...DRIVER_HELP, description: 'driver of the devices that name none' },
      'credential-name': DEFAULT_CREDENTIAL_HELP,
      'jump-credential-name': JUMP_CREDENTIAL_HELP,
    },
    examples: ['netq add devices file switches.csv credential campus dry-run'],
    ...importDevices((text) => loadParsers().parseDeviceFile(text)),
  },
  [`add devices inventory <file> [group <pattern>] ${IMPORT_OPTIONS}`]: {
    summary: 'Test and add the network devices of an Ansible inventory',
    values: {
      file: 'path of an INI or YAML inventory, or of the output of ansible-inventory --list',
      pattern: "groups or hosts: 'switches,!lab' (default: hosts with ansible_network_os or netq_credential)",
      driver: {
        ...DRIVER_HELP,
        description: 'driver of the devices without netq_driver (default: by ansible_network_os)',
      },
      'credential-name': DEFAULT_CREDENTIAL_HELP,
      'jump-credential-name': JUMP_CREDENTIAL_HELP,
    },
    examples: ['netq add devices inventory hosts.ini group switches credential campus'],
    ...importDevices(async (text, { file, pattern }) => {
      const { parseInventoryDevices } = await import('./device-files/inventory-devices.ts')
      return parseInventoryDevices(String(file), text, pattern === undefined ? undefined : String(pattern))
    }),
  },
  'accept device <device-name>': {
    summary: 'Trust the address that an API token gave a device, so that the device is not held',
    values: { 'device-name': DEVICE_HELP },
    route: acceptDeviceRoute,
    body: (args) => ({ name: args['device-name'] }),
  },
  'accept device <device-name> <device-fingerprint>': {
    summary: "Trust a device's new certificate or SSH host key, in place of the pinned one",
    values: { 'device-name': DEVICE_HELP, 'device-fingerprint': FINGERPRINT_HELP },
    route: acceptDeviceRoute,
    body: (args) => ({ name: args['device-name'], fingerprint: args['device-fingerprint'] }),
  },
  'accept jump-host <jump-address> <device-fingerprint>': {
    summary: "Trust a jump host's new SSH host key, for all devices behind it",
    values: { 'jump-address': JUMP_HELP, 'device-fingerprint': 'SHA-256 fingerprint of the host key' },
    route: acceptJumpHostRoute,
    body: (args) => ({ name: args['jump-address'], fingerprint: args['device-fingerprint'] }),
  },
  'test profile [file <file>] device <device-name>': {
    summary: 'Show the hardware that profiles read from an SNMP device. Stores nothing',
    values: { file: PROFILE_FILE_HELP, 'device-name': DEVICE_HELP },
    readsFile: true,
    readInput: async ({ file }) => ({
      profiles: JSON.stringify(await (await import('./device-files/profile-trial.ts')).readProfileFile(file)),
    }),
    timeoutMs: RECORD_TIMEOUT_MS,
    route: testProfileRoute,
    body: (args) => ({
      name: args['device-name'],
      file: args.file,
      profiles: JSON.parse(String(args.profiles ?? '{}')),
    }),
  },
  'del profile <name>': {
    summary: 'Delete a hardware profile that `netq apply` has added',
    values: { name: 'name, as listed by netq export' },
    route: applyConfigurationRoute,
    body: ({ name }) => ({ do: 'delete', what: 'profiles', name }),
  },
  'record device <device-name>': {
    summary: "Print the output of a device's show commands as JSON, with secrets masked, for a bug report",
    values: { 'device-name': DEVICE_HELP },
    timeoutMs: RECORD_TIMEOUT_MS,
    route: recordDeviceRoute,
    body: (args) => ({ name: args['device-name'] }),
  },
  'del device <device-name>': {
    summary: 'Stop polling a device, and remove it from the current state. Its history is kept',
    values: { 'device-name': DEVICE_HELP },
    route: deleteDeviceRoute,
    body: (args) => ({ name: args['device-name'] }),
  },
}
