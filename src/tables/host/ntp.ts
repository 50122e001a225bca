import { isIP } from 'node:net'
import { fieldColumn, hostnameColumn } from '../core/columns.ts'
import { createEventBuilder, fieldChange, fieldText, truncatePrintable } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/script.ts'
import type { EventDraft, Row, Table, TableChange } from '../core/table.ts'

/**
 * All of them go on saying "in sync" for long after their servers are gone: chronyd until its own estimate of
 * the error is large, timesyncd for ever, as it never takes its file away. So how long ago the clock was last
 * set is looked at. ntpq cuts IPv6 addresses, unless it is an ntpq that knows `-w`.
 *
 * The time daemon that answers is the one in use; where none does, the first that is installed is what should
 * have run. None of these wakes another service: timedatectl's own `show` would start systemd-timedated every
 * time.
 */
const script = `
answer() { echo "$1"; printf '%s\\n' "$2"; exit 0; }
has() { command -v "$1" >/dev/null; }
has chronyc && out=$(chronyc -n -c tracking 2>/dev/null) && answer chrony "$out
now $(date +%s)"
has ntpq && for how in -pnw -pn; do
  out=$(ntpq $how 2>/dev/null) && [ -n "$out" ] && answer ntp "$out"
done
if [ -d /run/systemd/timesync ]; then
  out=$(timedatectl show-timesync -p ServerAddress -p NTPMessage -p PollIntervalMaxUSec 2>/dev/null)
  set_at=$(stat -c %Y /run/systemd/timesync/synchronized 2>/dev/null) &&
    out="Synchronized $out
Age=$(($(date +%s) - set_at))"
  answer timesyncd "$out"
fi
has chronyc && answer chrony ''
has ntpq && answer ntp ''
echo none`
const source = scriptSource('ntp', script, EVERY_SECOND_POLL)
const LABEL = ['the', 'time', 'daemon']

