import {
  defineScriptSource,
  type ExecSource,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { getString } from '../core/json-getters.ts'
import { createInterfaceVrfLookup, parseInterfaces } from '../link/interface-source.ts'
import { parseKeepalivedConfig } from './keepalived-config.ts'

const CONFIG_FILE = '/etc/keepalived/keepalived.conf'
const PID_FILE = '/run/keepalived.pid'
/** A backup that stops changes nothing in the kernel, so only a poll notices it. */
const POLL_INTERVAL_MS = 5000

/**
 * Prints the daemon's status, the hostname, the interfaces on one line, and the configuration without
 * passwords. keepalived reports its own state only on a signal, into a /tmp that the agent does not share.
 *
 * A daemon with another pid file is found by name, in the agent's network and PID namespaces. The links in
 * /proc/<pid>/ns would need CAP_SYS_PTRACE. One with another configuration does not replace one that crashed.
 */
export const keepalivedSource: ExecSource = {
  ...defineScriptSource(
    'keepalived',
    `show() {
  cd "$(dirname "$1")" || exit
  while read -r word rest || [ -n "$word" ]; do
    case $word in
      include | include[abmrw])
        rest=\${rest%%[#!]*} rest=\${rest#\\"} rest=\${rest%\\"*}
        for part in $rest; do [ "$2" -gt 4 ] || [ ! -f "$part" ] || (show "$part" $(($2 + 1))); done ;;
      auth_pass) case $rest in *\\}) echo } ;; esac ;;
      *) printf '%s %s\\n' "$word" "$rest" ;;
    esac
  done < "\${1##*/}"
}
find_config() {
  given=$(tr '\\0' ' ' < "$1/cmdline" | sed -nE 's/.* (-[a-zA-Z]*f ?|--use-file[= ])(\\/[^ ]+).*/\\2/p')
  given=\${given:-$file}
}
file=${CONFIG_FILE} status=unused pid= comm=
[ ! -L /etc/systemd/system/multi-user.target.wants/keepalived.service ] || status=stopped
[ ! -e ${PID_FILE} ] || { status=stopped; read -r pid < ${PID_FILE}; }
read -r comm 2>/dev/null < "/proc/$pid/comm"
if [ "$comm" = keepalived ]; then
  find_config "/proc/$pid"
  status=running file=$given
else
  for process in $(grep -lsx keepalived /proc/[0-9]*/comm); do
    process=\${process%/comm}
    [ $process/net/dev -ef /proc/self/net/dev ] || continue
    ! grep -qsE '^NSpid:.[0-9]+[[:space:]][0-9]' $process/status || continue
    find_config $process
    [ -z "$pid" ] || [ "$given" = "$file" ] || continue
    status=running file=$given
    break
  done
fi
[ -f "$file" ] || exit 0
read -r host < /proc/sys/kernel/hostname
links=$(ip -d -j addr show) || exit
printf '%s\\n' $status "\${host%%.*}" "$links"
show "$file" 0`,
    {
      ...POLL_AFTER_LINK_CHANGE,
      follows: 'address',
      repeatAfterMs: (output) => (/^(running|stopped)\n/.test(output) ? POLL_INTERVAL_MS : undefined),
    },
  ),
  requiresAnyOf: [CONFIG_FILE, PID_FILE],
}

/** Derives the state of keepalived's instances from the kernel: a master has the virtual addresses. */
export class KeepalivedParser {
  /** A configuration that is left over is no fault, unless the daemon has run or is enabled. */
  private hasRun = false

  /** Parses the output of `keepalivedSource`. */
  parse(output = ''): Row[] {
    const [status, hostname = '', links = '', ...config] = output.split('\n')
    this.hasRun ||= status === 'running'
    if (output === '' || (status === 'unused' && !this.hasRun)) return []
    const interfaces = parseInterfaces(links)
    const getVrf = createInterfaceVrfLookup(interfaces)
    const held = new Set(
      interfaces.flatMap(({ name, addresses }) =>
        addresses.map((item) => `${getVrf(name)} ${getString(item, 'local')}`),
      ),
    )
    return parseKeepalivedConfig(config.join('\n'), hostname).map((instance) => {
      const vrf = getVrf(instance.interface)
      const isUp = interfaces.find(({ name }) => name === instance.interface)?.flags.includes('LOWER_UP')
      const role = instance.addresses.some((ip) => held.has(`${vrf} ${ip}`)) ? 'master' : 'backup'
      return {
        interface: instance.interface,
        vrid: instance.vrid,
        family: instance.addresses[0]!.includes(':') ? 'ipv6' : 'ipv4',
        daemon: 'keepalived',
        vrf,
        name: instance.name,
        state: status !== 'running' ? 'stopped' : isUp ? role : 'fault',
        priority: instance.priority,
        addresses: instance.addresses,
        interval: instance.intervalMs,
      }
    })
  }
}
