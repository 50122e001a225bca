import { isIP } from 'node:net'
import {
  defineScriptSource,
  type ExecSource,
  POLL_EVERY_OTHER_CYCLE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { ntpTable } from '../../../tables/host/ntp.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'

/**
 * Queries the first time daemon that responds. The clients reach only the default VRF, so for a daemon whose
 * socket is bound to a VRF, or that runs but did not respond, the script prints `direct <daemon> [<vrf>]`.
 * If none runs, it reports the first one installed, which should have been running.
 * Every daemon keeps reporting "in sync" long after losing its servers (chronyd until its error estimate
 * grows, timesyncd forever), so the script also prints when the clock was last set.
 * ntpq truncates IPv6 addresses unless it supports `-w`. `timedatectl show` is avoided because it would start
 * systemd-timedated on every poll.
 */
const script = `
answer() { echo "$1"; printf '%s\\n' "$2"; exit 0; }
has() { command -v "$1" >/dev/null; }
ask() { timeout --foreground 4 "$@" 2>/dev/null; }
in_vrf() {
  vrf=$(ss -4lun "sport = :$2" 2>/dev/null | sed -nE 's/.* (127\\.0\\.0\\.1|0\\.0\\.0\\.0|\\*)%([^ ]+):[0-9]+ .*/\\2/p;T;q')
  [ -n "$vrf" ] && answer "direct $1 $vrf"
}
runs() { grep -qsE "^[0-9]+ \\($1\\) [^Z]" /proc/[0-9]*/stat; }
if has chronyc; then
  out=$(ask chronyc -n -c tracking) && answer chrony "$out
now $(date +%s)"
  in_vrf chrony 323
fi
if has ntpq; then
  in_vrf ntp 123
  for how in -pnw -pn; do
    out=$(ask ntpq $how) && [ -n "$out" ] && answer ntp "$out"
    [ $? = 124 ] && break
  done
fi
if [ -d /run/systemd/timesync ]; then
  out=$(timedatectl show-timesync -p ServerAddress -p NTPMessage -p PollIntervalMaxUSec 2>/dev/null)
  set_at=$(stat -c %Y /run/systemd/timesync/synchronized 2>/dev/null) &&
    out="Synchronized $out
Age=$(($(date +%s) - set_at))"
  answer timesyncd "$out"
fi
has chronyc && runs chronyd && answer 'direct chrony'
has ntpq && runs ntpd && answer 'direct ntp'
has chronyc && answer chrony ''
has ntpq && answer ntp ''
echo none`
const source: ExecSource = {
  ...defineScriptSource('ntp', script, POLL_EVERY_OTHER_CYCLE),
  mayNameTimeDaemon: true,
}

/** Matches the script's request for a direct query, and captures the daemon and its VRF. */
export const DIRECT_TIME_QUERY_PATTERN = /^direct (chrony|ntp)(?: (\S+))?\n/

/** The result of a direct query, which the agent appends to the script's output as JSON. */
export interface TimeDaemonReply {
  /** The selected server or reference clock; null if there is none. */
  readonly server: string | null
  /** The stratum of this host. */
  readonly stratum: number
  /** From ntpd: the server's reference ID, and the bitmap of the last 8 polls. */
  readonly refid?: string
  readonly reach?: number
  /** From chronyd: the time since the clock was set, and the interval between the last two updates. */
  readonly ageSeconds?: number
  readonly pollSeconds?: number
}

export const linuxNtpTable = defineLinuxTable(ntpTable, {
  sources: [source],
  findUnanswered: ([output]) => (output === 'none\n' ? 'host' : undefined),
  parse: ([output]) => (output === undefined ? [] : parseNtpStatus(output)),
})

function parseNtpStatus(output: string): Row[] {
  const [app = '', ...lines] = output.trim().split('\n')
  const text = lines.join('\n')
  const direct = DIRECT_TIME_QUERY_PATTERN.exec(output)
  if (direct) return [toDirectRow(direct[1]!, text)]
  if (app === 'none') return []
  if (app === 'chrony') return [toRow(app, parseChronyTracking(text))]
  if (app === 'ntp') return [toRow(app, parseNtpqPeers(text))]
  if (app === 'timesyncd') return [toRow(app, parseTimesyncd(text))]
  throw unexpectedOutputError(source, `unknown time daemon "${app.slice(0, 40)}"`)
}

/** The server that the clock is synchronized to. */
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

/** @param text a `TimeDaemonReply`, or nothing if the daemon did not respond */
function toDirectRow(ntpApp: string, text: string): Row {
  if (text.trim() === '') return { ntpApp, ntpSync: 'unknown', currentServer: null, stratum: null }
  const {
    server,
    stratum,
    refid,
    reach,
    ageSeconds = 0,
    pollSeconds = 0,
  } = JSON.parse(text) as TimeDaemonReply
  if (server === null || server.startsWith('127.127.1.') || refid === 'LOCL') return toRow(ntpApp, undefined)
  const isSynchronized = reach !== 0 && isValidStratum(stratum) && !isStale(ageSeconds, pollSeconds)
  return toRow(ntpApp, isSynchronized ? { server, stratum } : undefined)
}

/** The size of NTP's reachability register. A clock that missed this many polls is out of sync. */
const MAX_MISSED_POLLS = 8
/** A clock set within the last hour is in sync, however short the poll interval is. */
const MIN_STALE_AGE_SECONDS = 3600

function isStale(age: number, pollSeconds: number): boolean {
  return age > Math.max(MIN_STALE_AGE_SECONDS, MAX_MISSED_POLLS * pollSeconds)
}

/** Stratum 16 means unsynchronized, and is 0 in a packet. */
function isValidStratum(stratum: number): boolean {
  return Number.isInteger(stratum) && stratum > 0 && stratum < 16
}

/**
 * Parses `chronyc -c tracking` (reference ID, server, stratum, last update time, ..., update interval, leap
 * status) followed by `now <time>`. The text is empty if chronyd is not running.
 */
function parseChronyTracking(text: string): SyncSource | undefined {
  if (text === '') return undefined
  const [tracking = '', now] = text.split('\n')
  const fields = tracking.split(',')
  const [, server = '', stratum, setAt] = fields
  if (fields.length < 14 || !Number.isInteger(Number(stratum)))
    throw unexpectedOutputError(source, `expected chrony tracking data, got "${text.slice(0, 60)}"`)
  // A clock that uses its local reference (127.127.1.1) is not synchronized.
  const isLocalClock = server === '' || server.startsWith('127.127.')
  const age = Number(now?.replace('now ', '')) - Number(setAt)
  if (fields.at(-1) === 'Not synchronised' || isLocalClock || isStale(age, Number(fields[12])))
    return undefined
  return isValidStratum(Number(stratum)) ? { server, stratum: Number(stratum) } : undefined
}

/**
 * Parses `ntpq -pnw`. The selected peer has the tally code `*`, or `o` with PPS. A long address is printed on
 * a line of its own. `reach` is an octal bitmap of the last 8 polls.
 */
function parseNtpqPeers(text: string): SyncSource | undefined {
  // ntpd has no server, e.g. because no name could be resolved.
  if (/^(server=\S+ )?No association ID/im.test(text)) return undefined
  if (text !== '' && !/^\s*remote\s+refid\s+st\s/m.test(text))
    throw unexpectedOutputError(source, `expected the ntpd peer list, got "${text.slice(0, 60)}"`)
  const peer = /^[*o](\S+)\s+(\S+)\s+(\d+)\s+\S+\s+\S+\s+\S+\s+(\d+)\s/m.exec(text)
  if (!peer) return undefined
  const [, server = '', refid = '', stratum, reach] = peer
  const isLocalClock = server.startsWith('127.127.1.') || /^\.LOCL\.$/.test(refid)
  // Report this host's stratum, which is the server's plus one, as chrony does.
  const hostStratum = Number(stratum) + 1
  return isLocalClock || Number(reach) === 0 || !isValidStratum(hostStratum)
    ? undefined
    : { server: markTruncated(server), stratum: hostStratum }
}

/** Appends `...` to an IPv6 address that an old ntpq cut at 15 characters. */
function markTruncated(server: string): string {
  return server.length === 15 && server.includes(':') && isIP(server) === 0 ? `${server}...` : server
}

/** `Age` is the number of seconds since the clock was set. The default maximum poll interval is 2048 s. */
function parseTimesyncd(text: string): SyncSource | undefined {
  const server = /\bServerAddress=(\S+)/.exec(text)?.[1]
  const stratum = /\bStratum=(\d+)/.exec(text)?.[1]
  const age = Number(/^Age=(-?\d+)$/m.exec(text)?.[1] ?? 0)
  const poll = parseTimeSpan(/^PollIntervalMaxUSec=(.*)$/m.exec(text)?.[1] ?? '') || 2048
  if (!text.startsWith('Synchronized ') || isStale(age, poll)) return undefined
  const hostStratum = Number(stratum) > 0 ? Number(stratum) + 1 : null
  if (hostStratum !== null && !isValidStratum(hostStratum)) return undefined
  return { server: server ?? 'unknown', stratum: hostStratum }
}

/** Converts a systemd time span such as `34min 8s` to seconds. */
function parseTimeSpan(span: string): number {
  const units: Readonly<Record<string, number>> = { d: 86_400, h: 3600, min: 60, s: 1 }
  const matches = [...span.matchAll(/(\d+)(d|h|min|s)\b/g)]
  return matches.reduce((sum, [, count, unit]) => sum + Number(count) * units[unit!]!, 0)
}
