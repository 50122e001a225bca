/** Installs the Debian packages that the demo and the tests need. */
import { spawnSync } from 'node:child_process'
import { accessSync, constants, existsSync, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'
import { runWithProgress } from './slow-command.mjs'

/** @type {readonly (readonly [program: string, debianPackage: string])[]} */
const needed = [
  ['redis-server', 'redis-server'],
  ['redis-sentinel', 'redis-sentinel'],
  ['ip', 'iproute2'],
  ['openssl', 'openssl'],
]

/**
 * Optional: stores interface statistics.
 * @type {readonly [program: string, debianPackage: string]}
 */
const influx = ['influxd', 'influxdb']

/**
 * Optional: rate-limits each host's traffic to the store.
 * @type {typeof influx}
 */
const nftables = ['nft', 'nftables']

/**
 * Optional: the independent implementations against which encrypted backups, HTTPS and SSH keys are tested,
 * the client with which tests inspect Redis, and the CLI's pager.
 * @type {typeof needed}
 */
const testClientPrograms = [
  ['age', 'age'],
  ['curl', 'curl'],
  ['ssh-keygen', 'openssh-client'],
  ['redis-cli', 'redis-tools'],
  ['less', 'less'],
]

/**
 * Optional: the independent implementations against which the poller's SSH and eAPI are tested.
 * @type {typeof needed}
 */
const neededForPoller = [
  ['sshd', 'openssh-server'],
  ['pyeapi.py', 'python3-pyeapi'],
]

/**
 * Optional: load rules and send the packets against which the evaluation of packet filters is tested.
 * @type {typeof needed}
 */
const neededForFilters = [
  ['iptables-nft-restore', 'iptables'],
  ['ipset', 'ipset'],
  ['python3', 'python3'],
]

/**
 * Optional: clock jumps in fault injection.
 * @type {typeof influx}
 */
const faketime = ['faketime', 'faketime']

/**
 * Optional: tests of zsh completion. Installed with the `clocks` need, like the next two.
 * @type {typeof influx}
 */
const zsh = ['zsh', 'zsh']

/**
 * Optional: tests of the web console.
 * @type {typeof influx}
 */
const chromium = ['chromium-headless-shell', 'chromium-headless-shell']

/**
 * Optional: tests of one-time codes. Installing the PAM module does not enable it.
 * @type {typeof needed}
 */
const neededForOneTimeCodes = [
  ['oathtool', 'oathtool'],
  ['pam_oath.so', 'libpam-oath'],
]

/**
 * Optional: the identity provider for the tests of single sign-on, which start their own instance.
 * @type {typeof influx}
 */
const glewlwyd = ['glewlwyd', 'glewlwyd']

/**
 * Optional: tests of audit forwarding. The TLS driver's package depends on rsyslog.
 * @type {typeof influx}
 */
const rsyslog = ['rsyslogd', 'rsyslog-gnutls']

/**
 * Optional: tests of notifications through a proxy. This package has no service.
 * @type {typeof influx}
 */
const tinyproxy = ['tinyproxy', 'tinyproxy-bin']

/**
 * Optional: tests of the import of labels, and of the example playbook.
 * @type {typeof influx}
 */
const ansible = ['ansible-inventory', 'ansible-core']

/**
 * Optional: tests of the manual's commands that copy backups.
 * @type {typeof influx}
 */
const rsync = ['rsync', 'rsync']

/**
 * Optional: tests of JUnit output.
 * @type {typeof influx}
 */
const junitParser = ['junitparser', 'junitparser']

/**
 * Optional: tests of the Prometheus endpoint, its rules (with promtool) and the Alertmanager channel.
 * @type {typeof needed}
 */
const neededForMonitoring = [
  ['prometheus', 'prometheus'],
  ['prometheus-alertmanager', 'prometheus-alertmanager'],
]

/**
 * Optional: send traps to the poller, and replay a device for it. These packages have no service.
 * @type {typeof needed}
 */
const neededForSnmp = [
  ['snmptrap', 'snmp'],
  ['snmpsimd', 'snmpsim'],
]

/**
 * Routing, LLDP and probes of the lab fabric.
 * @type {typeof needed}
 */
const neededForFabric = [
  ['vtysh', 'frr'],
  ['lldpd', 'lldpd'],
  ['snmpd', 'snmpd'],
  ['bgpd_snmp.so', 'frr-snmp'],
  ['fping', 'fping'],
  ['ping', 'iputils-ping'],
  ['traceroute', 'traceroute'],
  ['wg', 'wireguard-tools'],
  ['wireguard-go', 'wireguard-go'],
]

/**
 * Needed to boot machines, which only root can do.
 * @type {typeof needed}
 */
const neededForMachines = [
  ['debootstrap', 'debootstrap'],
  ['rpmbuild', 'rpm'],
  ['systemd-nspawn', 'systemd-container'],
  ['tcpdump', 'tcpdump'],
  ...kernel(process.arch),
]

/**
 * The container tests start engines of their own.
 * @type {typeof needed}
 */
const neededForContainers = [
  ['dockerd', 'docker.io'],
  ['docker-compose', 'docker-compose'],
]

/**
 * Packages for User-mode Linux, which Debian builds for x86 only.
 * @param {string} arch
 * @returns {typeof needed}
 */
function kernel(arch) {
  if (arch !== 'x64') return []
  return [
    ['linux.uml', 'user-mode-linux'],
    ['mke2fs', 'e2fsprogs'],
    ['gcc', 'gcc'],
    // Stands in for the C headers.
    ['gencat', 'libc6-dev'],
  ]
}

/** @typedef {import('./tiers.mjs').Need} Need */
/** @typedef {readonly [program: typeof influx, without: string]} Extra a program, and what is lost */

/** @type {(programs: readonly (typeof influx)[]) => Extra[]} */
const forTests = (programs) =>
  programs.map((program) => [program, `the tests that use ${program[0]} cannot run`])

/**
 * The programs without which a need cannot be met.
 * @type {Partial<Record<Need, typeof needed>>}
 */
const REQUIRED = { store: needed, redis: needed, system: needed }

/**
 * Further required programs, which only root can use.
 * @type {typeof REQUIRED}
 */
const REQUIRED_FOR_ROOT = {
  machines: neededForMachines,
  docker: neededForContainers,
  fabric: neededForFabric,
}

/** @type {Partial<Record<Need, readonly Extra[]>>} */
const OPTIONAL = {
  redis: forTests(testClientPrograms),
  system: [
    [influx, 'interface statistics are disabled'],
    [nftables, 'traffic to the store is not rate-limited'],
  ],
  clocks: [
    [faketime, 'clock jump faults are disabled'],
    ...forTests([zsh, rsyslog, tinyproxy, ansible, rsync, junitParser, chromium, glewlwyd]),
    ...forTests(testClientPrograms),
    ...forTests(neededForPoller),
    ...forTests(neededForFilters),
    ...forTests(neededForOneTimeCodes),
    ...forTests(neededForMonitoring),
    ...forTests(neededForSnmp),
    ...forTests(neededForFabric),
  ],
}

/**
 * Lists the programs of these needs, each once.
 * @param {readonly Need[]} needs
 * @returns {{ required: typeof needed, optional: Extra[] }}
 */
function selectPrograms(needs, root = process.getuid?.() === 0) {
  const table = root ? { ...REQUIRED, ...REQUIRED_FOR_ROOT } : REQUIRED
  return {
    required: [...new Set(needs.flatMap((need) => table[need] ?? []))],
    optional: [...new Map(needs.flatMap((need) => OPTIONAL[need] ?? []))],
  }
}

/**
 * Lists the required and the optional programs of these needs.
 * @param {readonly Need[]} needs
 * @returns {typeof needed}
 */
export function listPrograms(needs) {
  const { required, optional } = selectPrograms(needs)
  return [...required, ...optional.map(([program]) => program)]
}

/** @param {typeof needed} programs */
export function formatInstallCommand(programs) {
  const packages = programs.map(([, debianPackage]) => debianPackage)
  return `apt-get update && apt-get install --yes ${packages.join(' ')}`
}

/**
 * @typedef {object} Probes
 * @property {(program: string) => boolean} has true if the program can be run
 * @property {boolean} root
 * @property {boolean} terminal true if the user could enter a password
 * @property {() => boolean} freeSudo true if sudo needs no password
 */

/**
 * @typedef {{ act: 'nothing' }
 *   | { act: 'install', packages: string[], as: readonly string[] }
 *   | { act: 'refuse', sentence: string }} Plan
 */

/**
 * Plans the installation of required programs. `as` is the command prefix for root privileges.
 * @param {Probes} probes
 * @param {typeof needed} wanted
 * @returns {Plan}
 */
export function planSystem({ has, root, terminal, freeSudo }, wanted = needed) {
  const missing = wanted.filter(([program]) => !has(program))
  if (missing.length === 0) return { act: 'nothing' }
  const programs = missing.map(([program]) => program).join(', ')
  const packages = missing.map(([, debianPackage]) => debianPackage)
  if (!has('apt-get')) {
    const sentence = `${programs} must be installed, and this system has no apt-get (netq is tested on Debian 12).`
    return { act: 'refuse', sentence: `${sentence} Nothing was changed. Install them, then run this again.` }
  }
  if (root) return { act: 'install', packages, as: [] }
  if (has('sudo')) {
    if (freeSudo()) return { act: 'install', packages, as: ['sudo', '-n'] }
    if (terminal) return { act: 'install', packages, as: ['sudo'] }
  }
  const command = formatInstallCommand(missing)
  return {
    act: 'refuse',
    sentence: `${programs} must be installed, and you are not root. Nothing was changed. As root, run: ${command}`,
  }
}

/**
 * Plans an optional package: it is installed only if it is available and no password is needed.
 * @param {Pick<Probes, 'has' | 'root' | 'freeSudo'> & { offers: (debianPackage: string) => boolean }} probes
 * @returns {Exclude<Plan, { act: 'refuse' }>}
 */
export function planExtra({ has, root, freeSudo, offers }, [program, debianPackage] = influx) {
  if (has(program) || !has('apt-get') || !offers(debianPackage)) return { act: 'nothing' }
  if (root) return { act: 'install', packages: [debianPackage], as: [] }
  if (has('sudo') && freeSudo()) return { act: 'install', packages: [debianPackage], as: ['sudo', '-n'] }
  return { act: 'nothing' }
}

/**
 * Installs the missing programs of these needs. Throws a SetupError if a required one cannot be installed.
 * Prints nothing if none is missing.
 * @param {readonly Need[]} needs
 */
export async function ensureSystem(needs) {
  const probes = {
    has: isOnPath,
    root: process.getuid?.() === 0,
    terminal: process.stdin.isTTY === true,
    freeSudo: () => spawnSync('sudo', ['-n', 'true'], { stdio: 'ignore' }).status === 0,
  }
  const { required, optional } = selectPrograms(needs)
  const plan = planSystem(probes, required)
  if (plan.act === 'refuse') throw new SetupError(plan.sentence)
  if (plan.act === 'install') await install(plan)
  await installExtras(probes, optional)
}

/**
 * Installs optional packages in one run of apt-get, because each run costs about 5 s. If that fails, it tries
 * them singly, so that one broken package disables only what needs it. Each failure is one sentence.
 * @param {Probes} probes
 * @param {readonly Extra[]} extras
 * @param {{ tryInstall: typeof tryInstall, listOffered: typeof listOffered }} apt
 */
export async function installExtras(probes, extras, apt = { tryInstall, listOffered }) {
  const missing = extras.filter(([[program]]) => !probes.has(program))
  if (missing.length === 0) return
  const offered = apt.listOffered(missing.map(([[, debianPackage]]) => debianPackage))
  const plans = missing.flatMap(([extra, without]) => {
    const plan = planExtra({ ...probes, offers: (name) => offered.includes(name) }, extra)
    return plan.act === 'install' ? [{ ...plan, without }] : []
  })
  const together = { packages: plans.flatMap(({ packages }) => packages), as: plans[0]?.as ?? [] }
  if (plans.length > 1 && (await apt.tryInstall(together))) return
  for (const { packages, as, without } of plans) {
    if (await apt.tryInstall({ packages, as })) continue
    console.error(`The optional package ${packages.join(', ')} could not be installed, so ${without}.`)
  }
}

/**
 * Returns the packages that apt knows. Lists that lack even Redis are taken as not yet downloaded.
 * @param {readonly string[]} packages
 */
function listOffered(packages) {
  const { stdout } = spawnSync('apt-cache', ['policy', 'redis-server', ...packages], { encoding: 'utf8' })
  const known = [...(stdout ?? '').matchAll(/^(\S+):\n.*\n +Candidate: [^(\s]/gm)].map(([, name]) => name)
  return packages.filter((name) => known.includes(name) || !known.includes('redis-server'))
}

/** Installs packages, as root. Throws a SetupError on a failure. */
export const installPackages = (/** @type {string[]} */ packages) => install({ packages, as: [] })

/** Includes waiting for the dpkg lock and for downloads. */
const APT_TIMEOUT_MS = 900_000

/** One `apt-get update` serves all installations of a run. */
let refreshed = false

/** @typedef {{ packages: string[], as: readonly string[] }} Installation */

/** @param {Installation} plan */
const formatStep = ({ packages, as }) =>
  `Installing Debian's ${packages.join(', ')}${as.length > 0 ? ' with sudo' : ''}`

/**
 * Installs required packages. On a failure it prints the output of apt-get, and throws a SetupError.
 * @param {Installation} plan
 */
async function install(plan) {
  await step(formatStep(plan), async () => {
    const { output, why } = await runApt(plan)
    if (!why) return
    process.stderr.write(`\n${output}`)
    const reason = parseAptError(output) ?? why
    throw new SetupError(
      `apt-get could not install ${plan.packages.join(', ')} (${reason}); see its output above.`,
    )
  })
}

/**
 * Installs optional packages.
 * @param {Installation} plan
 * @returns {Promise<boolean>} false if that failed
 */
async function tryInstall(plan) {
  const { why } = await step(formatStep(plan), () => runApt(plan))
  return !why
}

/** @param {Installation} plan */
async function runApt({ packages, as }) {
  const argv = [...as, 'sh', '-c', INSTALL_SCRIPT, refreshed ? 'fresh' : 'sh', ...packages]
  // sudo prompts on the terminal directly, so the output can be captured.
  const input = as.length > 0 ? 'inherit' : 'ignore'
  const waitsFor = 'apt-get and the Debian mirrors'
  const ended = await runWithProgress(argv, { waitsFor, limitMs: APT_TIMEOUT_MS, input })
  refreshed = true
  return ended
}

/**
 * Returns apt-get's first download failure, or else its first error.
 * @param {string} output
 */
export function parseAptError(output) {
  const line =
    /^W: (Failed to fetch .*)$/m.exec(output) ??
    /^E: (Failed to fetch .*)$/m.exec(output) ??
    /^E: (.*)$/m.exec(output)
  return line?.[1]?.trim()
}

/**
 * A root shell script that installs its arguments. Debian would start and enable Redis and InfluxDB. A
 * temporary policy-rc.d prevents the start unless the machine has its own; it applies only while this shell
 * lives, so a leftover is harmless. A failed `apt update` is ignored, because old lists may suffice.
 */
const INSTALL_SCRIPT = `
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap 'rm -f $policy' EXIT
  trap 'exit 1' HUP INT TERM
  printf '#!/bin/sh\\n[ -d /proc/%s ] && exit 101\\nexit 0\\n' $$ >$policy
  chmod 755 $policy
fi
export DEBIAN_FRONTEND=noninteractive
apt() { apt-get -q -o DPkg::Lock::Timeout=300 -o Acquire::Retries=1 -o Acquire::http::Timeout=20 -o Acquire::https::Timeout=20 "$@"; }
[ "$0" = fresh ] || apt update
# By default, glewlwyd's package sets up a database server, and fails without one.
case " $* " in *" glewlwyd "*) echo 'glewlwyd glewlwyd/config_type select No configuration' | debconf-set-selections ;; esac
apt install --yes --no-install-recommends "$@" || exit
for package; do
  case $package in redis-* | influxdb | frr | lldpd | snmpd | prometheus* | glewlwyd) systemctl disable "$package" 2>&1 || true ;; esac
  case $package in openssh-server) systemctl disable ssh.service ssh.socket 2>&1 || true ;; esac
  case $package in docker.io) systemctl disable docker.service docker.socket containerd 2>&1 || true ;; esac
done
`

/**
 * Also searches the sbin directories, and finds the modules of PAM, FRR and Python.
 * @param {string} program
 */
export function isOnPath(program) {
  if (program.endsWith('.py')) return existsSync(join('/usr/lib/python3/dist-packages', program.slice(0, -3)))
  if (program.endsWith('.so')) {
    const modules = program.startsWith('pam_') ? 'security' : 'frr/modules'
    return readdirSync('/lib').some((folder) => existsSync(join('/lib', folder, modules, program)))
  }
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/sbin']
  return folders.some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}
