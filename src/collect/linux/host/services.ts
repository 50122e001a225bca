import { defineScriptSource, POLL_EVERY_OTHER_CYCLE } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { servicesTable } from '../../../tables/host/services.ts'
import { parseJsonOutput, truncateOutputForError, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObject, getObjectList, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'

/** The units that matter to network operators. Units that a host does not have are skipped. */
const WATCHED_UNITS = [
  ...['chrony', 'clagd', 'containerd', 'docker', 'frr', 'hsflowd', 'ledmgrd', 'lldpd', 'mstpd', 'neighmgrd'],
  ...['netq-agent', 'ntp', 'ntpsec', 'poed', 'ptmd', 'pwmd', 'rsyslog', 'smond', 'snmpd', 'ssh', 'switchd'],
  ...['systemd-timesyncd', 'vxrd', 'vxsnd', 'bird', 'bird6'],
  // The RHEL names. If one is an alias of a unit above, systemd reports the primary name.
  ...['chronyd', 'ntpd', 'sshd'],
]
const UNIT_PROPERTIES = [
  ...['Id', 'LoadState', 'UnitFileState', 'ActiveState', 'SubState', 'MainPID', 'Restart', 'Type', 'Result'],
  ...['ConditionResult', 'ConditionTimestampMonotonic'],
  ...['ActiveEnterTimestamp', 'ActiveEnterTimestampMonotonic'],
].join()

/** Prints the boot time, to detect and correct start times recorded before the clock was set. */
const PRINT_BOOT_TIME = `sed -n 's/^btime /BootTime=/p' /proc/stat 2>/dev/null; echo`

/**
 * Queries only units that have a unit file, because systemd searches the disk for every missing unit
 * (measured: 43 ms for 25 units of which 5 exist, 7 ms for those 5). Reports start times in UTC and not
 * uptimes, which would change on every poll.
 */
const systemdSource = defineScriptSource(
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
    ...POLL_EVERY_OTHER_CYCLE,
    // Follow systemd's own log lines about these units. Template instances cannot be listed in advance.
    watch: {
      argv: [
        // Without --merge, journalctl follows only the current boot, whose ID differs inside a container.
        ...['journalctl', '--follow', '--merge', '--lines=0', '--output=cat', '_PID=1'],
        ...WATCHED_UNITS.map((name) => `UNIT=${name}.service`),
      ],
      socket: '/run/systemd/journal/socket',
    },
  },
)

/**
 * FRR daemons are not systemd units. The `daemons` file lists those that should run, and PID files show those
 * that do. A daemon can have several instances (`ospfd-1.pid`, `ospfd-2.pid`), and a pathspace has its own
 * subdirectory. The agent image sees the host's PID files, but not its processes, which would all seem dead.
 */