/** Whether the host's clock follows a server: one row a host, none where no time daemon is installed. */
export const ntpTable: Table = {
  name: 'ntp',
  sources: [source],
  fields: ['ntpApp', 'ntpSync', 'currentServer', 'stratum'],
  types: { integer: ['stratum'] },
  keys: ['ntpApp'],
  parse: ([output]) => (output === undefined ? [] : parseNtpStatus(output)),
  shows: [
    {
      name: 'ntp',
      usage: `show ntp [out-of-sync|in-sync] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'NTP sync state and current time server',
      columns: [
        hostnameColumn,
        fieldColumn('NTP Sync', 'ntpSync'),
        fieldColumn('Current Server', 'currentServer', '-'),
        fieldColumn('Stratum', 'stratum', '-'),
        fieldColumn('NTP App', 'ntpApp'),
      ],
      filter: (args) => {
        const wanted = args['in-sync'] ? 'yes' : args['out-of-sync'] ? 'no' : undefined
        return ({ row }) => wanted === undefined || row.ntpSync === wanted
      },
    },
  ],
  toEvent: toEvent,
}

function parseNtpStatus(output: string): Row[] {
  const [app = '', ...lines] = output.trim().split('\n')
  const text = lines.join('\n')
  if (app === 'none') return []
  if (app === 'chrony') return [toRow(app, parseChronyTracking(text))]
  if (app === 'ntp') return [toRow(app, parseNtpqPeers(text))]
  if (app === 'timesyncd') return [toRow(app, parseTimesyncd(text))]
  throw unexpectedOutputError(LABEL, `unknown time daemon "${app.slice(0, 40)}"`)
}

/** What the clock follows; undefined: nothing. */
interface SyncSource {
  readonly server: string
  readonly stratum: number | null
}

function toRow(ntpApp: string, syncSource: SyncSource | undefined): Row {
  return {
    ntpApp,
    ntpSync: syncSource ? 'yes' : 'no',
    currentServer: syncSource?.server ?? null,
    stratum: syncSource?.stratum ?? null,
  }
}

/**
 * What a clock was set by so long ago that as many polls were missed as NTP itself keeps in mind is not
 * followed.
 */
const MAX_MISSED_POLLS = 8
/** A clock that was set within the hour is fine, however often its daemon asks. */
const MIN_STALE_AGE_SECONDS = 3600

function isStale(age: number, pollSeconds: number): boolean {
  return age > Math.max(MIN_STALE_AGE_SECONDS, MAX_MISSED_POLLS * pollSeconds)
}

/** 16 is the stratum of what is not synchronised itself. */
function isValidStratum(stratum: number): boolean {
  return Number.isInteger(stratum) && stratum < 16
}

/**
 * `chronyc -c tracking`: reference, server, stratum, when the clock was last set ... interval of that, leap
 * status. Then `now` and the time. Nothing: chronyd does not run.
 */
function parseChronyTracking(text: string): SyncSource | undefined {
  if (text === '') return undefined
  const [tracking = '', now] = text.split('\n')
  const fields = tracking.split(',')
  const [, server = '', stratum, setAt] = fields
  if (fields.length < 14 || !Number.isInteger(Number(stratum)))
    throw unexpectedOutputError(LABEL, `expected chrony tracking data, got "${text.slice(0, 60)}"`)
  // A clock that follows itself (`local`, 127.127.1.1) is synchronised with nothing.
  const isLocalClock = server === '' || server.startsWith('127.127.')
  const age = Number(now?.replace('now ', '')) - Number(setAt)
  if (fields.at(-1) === 'Not synchronised' || isLocalClock || isStale(age, Number(fields[12])))
    return undefined
  return isValidStratum(Number(stratum)) ? { server, stratum: Number(stratum) } : undefined
}

/**
 * `ntpq -pnw`: the peer with the tally `*` (or `o`, with a pulse per second) is what the clock follows. A
 * long address has a line of its own, before the others of its columns; reach, in octal, says which of the
 * last 8 polls were answered.
 */
function parseNtpqPeers(text: string): SyncSource | undefined {
  if (text !== '' && !/^\s*remote\s+refid\s+st\s/m.test(text))
    throw unexpectedOutputError(LABEL, `expected the ntpd peer list, got "${text.slice(0, 60)}"`)
  const peer = /^[*o](\S+)\s+(\S+)\s+(\d+)\s+\S+\s+\S+\s+\S+\s+(\d+)\s/m.exec(text)
  if (!peer) return undefined
  const [, server = '', refid = '', stratum, reach] = peer
  const isLocalClock = server.startsWith('127.127.1.') || /^\.LOCL\.$/.test(refid)
  // The stratum of this host is one below that of its server, as chrony counts.
  const hostStratum = Number(stratum) + 1
  return isLocalClock || Number(reach) === 0 || !isValidStratum(hostStratum)
    ? undefined
    : { server: markTruncated(server), stratum: hostStratum }
}

/** An old ntpq cuts addresses after 15 characters, which this tells where what is left is none. */
function markTruncated(server: string): string {
  return server.length === 15 && server.includes(':') && isIP(server) === 0 ? `${server}...` : server
}

/**
 * `Age`: how many seconds ago the clock was set. It is polled once in 34 minutes unless it was configured
 * otherwise.
 */
function parseTimesyncd(text: string): SyncSource | undefined {
  const server = /\bServerAddress=(\S+)/.exec(text)?.[1]
  const stratum = /\bStratum=(\d+)/.exec(text)?.[1]
  const age = Number(/^Age=(-?\d+)$/m.exec(text)?.[1] ?? 0)
  const poll = parseTimeSpan(/^PollIntervalMaxUSec=(.*)$/m.exec(text)?.[1] ?? '') || 2048
  if (!text.startsWith('Synchronized ') || isStale(age, poll)) return undefined
  return { server: server ?? 'unknown', stratum: stratum === undefined ? null : Number(stratum) + 1 }
}

/** `34min 8s`, as systemd writes spans. */
function parseTimeSpan(span: string): number {
  const units: Readonly<Record<string, number>> = { d: 86_400, h: 3600, min: 60, s: 1 }
  const matches = [...span.matchAll(/(\d+)(d|h|min|s)\b/g)]
  return matches.reduce((sum, [, count, unit]) => sum + Number(count) * units[unit!]!, 0)
}

function toEvent(change: TableChange): EventDraft | undefined {
  const sync = fieldChange(change, 'ntpSync')
  if (!sync) return undefined
  const app = fieldText(change.after, 'ntpApp') ?? 'unknown time daemon'
  const previousServer = fieldText(change.before, 'currentServer')
  const server = fieldText(change.after, 'currentServer')
  const event = createEventBuilder('NTP', `NTP: ${truncatePrintable(change.hostname)}`, 'clock')
  if (sync.to === 'yes') {
    const serverSuffix = server ? ` with ${server}` : ''
    return event('INFO', `sync state changed from out of sync to in sync${serverSuffix} (${app})`, true)
  }
  return event(
    'ERROR',
    `sync state changed from in sync${previousServer ? ` with ${previousServer}` : ''} to out of sync (${app}): the clock will drift, ` +
      'which skews the timestamps this host reports',
  )
}
