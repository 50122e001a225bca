/** The programs of the system that the demo and the tests run, and the Debian packages that have them. */
import { spawnSync } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { step } from './progress.mjs'
import { Sentence } from './sentence.mjs'
import { runWaiting } from './waiting.mjs'

/** @type {readonly (readonly [program: string, debianPackage: string])[]} */
const needed = [
  ['redis-server', 'redis-server'],
  ['redis-sentinel', 'redis-sentinel'],
  ['ip', 'iproute2'],
  ['openssl', 'openssl'],
]

/**
 * What the interface statistics are kept in: without it there are none, and all else works.
 * @type {readonly [program: string, debianPackage: string]}
 */
const influx = ['influxd', 'influxdb']

/**
 * What limits how much a host may send to the store: without it nothing does, and all else works.
 * @type {typeof influx}
 */
const nftables = ['nft', 'nftables']

/**
 * What sets the clock of one server of the fault harness: without it there are no jumps of clocks, and all
 * else works.
 * @type {typeof influx}
 */
const faketime = ['faketime', 'faketime']

/**
 * The shell whose completion is tested beside bash's: the tests, as the fault harness, ask for `clocks`.
 * @type {typeof influx}
 */
const zsh = ['zsh', 'zsh']

/**
 * The browser in which the console is tested.
 * @type {typeof influx}
 */
const chromium = ['chromium-headless-shell', 'chromium-headless-shell']

/**
 * The routing and the discovery of neighbours of the nodes of the lab's fabric, and what sends packets there.
 * @type {typeof needed}
 */
const neededForFabric = [
  ['vtysh', 'frr'],
  ['lldpd', 'lldpd'],
  ['ping', 'iputils-ping'],
  ['traceroute', 'traceroute'],
]

/**
 * What booting machines takes on top of that. Only root can boot them, so it is asked for only then.
 * @type {typeof needed}
 */
const neededForMachines = [
  ['debootstrap', 'debootstrap'],
  ['systemd-nspawn', 'systemd-container'],
  ...kernel(process.arch),
]

/**
 * What a machine with a kernel of its own takes: Debian has User-mode Linux for Intel's and AMD's processors
 * only.
 * @param {string} arch
 * @returns {typeof needed}
 */
function kernel(arch) {
  if (arch !== 'x64') return []
  return [
    ['linux.uml', 'user-mode-linux'],
    ['mke2fs', 'e2fsprogs'],
    ['gcc', 'gcc'],
    // The headers come with it.
    ['gencat', 'libc6-dev'],
  ]
}

/**
 * What the decision depends on.
 * @typedef {object} Probes
 * @property {(program: string) => boolean} has whether the program can be run
 * @property {boolean} root
 * @property {boolean} terminal whether someone could type a password
 * @property {() => boolean} freeSudo whether sudo asks for none
 */

/**
 * @typedef {{ act: 'nothing' }
 *   | { act: 'install', packages: string[], as: readonly string[] }
 *   | { act: 'refuse', sentence: string }} Plan
 */

/**
 * Decides what is to be done about the system's programs; `as` is what to put before the command.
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
    const sentence = `${programs} must be installed, and this system has no apt-get to do it with (Debian 12 is what is tested).`
    return { act: 'refuse', sentence: `${sentence} Nothing was changed. Install them, then run this again.` }
  }
  if (root) return { act: 'install', packages, as: [] }
  if (has('sudo')) {
    if (freeSudo()) return { act: 'install', packages, as: ['sudo', '-n'] }
    if (terminal) return { act: 'install', packages, as: ['sudo'] }
  }
  const command = `apt-get update && apt-get install --yes ${packages.join(' ')}`
  return {
    act: 'refuse',
    sentence: `${programs} must be installed, and you are not root. Nothing was changed. As root, run: ${command}`,
  }
}

/**
 * Decides whether something that is good to have is to be installed: only where that takes no password and
 * the system offers it.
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
 * Installs what is missing; nothing is said or done when nothing is. Throws a Sentence if that is not
 * possible.
 */
