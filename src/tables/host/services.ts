import { formatAge } from '../../text/format/duration.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, matchesFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import {
  getNumber,
  getObject,
  getObjects,
  getString,
  parseJsonOutput,
  unexpectedOutputError,
} from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/script.ts'
import type { QueryArguments, Row, StoredRow, Table } from '../core/table.ts'
import { toServiceEvent } from './service-events.ts'

/** What a network's operator watches on switches and hosts; those that a host does not have are left out. */
const WATCHED_UNITS = [
  ...['chrony', 'clagd', 'containerd', 'docker', 'frr', 'hsflowd', 'ledmgrd', 'lldpd', 'mstpd', 'neighmgrd'],
  ...['netq-agent', 'ntp', 'ntpsec', 'poed', 'ptmd', 'pwmd', 'rsyslog', 'smond', 'snmpd', 'ssh', 'switchd'],
  ...['systemd-timesyncd', 'vxrd', 'vxsnd'],
  // As RHEL calls them. Where they are other names of those above, systemd answers with the first.
  ...['chronyd', 'ntpd', 'sshd'],
]
const UNIT_PROPERTIES = [
  ...['Id', 'LoadState', 'UnitFileState', 'ActiveState', 'SubState', 'MainPID', 'Restart', 'Type', 'Result'],
  ...[
    'ConditionResult',
    'ConditionTimestampMonotonic',
    'ActiveEnterTimestamp',
    'ActiveEnterTimestampMonotonic',
  ],
].join()

/**
 * What was started before the clock was set has a time from before the boot: this tells, and what to count
 * from then.
 */
const PRINT_BOOT_TIME = `sed -n 's/^btime /BootTime=/p' /proc/stat 2>/dev/null; echo`

/**
 * Only units of which there is a file are asked for: systemd looks on the disk for every other one, each time
 * (measured: 43 ms of its time for 25 units of which 5 exist, 7 ms for the 5). Times are asked for in UTC, as
 * they were when the service started: an uptime would change with every reading.
 */
const systemdSource = scriptSource(
  'services',
  `[ -d /run/systemd/system ] || exit 0
export TZ=UTC
for name in ${WATCHED_UNITS.join(' ')}; do
  for folder in /etc/systemd/system /usr/lib/systemd/system /lib/systemd/system; do
    [ -e "$folder/$name.service" ] && set -- "$@" "$name.service" && break
  done
  for file in /etc/systemd/system/*.wants/$name@*.service; do
    [ -h "$file" ] && set -- "$@" "\${file##*/}"
  done
done
[ $# = 0 ] && exit
${PRINT_BOOT_TIME}
exec systemctl show --no-pager -p ${UNIT_PROPERTIES} "$@"`,
  {
    ...EVERY_SECOND_POLL,
    // What systemd itself logs of these units. Instances of templates cannot be named before they are there.
    watch: {
      argv: [
        // Without --merge it follows this boot only, which has another id in the sandbox of a container.
        ...['journalctl', '--follow', '--merge', '--lines=0', '--output=cat', '_PID=1'],
        ...WATCHED_UNITS.map((name) => `UNIT=${name}.service`),
      ],
      socket: '/run/systemd/journal/socket',
    },
  },
)

/**
 * FRR's daemons are no units of their own: which should run says its configuration, which do, their pid
 * files. A daemon may run several times, `ospfd-1.pid` beside `ospfd-2.pid`; one with a pathspace has its
 * files in a folder of that name.
 */
const frrSource = scriptSource(
  'daemons of frr',
  `began() { shift 19; echo "start $name $1"; }
for file in /run/frr/*.pid /run/frr/*/*.pid; do
  [ -e "$file" ] || continue
  name=\${file#/run/frr/} name=\${name%.pid} comm= state=
  daemon=\${name##*/}
  read -r pid < "$file"
  read -r comm 2>/dev/null < "/proc/$pid/comm"
  if [ "$comm" = "$daemon" ] || [ "$comm" = "\${daemon%-*}" ]; then
    echo "pid $name $pid"
    read -r state 2>/dev/null < "/proc/$pid/stat" && began \${state##*) }
  fi
  set -- "$@" "$file"
done
[ $# = 0 ] || { ${PRINT_BOOT_TIME}; stat -c 'since %n %Y' "$@"; }
for file in /etc/frr/daemons /etc/frr/*/daemons; do
  [ -r "$file" ] || continue
  space=\${file#/etc/frr/} space=\${space%daemons}
  sed -nE "s|^[a-z0-9]+d(_instances)?=|$space&|p" "$file"
done`,
  EVERY_SECOND_POLL,
)

/** What an operator has the agent run (agent/user-commands.ts), as it keeps it. */
const commandSource = scriptSource(
  'user commands',
  '[ ! -e /var/lib/netq/agent/commands.json ] || exec cat /var/lib/netq/agent/commands.json',
  EVERY_SECOND_POLL,
)

const keys = ['service', 'vrf']

