/** The device lists of other tools. Many hold secrets, so only the fields that are named here are read. */

import { isIP } from 'node:net'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { type DeviceList, findDeviceField, type ListedEntry, refuseFile } from './device-list.ts'

type Fields = Readonly<Record<string, unknown>>

export interface ExportedDevice extends ListedEntry {
  /** NetBox and the backup tools also list what is planned or out of service. */
  readonly isInactive?: boolean
}

const toText = (value: unknown): string | undefined =>
  typeof value === 'string' || typeof value === 'number' ? String(value).trim() || undefined : undefined
const toFields = (value: unknown): Fields => (isJsonObject(value) ? value : {})

export const isInactiveStatus = (status: string | undefined): boolean =>
  /^(offline|planned|staged|failed|inventory|decommission\w+|retired)$/i.test(status ?? '')

/** Maps a platform such as `Cisco NX-OS` or `arista_eos` to a driver. */
export function findNetworkOs(platform: string | undefined): string | undefined {
  const names = { nxos: /nx-?os|cisco-nx/i, junos: /junos|^juniper$/i, eos: /(?<![a-z])eos|^arista$/i }
  return Object.entries(names).find(([, pattern]) => pattern.test(platform ?? ''))?.[0]
}

/** Skips what cannot be polled, such as a patch panel, and says so. */
export function toDeviceList(devices: readonly ExportedDevice[]): DeviceList {
  const { usable = [], ...skipped } = Object.groupBy(devices, ({ address, isInactive }) =>
    isInactive ? 'not active' : address ? 'usable' : 'without an address',
  )
  if (usable.length === 0) return refuseFile('the file lists no active device with an address')
  return {
    // Such a tool allows spaces in a name.
    entries: usable.map(({ isInactive: _, name, ...entry }) => ({
      ...entry,
      ...(name && !isIP(name) && { name: name.replace(/\s+/g, '-') }),
    })),
    mistakes: [],
    warnings: Object.entries(skipped).map(
      ([reason, list]) =>
        `skipped, ${reason}: ${formatShortList(list.map(({ name, line }) => truncatePrintable(name ?? `line ${line}`, 40)))}`,
    ),
  }
}

function toDevice(
  line: number,
  values: Readonly<Record<'address' | 'name' | 'platform', unknown>>,
  isInactive = false,
): ExportedDevice {
  const address = toText(values.address)
  const name = toText(values.name)
  const networkOs = findNetworkOs(toText(values.platform))
  return {
    line,
    isInactive,
    ...(address && { address }),
    ...(name && { name }),
    ...(networkOs && { networkOs }),
  }
}

/** Reads one item of a list, by the keys that only its tool has. */
function readItem(item: Fields, findLine: (text: unknown) => number): ExportedDevice[] | undefined {
  const { name, hostname } = item
  // NetBox's and Nautobot's REST API.
  if ('primary_ip' in item || 'primary_ip4' in item) {
    const { address } = toFields(item.primary_ip ?? item.primary_ip4 ?? item.primary_ip6)
    const status = toFields(item.status)
    return [
      toDevice(
        findLine(name),
        { name, address, platform: toFields(item.platform).name },
        isInactiveStatus(toText(status.value ?? status.name)),
      ),
    ]
  }
  // LibreNMS's API. Its port is that of SNMP.
  if ('device_id' in item) {
    const values = {
      address: item.overwrite_ip || hostname,
      name: item.sysName || hostname,
      platform: item.os,
    }
    const port = toText(item.port)
    return [
      {
        ...toDevice(findLine(hostname), values, Number(item.disabled) === 1),
        ...(port && port !== '161' && { port }),
      },
    ]
  }
  // Oxidized's nodes.json.
  if ('full_name' in item)
    return [toDevice(findLine(name), { name, address: item.ip ?? name, platform: item.model })]
  // Prometheus's file-based discovery, as for the SNMP exporter.
  if (Array.isArray(item.targets))
    return item.targets.map((target) => ({ line: findLine(target), address: toText(target) ?? '' }))
  return undefined
}

/** Returns undefined for any other document. */
export function parseExportedDocument(
  document: unknown,
  findLine: (text: unknown) => number,
): DeviceList | undefined {
  const root = toFields(document)
  const list = root.results ?? root.devices ?? document
  if (Array.isArray(list)) {
    const items = list.map((item) => readItem(toFields(item), findLine))
    if (items.length === 0 || items.includes(undefined)) return undefined
    const { warnings = [], ...devices } = toDeviceList(items.flatMap((found) => found!))
    return {
      ...devices,
      warnings: root.next
        ? [...warnings, 'this is only one page of the list. Import the next ones too']
        : warnings,
    }
  }
  // Nornir's hosts.yaml.
  const hosts = Object.entries(root).map(([name, host]) => [name, toFields(host)] as const)
  if ('devices' in root || !hosts.some(([, host]) => 'hostname' in host)) return undefined
  return toDeviceList(
    hosts.map(([name, host]) => ({
      ...toDevice(findLine(name), { name, address: host.hostname, platform: host.platform }),
      settings: [
        ...(toText(host.port) ? [{ name: 'port', transport: 'ssh' as const, port: toText(host.port) }] : []),
        ...['username', 'password', 'groups', 'connection_options']
          .filter((key) => key in host)
          .map((key) => ({ name: key })),
      ],
    })),
  )
}

const BACKUP_MODEL =
  /^(ios(xe|xr)?|nxos|eos|junos|asa|cisco[\w-]*|juniper|arista|procurve|hp|comware|vrp|routeros|mikrotik|fortios|fortigate|panos|paloalto|aoscx|ftos|os10|sros|timos|ironware|foundry)$/

/** Reads the `router.db` of Oxidized or RANCID: a name, perhaps an address, a model, and more. */
export function parseRouterDb(text: string): DeviceList | undefined {
  const rows = text.split('\n').flatMap((content, i) => {
    if (/^\s*(#|$)/.test(content)) return []
    const [name = '', ...rest] = content
      .trim()
      .split(content.includes(';') && !/^[^;]*:/.test(content) ? ';' : ':')
    const address = isIP(rest[0] ?? '') ? rest.shift() : isIP(rest[1] ?? '') ? rest.splice(1, 1)[0] : name
    return { line: i + 1, name, address, platform: rest[0] ?? '', state: rest[1] }
  })
  const isValid = rows.every(({ name, platform }) => /^[\w.-]+$/.test(name) && /^[\w-]+$/.test(platform))
  // A table with semicolons has a header.
  if (
    !isValid ||
    findDeviceField(rows[0]?.name ?? '') ||
    !rows.some(({ platform }) => BACKUP_MODEL.test(platform))
  )
    return undefined
  return toDeviceList(
    rows.map((row) => ({
      ...toDevice(row.line, row, row.state === 'down'),
      ...(row.state && row.state !== 'up' && { settings: [{ name: 'each field after the model' }] }),
    })),
  )
}