const frrSource = defineScriptSource(
  'FRR daemons',
  `[ ! -L /run/frr ] || [ ! -d /host/run ] || exit 0
began() { shift 19; echo "start $name $1"; }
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
  POLL_EVERY_OTHER_CYCLE,
)

/** Reads the results of user-defined commands, which agent/user-commands.ts writes. */
const commandSource = defineScriptSource(
  'user commands',
  '[ ! -e /var/lib/netq/agent/commands.json ] || exec cat /var/lib/netq/agent/commands.json',
  POLL_EVERY_OTHER_CYCLE,
)

export const linuxServicesTable = defineLinuxTable(servicesTable, {
  sources: [systemdSource, frrSource, commandSource],
  findUnanswered: ([systemd]) => (systemd ? undefined : 'host'),
  parse: ([systemd = '', frr = '', commands = '']) =>
    [parseSystemdUnits(systemd), parseFrrDaemons(frr), parseUserCommands(commands)].flat(),
})

/** Returns a row for each enabled command that has run at least once. */
function parseUserCommands(output: string): Row[] {
  if (output === '') return []
  const response = { file: parseJsonOutput(output, commandSource) }
  return getObjectList(getObject(response, 'file'), 'commands').flatMap((entry) => {
    const service = getString(entry, 'service')
    const key = getString(entry, 'key')
    const status = getString(entry, 'status')
    if (!service || !key || !status) return []
    const succeeds = status === 'ok'
    return {
      service: `${service}:${key}`,
      vrf: 'default',
      pid: null,
      enabled: true,
      active: succeeds,
      monitored: false,
      status: succeeds ? 'ok' : 'error',
      since: succeeds ? (getNumber(entry, 'since') ?? null) : null,
    }
  })
}

function parseSystemdUnits(output: string): Row[] {
  const blocks = output.split(/\n{2,}/).filter((block) => block.trim() !== '' && !/^BootTime=/m.test(block))
  const boot = Number(/^BootTime=(\d+)$/m.exec(output)?.[1] ?? 0)
  return parseEachEntry(blocks, (block): Row | Row[] => {
    const values = new Map(
      block.split('\n').map((line) => [line.split('=')[0], line.slice(line.indexOf('=') + 1)]),
    )
    const property = (name: string) => values.get(name)?.trim() ?? ''
    const id = /^([^@]+)(?:@(.*))?\.service$/.exec(property('Id'))
    if (!id || property('ActiveState') === '')
      throw unexpectedOutputError(
        'systemctl show',
        `expected a systemd unit, got "${truncateOutputForError(block)}"`,
      )
    if (property('LoadState') !== 'loaded') return []
    const active = property('ActiveState') === 'active'
    const instance = id[2] !== undefined
    const enabled =
      instance || /^(enabled|static|generated|alias|indirect|linked)/.test(property('UnitFileState'))
    return {
      service: id[1]!,
      // On switches, the instance name of a template unit is its VRF.
      vrf: id[2] || 'default',
      pid: Number(property('MainPID')) || null,
      enabled,
      active,
      monitored: property('Restart') !== '' && property('Restart') !== 'no',
      status: getUnitStatus(property, enabled && (instance || !isStartedOnDemand(property))),
      since: active ? getStartTime(property, boot) : null,
    }
  }).flat()
}

/** Returns a property of a unit, or '' if it is not set. */
type UnitProperty = (name: string) => string

function getUnitStatus(property: UnitProperty, shouldRun: boolean): string {
  const state = property('ActiveState')
  if (state === 'failed') return 'fail'
  if (state === 'active') return 'ok'
  // The service crashed and is waiting for a restart, possibly in an endless loop.
  if (property('SubState') === 'auto-restart') return 'error'
  if (state !== 'inactive') return 'warning'
  return shouldRun && !isSkippedByCondition(property) && !isFinishedOneshot(property) ? 'error' : 'ok'
}

/** These units cannot be enabled; other units start them as needed. */
function isStartedOnDemand(property: UnitProperty): boolean {
  return /^(static|indirect|linked)/.test(property('UnitFileState'))
}

/**
 * Detects a unit that systemd skipped because a condition failed, such as timesyncd when chrony is installed.
 * That is intended. A unit that systemd never tried to start also has the result `no`, but no timestamp.
 */
function isSkippedByCondition(property: UnitProperty): boolean {
  return property('ConditionResult') === 'no' && property('ConditionTimestampMonotonic') !== '0'
}

function isFinishedOneshot(property: UnitProperty): boolean {
  return property('Type') === 'oneshot' && property('Result') === 'success'
}

/** @param boot the boot time by the current clock, in seconds since the epoch; 0 if unknown */
function getStartTime(property: UnitProperty, boot: number): number | null {
  const reported = parseSystemdTimestamp(property('ActiveEnterTimestamp'))
  const afterBoot = Number(property('ActiveEnterTimestampMonotonic')) / 1_000_000
  return reported !== null && isBeforeBoot(reported, boot) ? boot + Math.floor(afterBoot) : reported
}

/** Detects a timestamp recorded while the clock was wrong. The margin allows for rounding and clock slew. */
function isBeforeBoot(seconds: number, boot: number): boolean {
  return seconds < boot - 60
}

/** Converts `Mon 2026-11-23 18:33:07 UTC` to seconds since the epoch. */
function parseSystemdTimestamp(text: string): number | null {
  const match = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC$/.exec(text)
  return match ? Date.parse(`${match[1]}T${match[2]}Z`) / 1000 : null
}

/** USER_HZ, the unit of process start times. It is 100 on every platform that FRR supports. */
const CLOCK_TICKS_PER_SECOND = 100

function parseFrrDaemons(output: string): Row[] {
  const pids = new Map<string, number>()
  const starts = new Map<string, number>()
  const files = new Map<string, number>()
  const configured = new Map<string, boolean>()
  const instances = new Map<string, string[]>()
  let boot = 0
  const lines = output.split('\n').filter((text) => text !== '')
  parseEachEntry(lines, (line) => {
    const number = /^(pid|start) (\S+) (\d+)$/.exec(line)
    const file = /^since \/\S*?\bfrr\/(\S+)\.pid (\d+)$/.exec(line)
    const instanceList = /^([\w/.-]+)_instances=(\S*)/.exec(line)
    const daemon = /^([\w/.-]+)=(\S*)/.exec(line)
    if (number) (number[1] === 'pid' ? pids : starts).set(number[2]!, Number(number[3]))
    else if (file) files.set(file[1]!, Number(file[2]))
    else if (instanceList) instances.set(instanceList[1]!, instanceList[2]!.match(/\d+/g) ?? [])
    else if (daemon?.[1] === 'BootTime') boot = Number(daemon[2])
    else if (daemon) configured.set(daemon[1]!, /^"?yes/.test(daemon[2]!))
    else throw unexpectedOutputError(frrSource, `expected a daemon entry, got "${line.slice(0, 60)}"`)
  })
  const multiInstance = new Set([...files.keys()].map(stripInstance))
  const wanted = [...configured].flatMap(([name, isEnabled]) => {
    if (!isEnabled) return []
    const numbers = instances.get(name) ?? []
    if (numbers.length > 0) return numbers.map((number) => `${name}-${number}`)
    // The configuration lists no instances, but numbered PID files show that the daemon has some.
    return multiInstance.has(name) && !files.has(name) ? [] : [name]
  })
  // zebra, staticd and watchfrr always run, so the configuration does not list them.
  return [...new Set([...files.keys(), ...wanted])].map((name) => {
    const [service, pathspace] = name.split('/').reverse() as [string, string?]
    const pid = pids.get(name)
    const since = files.get(name)
    const start = starts.get(name)
    const enabled = configured.get(name) ?? configured.get(stripInstance(name)) ?? true
    const stoppedStatus = files.has(name) ? 'fail' : enabled ? 'error' : 'ok'
    const isClockStepped = since !== undefined && start !== undefined && isBeforeBoot(since, boot)
    const startedAt = isClockStepped ? boot + Math.floor(start / CLOCK_TICKS_PER_SECOND) : since
    return {
      service,
      vrf: pathspace ?? 'default',
      pid: pid ?? null,
      enabled,
      active: pid !== undefined,
      monitored: pids.has(pathspace ? `${pathspace}/watchfrr` : 'watchfrr') && service !== 'watchfrr',
      // A daemon removes its PID file on a clean exit and leaves it behind on a crash.
      status: pid === undefined ? stoppedStatus : 'ok',
      since: pid === undefined ? null : (startedAt ?? null),
    }
  })
}

/** Turns `ospfd-1` into `ospfd`. */
function stripInstance(name: string): string {
  return name.replace(/-\d+$/, '')
}