/**
 * Services of systemd, the daemons of FRR, and an operator's commands, each by its service and its key:
 * `web:ping`. `monitored`: something starts it again when it dies. `status`: `ok` it is as it was configured;
 * `warning` on its way up or down; `error` it should run and does not, or the command fails; `fail` it died.
 * `vrf` of a daemon of FRR with a pathspace is that. `since`: when it began to run, by the host's clock,
 * seconds since the epoch.
 */
export const servicesTable: Table = {
  name: 'services',
  sources: [systemdSource, frrSource, commandSource],
  fields: [...keys, 'pid', 'enabled', 'active', 'monitored', 'status', 'since'],
  types: { integer: ['pid', 'since'], boolean: ['enabled', 'active', 'monitored'] },
  keys,
  parse: ([systemd, frr, commands]) =>
    uniqueRows(keys, [
      ...parseSystemdUnits(systemd ?? ''),
      ...parseFrrDaemons(frr ?? ''),
      ...parseUserCommands(commands ?? ''),
    ]),
  shows: [
    {
      name: 'services',
      usage: `show services [<name>] [vrf <vrf>] [active|monitored|status (ok|warning|error|fail)] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'services with their status and uptime',
      columns: [
        hostnameColumn,
        fieldColumn('Service', 'service'),
        fieldColumn('PID', 'pid', '-'),
        fieldColumn('VRF', 'vrf'),
        fieldColumn('Enabled', 'enabled'),
        fieldColumn('Active', 'active'),
        fieldColumn('Monitored', 'monitored'),
        fieldColumn('Status', 'status'),
        {
          header: 'Uptime',
          cell: ({ row }, now) => (typeof row.since === 'number' ? formatAge(now - row.since * 1000) : '-'),
        },
        lastChangedColumn,
      ],
      filter: buildFilter,
    },
  ],
  toEvent: toServiceEvent,
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'name')
  const vrf = createNameFilter(args, 'vrf')
  const status = args.status ? ['ok', 'warning', 'error', 'fail'].find((entry) => args[entry]) : undefined
  return ({ row }) =>
    (name(row.service) || name(String(row.service).split(':')[0])) &&
    vrf(row.vrf) &&
    matchesFilter(status, row.status) &&
    (!args.active || row.active === true) &&
    (!args.monitored || row.monitored === true)
}

/** Those that have run, and are meant to run now. */
function parseUserCommands(output: string): Row[] {
  if (output === '') return []
  const response = { file: parseJsonOutput(output, commandSource.argv) }
  return getObjects(getObject(response, 'file'), 'commands').flatMap((entry) => {
    const [service, key, status] = ['service', 'key', 'status'].map((field) => getString(entry, field))
    if (!service || !key || !status) return []
    const succeeds = status === 'ok'
    return [
      {
        service: `${service}:${key}`,
        vrf: 'default',
        pid: null,
        enabled: true,
        active: succeeds,
        monitored: false,
        status: succeeds ? 'ok' : 'error',
        since: succeeds ? (getNumber(entry, 'since') ?? null) : null,
      },
    ]
  })
}

function parseSystemdUnits(output: string): Row[] {
  const blocks = output.split(/\n{2,}/).filter((block) => block.trim() !== '')
  const boot = Number(/^BootTime=(\d+)$/m.exec(output)?.[1] ?? 0)
  return blocks.flatMap((block) => {
    const values = new Map(
      block.split('\n').map((line) => [line.split('=')[0], line.slice(line.indexOf('=') + 1)]),
    )
    if (values.has('BootTime')) return []
    const property = (name: string) => values.get(name)?.trim() ?? ''
    const id = /^([^@]+)(?:@(.*))?\.service$/.exec(property('Id'))
    if (!id || property('ActiveState') === '')
      throw unexpectedOutputError(
        ['systemctl', 'show'],
        `expected a systemd unit, got "${block.trim().slice(0, 60)}"`,
      )
    if (property('LoadState') !== 'loaded') return []
    const active = property('ActiveState') === 'active'
    const instance = id[2] !== undefined
    const enabled =
      instance || /^(enabled|static|generated|alias|indirect|linked)/.test(property('UnitFileState'))
    return [
      {
        service: id[1]!,
        // The instance of a template is, on switches, the VRF that it runs in.
        vrf: id[2] || 'default',
        pid: Number(property('MainPID')) || null,
        enabled,
        active,
        monitored: property('Restart') !== '' && property('Restart') !== 'no',
        status: getUnitStatus(property, enabled && (instance || !isStartedOnDemand(property))),
        since: active ? getStartTime(property, boot) : null,
      },
    ]
  })
}

/** By its name, a property of a unit; '' where it has none. */
type UnitProperty = (name: string) => string

function getUnitStatus(property: UnitProperty, shouldRun: boolean): string {
  const state = property('ActiveState')
  if (state === 'failed') return 'fail'
  if (state === 'active') return 'ok'
  // It died and waits to be started again, and may do so for ever.
  if (property('SubState') === 'auto-restart') return 'error'
  if (state !== 'inactive') return 'warning'
  return shouldRun && !isSkippedByCondition(property) && !isFinishedOneshot(property) ? 'error' : 'ok'
}

/** It is enabled in so far as it cannot be: others start it when they need it. */
function isStartedOnDemand(property: UnitProperty): boolean {
  return /^(static|indirect|linked)/.test(property('UnitFileState'))
}

/**
 * systemd was to start it and did not, because a condition of the unit does not hold: that is as it was
 * configured, such as timesyncd where chrony is installed. Of one that it was never to start the result is
 * `no` as well, without a time.
 */
function isSkippedByCondition(property: UnitProperty): boolean {
  return property('ConditionResult') === 'no' && property('ConditionTimestampMonotonic') !== '0'
}

/** One that does its work and ends. */
function isFinishedOneshot(property: UnitProperty): boolean {
  return property('Type') === 'oneshot' && property('Result') === 'success'
}

/** @param boot when the system was started, seconds since the epoch by the clock of now; 0: not known */
function getStartTime(property: UnitProperty, boot: number): number | null {
  const reported = parseSystemdTimestamp(property('ActiveEnterTimestamp'))
  const afterBoot = Number(property('ActiveEnterTimestampMonotonic')) / 1_000_000
  return reported !== null && isBeforeBoot(reported, boot) ? boot + Math.floor(afterBoot) : reported
}

/**
 * The clock was wrong when this time was noted. Boot times are rounded, and clocks corrected a little all the
 * time.
 */
function isBeforeBoot(seconds: number, boot: number): boolean {
  return seconds < boot - 60
}

/** `Mon 2026-11-23 18:33:07 UTC` in seconds since the epoch. */
function parseSystemdTimestamp(text: string): number | null {
  const match = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC$/.exec(text)
  return match ? Date.parse(`${match[1]}T${match[2]}Z`) / 1000 : null
}

/** The kernel counts the starts of processes in hundredths of a second, on every machine that FRR runs on. */
const CLOCK_TICKS_PER_SECOND = 100

function parseFrrDaemons(output: string): Row[] {
  const pids = new Map<string, number>()
  const starts = new Map<string, number>()
  const files = new Map<string, number>()
  const configured = new Map<string, boolean>()
  const instances = new Map<string, string[]>()
  let boot = 0
  for (const line of output.split('\n').filter((text) => text !== '')) {
    const number = /^(pid|start) (\S+) (\d+)$/.exec(line)
    const file = /^since \/\S*?\bfrr\/(\S+)\.pid (\d+)$/.exec(line)
    const instanceList = /^([\w/.-]+)_instances=(\S*)/.exec(line)
    const daemon = /^([\w/.-]+)=(\S*)/.exec(line)
    if (number) (number[1] === 'pid' ? pids : starts).set(number[2]!, Number(number[3]))
    else if (file) files.set(file[1]!, Number(file[2]))
    else if (instanceList) instances.set(instanceList[1]!, instanceList[2]!.match(/\d+/g) ?? [])
    else if (daemon?.[1] === 'BootTime') boot = Number(daemon[2])
    else if (daemon) configured.set(daemon[1]!, /^"?yes/.test(daemon[2]!))
    else
      throw unexpectedOutputError(
        ['the daemons of FRR'],
        `expected a daemon entry, got "${line.slice(0, 60)}"`,
      )
  }
  const multiInstance = new Set([...files.keys()].map(stripInstance))
  const wanted = [...configured].flatMap(([name, isEnabled]) => {
    if (!isEnabled) return []
    const numbers = instances.get(name) ?? []
    if (numbers.length > 0) return numbers.map((number) => `${name}-${number}`)
    // Where its configuration is not read as a whole, its files tell that it runs several times.
    return multiInstance.has(name) && !files.has(name) ? [] : [name]
  })
  // zebra, staticd and watchfrr always belong to it, so its configuration does not name them.
  return [...new Set([...files.keys(), ...wanted])].map((name) => {
    const [service, pathspace] = name.split('/').reverse() as [string, string?]
    const pid = pids.get(name)
    const since = files.get(name)
    const start = starts.get(name)
    const enabled = configured.get(name) ?? configured.get(stripInstance(name)) ?? true
    const stoppedStatus = files.has(name) ? 'fail' : enabled ? 'error' : 'ok'
    const isClockStepped = since !== undefined && start !== undefined && isBeforeBoot(since, boot)
    return {
      service,
      vrf: pathspace ?? 'default',
      pid: pid ?? null,
      enabled,
      active: pid !== undefined,
      monitored: pids.has(pathspace ? `${pathspace}/watchfrr` : 'watchfrr') && service !== 'watchfrr',
      // A daemon that ends takes its pid file with it; one that died leaves it.
      status: pid === undefined ? stoppedStatus : 'ok',
      since:
        pid === undefined
          ? null
          : isClockStepped
            ? boot + Math.floor(start / CLOCK_TICKS_PER_SECOND)
            : (since ?? null),
    }
  })
}

/** `ospfd` of its instance `ospfd-1` */
function stripInstance(name: string): string {
  return name.replace(/-\d+$/, '')
}
