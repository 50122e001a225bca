/** The devices of a file, as written, and the mistakes in its syntax. */
export interface DeviceList {
  readonly entries: ListedEntry[]
  readonly mistakes: FileMistake[]
  readonly warnings?: string[]
}

export type DeviceField =
  | 'address'
  | 'name'
  | 'port'
  | 'credential'
  | 'driver'
  | 'fingerprint'
  | 'jump'
  | 'jumpCredential'
  | 'jumpFingerprint'
export type ListedEntry = { readonly line: number; networkOs?: string; settings?: ConnectionSetting[] } & {
  [Field in DeviceField]?: string
}

/** A connection variable of an inventory. It is ignored unless the device's driver has its transport. */
export interface ConnectionSetting {
  readonly name: string
  readonly transport?: 'ssh' | 'eapi'
  readonly port?: string | undefined
  readonly jump?: string
}

export interface FileMistake {
  readonly line?: number
  readonly problem: string
}

const SPELLINGS: Readonly<Record<DeviceField, RegExp>> = {
  address: /^((primary|management|mgmt)?(ip(v?[46])?(address|addr|host)?|address)|ansiblehost)$/,
  name: /^(name|hostname|host|device|devicename)$/,
  port: /^(snmp)?port$/,
  credential: /^credentials?(name)?$/,
  driver: /^driver$/,
  fingerprint: /^fingerprint$/,
  jump: /^jump(host)?$/,
  jumpCredential: /^jumpcredential$/,
  jumpFingerprint: /^jumpfingerprint$/,
}

/** Returns the field that a key or a column head stands for: `IP Address` is `address`. */
export function findDeviceField(key: string): DeviceField | undefined {
  const plain = key.toLowerCase().replace(/[^a-z\d]/g, '')
  return (Object.keys(SPELLINGS) as DeviceField[]).find((field) => SPELLINGS[field].test(plain))
}

/** Like `findDeviceField`, for all keys of an entry. Where none is the address, `host` is, as in Netmiko. */
export function findDeviceFields(keys: readonly string[]): (DeviceField | undefined)[] {
  const fields = keys.map(findDeviceField)
  const host = fields.includes('address') ? -1 : keys.findIndex((key) => /^host$/i.test(key))
  return host < 0 ? fields : fields.with(host, 'address')
}

export const refuseFile = (problem: string, line?: number): DeviceList => ({
  entries: [],
  mistakes: [{ ...(line !== undefined && { line }), problem }],
})
