import { ntpTable } from '../../tables/host/ntp.ts'
import { buildRows } from './rows.ts'
import { toText } from './values.ts'
import type { ParsedRows } from './vendor.ts'

const MAX_STRATUM = 15

/** The output is that of `ntpq -p`, in which `*` marks the selected server. */
export function parseNtpPeers(output: unknown): ParsedRows {
  const text = String(output)
  if (/NTP is disabled/i.test(text)) return { rows: [] }
  if (!/^\s*remote\s+refid\s+st\s|No association ID/im.test(text)) throw new Error('no list of servers')
  const [, server, refid, stratum, reach] =
    /^[*o](\S+)\s+(\S+)\s+(\d+)\s+\S+\s+\S+\s+\S+\s+(\d+)\s/m.exec(text) ?? []
  const isInSync = Number(reach) > 0 && Number(stratum) < MAX_STRATUM && refid !== '.LOCL.'
  const source = isInSync && { currentServer: toText(server), stratum: Number(stratum) + 1 }
  return buildRows(ntpTable, [{ ntpApp: 'ntp', ntpSync: isInSync ? 'yes' : 'no', ...source }], (row) => row)
}