export async function ensureSystem({ extras = true, machines = false, clocks = false, fabric = false } = {}) {
  const probes = {
    has: onPath,
    root: process.getuid?.() === 0,
    terminal: process.stdin.isTTY === true,
    freeSudo: () => spawnSync('sudo', ['-n', 'true'], { stdio: 'ignore' }).status === 0,
  }
  // Only root can boot machines and make a fabric.
  const more = probes.root ? [...(machines ? neededForMachines : []), ...(fabric ? neededForFabric : [])] : []
  const plan = planSystem(probes, [...needed, ...more])
  if (plan.act === 'refuse') throw new Sentence(plan.sentence)
  if (plan.act === 'install') await install(plan)
  if (!extras) return
  const ensureExtra = async (/** @type {typeof influx} */ extra, /** @type {string} */ without) => {
    const more = planExtra({ ...probes, offers }, extra)
    if (more.act !== 'install') return
    await install(more).catch((error) => {
      if (!(error instanceof Sentence)) throw error
      console.error(`${error.message} ${without}`)
    })
  }
  await ensureExtra(influx, 'There will be no interface statistics.')
  await ensureExtra(nftables, 'One host will be able to take all of the processor.')
  if (!clocks) return
  await ensureExtra(faketime, 'There will be no jumps of clocks.')
  await ensureExtra(zsh, 'The completion for zsh cannot be tested.')
  await ensureExtra(chromium, 'The console cannot be tested.')
  for (const one of neededForFabric) await ensureExtra(one, 'There will be no tests on the fabric.')
}

/**
 * Whether the lists of packages have this one, as far as they are there: lists that lack Redis too are no
 * lists.
 * @param {string} debianPackage
 */
function offers(debianPackage) {
  const known = (/** @type {string} */ name) => {
    const { stdout } = spawnSync('apt-cache', ['policy', name], { encoding: 'utf8' })
    return /Candidate: [^(\s]/.test(stdout ?? '')
  }
  return known(debianPackage) || !known('redis-server')
}

/** How long apt may wait for others that install, and for its servers all in all, in milliseconds. */
const LIMIT_MS = 900_000

/** Whether the lists of packages are fresh: one refreshing serves all that one set-up installs. */
let refreshed = false

/** @param {{ packages: string[], as: readonly string[] }} plan */
async function install({ packages, as }) {
  await step(`Installing Debian's ${packages.join(', ')}${as.length > 0 ? ' with sudo' : ''}`, async () => {
    const argv = [...as, 'sh', '-c', installation, refreshed ? 'fresh' : 'sh', ...packages]
    // A password is asked for on the terminal itself, so the output can be kept for the case that it is of
    // interest.
    const input = as.length > 0 ? 'inherit' : 'ignore'
    const waitsFor = "apt-get and the servers of Debian's packages"
    const { output, why } = await runWaiting(argv, { waitsFor, limitMs: LIMIT_MS, input })
    refreshed = true
    if (!why) return
    process.stderr.write(`\n${output}`)
    throw new Sentence(
      `apt-get could not install ${packages.join(', ')} (${reasonIn(output) ?? why}); what it said is above.`,
    )
  })
}

/**
 * What apt-get names as the cause: the first server that could not be reached, else its first error.
 * @param {string} output
 */
export function reasonIn(output) {
  const line =
    /^W: (Failed to fetch .*)$/m.exec(output) ??
    /^E: (Failed to fetch .*)$/m.exec(output) ??
    /^E: (.*)$/m.exec(output)
  return line?.[1]?.trim()
}

/**
 * Run as root by sh; its arguments are the packages. Debian starts a service that it installs, and at every
 * boot: a Redis or an InfluxDB that nobody asked for. The policy keeps it from starting, unless the machine
 * has a policy of its own; it holds only while this shell lives, so that it does no harm should it be left
 * behind. Lists that cannot be refreshed may still be good enough. A server that does not answer is given up
 * after 20 s and one more try.
 */
const installation = `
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
apt install --yes --no-install-recommends "$@" || exit
for package; do
  case $package in redis-* | influxdb | frr | lldpd) systemctl disable "$package" 2>&1 || true ;; esac
done
`

/**
 * Whether a program is on the PATH, or where Debian has those for root.
 * @param {string} program
 */
function onPath(program) {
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
