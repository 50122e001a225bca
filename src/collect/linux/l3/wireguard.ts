import { createHash } from 'node:crypto'
import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { normalizeIp } from '../../../base/text/net/ip.ts'
import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { wireguardTable } from '../../../tables/l3/wireguard.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { HandshakeTracker, type PeerCounters } from './handshake-tracker.ts'

/** WireGuard announces no change, so it is polled this often while it has interfaces. */
const POLL_MS = 5000
/** About 500 peers. More are polled at the usual interval. */
const MAX_FAST_POLL_CHARS = 64_000
const KEY_ID_CHARS = 12

/**
 * Prints `wg show all dump` without the private and preshared keys, which so never reach the agent. It covers
 * the kernel's devices and those of wireguard-go, whose sockets may belong to another network namespace.
 */
const source: ExecSource = {
  ...defineScriptSource(
    'wg',
    `dump=$(wg show all dump) || exit
printf '%s\\n' "$dump" | while read -r name second third fourth fifth rest; do
  [ -n "$name" ] && [ -d "/proc/sys/net/ipv4/conf/$name" ] || continue
  if [ -z "$rest" ]; then echo "interface $name $third $fourth $fifth"; continue; fi
  [ "$third" = '(none)' ] || third=set
  echo "peer $name $second $third $fourth $fifth $rest"
done`,
    {
      triggers: ['link'],
      repeatAfterMs: ({ length }) => (length > 0 && length < MAX_FAST_POLL_CHARS ? POLL_MS : undefined),
    },
  ),
  subject: 'wireguard',
  requiresProgram: 'wg',
}

/** A step of the wall clock must not age a handshake. */
const readSteadyClock = () => performance.timeOrigin + performance.now()

export function createLinuxWireguardTable(): LinuxTableDefinition {
  const tracker = new HandshakeTracker()
  const toKey = (row: Row) => formatRowKey(wireguardTable, row)
  return defineLinuxTable(wireguardTable, {
    sources: [source],
    parse([output = ''], at = readSteadyClock()) {
      const { devices, peers } = parseDump(output)
      const states = tracker.update(new Map(peers.map(({ row, counters }) => [toKey(row), counters])), at)
      const rows = peers.map(({ row }): Row => ({ ...row, ...states.get(toKey(row)) }))
      const used = new Set(rows.map((row) => row.interface))
      return [...rows, ...devices.filter((row) => !used.has(row.interface))]
    },
  })
}

function parseDump(output: string) {
  const devices: Row[] = []
  const peers: { readonly row: Row; readonly counters: PeerCounters }[] = []
  for (const line of output.split('\n').filter(Boolean)) {
    const [kind, name, ...fields] = line.split(/\s+/)
    const device = devices.at(-1)
    if (kind === 'interface' && fields.length === 3) devices.push(toDeviceRow(name!, fields))
    else if (kind === 'peer' && fields.length === 8 && device?.interface === name)
      peers.push(toPeer(device!, fields))
    else throw unexpectedOutputError(source, 'expected an interface or one of its peers on each line')
  }
  return { devices, peers }
}

/** Equals `wg show wg0 public-key | sha256sum | cut -c-12`. */
const toKeyId = (key: string | undefined) =>
  key === '(none)' ? null : createHash('sha256').update(`${key}\n`).digest('hex').slice(0, KEY_ID_CHARS)

const toDeviceRow = (name: string, [key, port, fwmark]: readonly string[]): Row => ({
  ...Object.fromEntries(wireguardTable.fields.map((field) => [field, null])),
  interface: name,
  allowedIps: [],
  keyId: toKeyId(key),
  listenPort: Number(port) || null,
  fwmark: Number(fwmark) || null,
})

function toPeer(device: Row, [key, preshared, endpoint = '', allowed = '', ...numbers]: readonly string[]) {
  const [handshake = 0, receivedBytes = 0, sentBytes = 0, keepalive = 0] = numbers.map(
    (text) => Number(text) || 0,
  )
  const [, ip, port] = /^\[?([\da-f.:]+)(?:%[^\]]*)?\]?:(\d+)$/i.exec(endpoint) ?? []
  const row: Row = {
    ...device,
    peer: toKeyId(key),
    endpoint: ip === undefined ? null : normalizeIp(ip),
    endpointPort: Number(port) || null,
    allowedIps: allowed === '(none)' ? [] : allowed.split(',').sort(naturalCompare),
    keepalive: keepalive || null,
    hasPresharedKey: preshared === 'set',
  }
  return { row, counters: { handshake, receivedBytes, sentBytes, keepalive } }
}
