import {
  defineScriptSource,
  type ExecSource,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { getString } from '../core/json-getters.ts'
import { reportSkippedEntry } from '../core/skipped-entries.ts'
import { createInterfaceVrfLookup, type LinuxLink, parseInterfaces } from '../link/interface-source.ts'
import { parseKeepalivedConfig } from './keepalived-config.ts'

const CONFIG_FILE = '/etc/keepalived/keepalived.conf'
const PID_FILE = '/run/keepalived.pid'
/** The options without a value, which may precede another in one word. */
const FLAG_LETTERS = 'adlnxBCDGIPRVX'
/** A backup that stops changes nothing in the kernel, so only a poll notices it. */
const POLL_INTERVAL_MS = 5000

/**
 * Prints the daemon's status, the hostname with any `--config-id`, the interfaces on one line, and the
 * configuration without passwords. keepalived reports its own state only on a signal, into a /tmp that the
 * agent does not share.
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
  options=$(tr '\\0' ' ' < "$1/cmdline")
  given_id=$(printf %s "$options" | sed -nE 's/.* (-[${FLAG_LETTERS}]*i ?|--config-id[= ])([^ ]+).*/\\2/p')
  given=$(printf %s "$options" | sed -nE 's/.* (-[a-zA-Z]*f ?|--use-file[= ])(\\/[^ ]+).*/\\2/p')
  given=\${given:-$file}
}
file=${CONFIG_FILE} status=unused pid= comm= id=
[ ! -L /etc/systemd/system/multi-user.target.wants/keepalived.service ] || status=stopped
[ ! -e ${PID_FILE} ] || { status=stopped; read -r pid < ${PID_FILE}; }
read -r comm 2>/dev/null < "/proc/$pid/comm"
if [ "$comm" = keepalived ]; then
  find_config "/proc/$pid"
  status=running file=$given id=$given_id
else
  for process in $(grep -lsx keepalived /proc/[0-9]*/comm); do
    process=\${process%/comm}
    [ $process/net/dev -ef /proc/self/net/dev ] || continue
    ! grep -qsE '^NSpid:.[0-9]+[[:space:]][0-9]' $process/status || continue
    find_config $process
    [ -z "$pid" ] || [ "$given" = "$file" ] || continue
    status=running file=$given id=$given_id
    break
  done
fi
[ -f "$file" ] || [ -n "$pid" ] || [ $status = running ] || exit 0
read -r host < /proc/sys/kernel/hostname
links=$(ip -d -j addr show) || exit
printf '%s\\n' $status "\${host%%.*} $id" "$links"
[ ! -f "$file" ] || show "$file" 0`,
    {
      ...POLL_AFTER_LINK_CHANGE,
      follows: 'address',
      repeatAfterMs: (output) => (/^(running|stopped)\n/.test(output) ? POLL_INTERVAL_MS : undefined),
    },
  ),
  requiresAnyOf: [CONFIG_FILE, PID_FILE],
}

const isVirtual = ({ kind }: LinuxLink) => kind === 'macvlan' || kind === 'ipvlan'

/** Derives the state of keepalived's instances from the kernel: a master has the virtual addresses. */
export class KeepalivedParser {
  /** A configuration that is left over is no fault, unless the daemon has run or is enabled. */
  private hasRun = false
  /** Stands in for a file that is gone, or that only the command line of a crashed daemon named. */
  private lastConfig = ''
  private lastConfigId: string | undefined

  /** Parses the output of `keepalivedSource`. */
  parse(output = ''): Row[] {
    const [status, names = '', links = '', ...lines] = output.split('\n')
    this.hasRun ||= status === 'running'
    if (output === '' || (status === 'unused' && !this.hasRun)) return []
    const interfaces = parseInterfaces(links)
    const getVrf = createInterfaceVrfLookup(interfaces)
    const listHolders = (ip: string) =>
      interfaces.filter(({ addresses }) => addresses.some((item) => getString(item, 'local') === ip))
    const config = lines.join('\n').trim() || this.lastConfig
    const [hostname = '', givenId] = names.split(' ')
    if (status === 'running') {
      this.lastConfig = config
      this.lastConfigId = givenId
    }
    const configId = this.lastConfigId || hostname
    if (status === 'running' && config === '')
      reportSkippedEntry(new Error('keepalived runs, but its configuration file was not found'))
    return parseKeepalivedConfig(config, configId, (ip) => listHolders(ip)[0]?.name).map((instance) => {
      const vrf = getVrf(instance.interface)
      const own = interfaces.find(({ name }) => name === instance.interface)
      const isUp = own?.flags.includes('LOWER_UP')
      // `use_vmac` and `use_ipvlan` add an interface, beside the instance's if that is of the same kind.
      const isOwn = (link: LinuxLink) =>
        link === own || (isVirtual(link) && link.parent === (own && isVirtual(own) ? own.parent : own?.name))
      // With direct routing, a backup that is also a real server has the address on `lo`.
      const isMaster = instance.addresses.some(({ ip, device }) =>
        listHolders(ip).some((link) => (device && device !== own?.name ? link.name === device : isOwn(link))),
      )
      const role = isMaster ? 'master' : instance.addresses.length > 0 ? 'backup' : 'unknown'
      return {
        interface: instance.interface,
        vrid: instance.vrid,
        family: instance.isIpv6 ? 'ipv6' : 'ipv4',
        daemon: 'keepalived',
        vrf,
        name: instance.name,
        state: status !== 'running' ? 'stopped' : isUp ? role : 'fault',
        priority: instance.priority,
        addresses: instance.addresses.map(({ ip }) => ip),
        interval: instance.intervalMs,
      }
    })
  }
}
