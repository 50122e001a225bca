import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

const SYSTEM_PACKAGES = [
  'systemd-sysv',
  'dbus',
  'iproute2',
  'procps',
  'sudo',
  'adduser',
  'openssl',
  'ca-certificates',
]
const NETQ_PACKAGES = ['nftables', 'rsyslog', 'logrotate']
const REDIS_PACKAGES = ['redis-server', 'redis-sentinel', 'influxdb']

interface SystemDefinition {
  readonly suite: string
  readonly extra: readonly string[]
  /** Libraries that are also installed for arm64. */
  readonly arm64?: readonly string[]
  /** Packages that apt adds to a copy of the image. That is quicker than another run of debootstrap. */
  readonly added?: readonly string[]
}

/** Minimal Debian systems with netq's dependencies, so that the packages install offline. */
const SYSTEMS = {
  'debian-11': { suite: 'bullseye', extra: ['frr', 'lldpd', 'ethtool'] },
  'debian-12': { suite: 'bookworm', extra: REDIS_PACKAGES },
  'debian-12-ansible': {
    suite: 'bookworm',
    // debootstrap does not resolve the virtual package through which Ansible needs cffi.
    extra: [...REDIS_PACKAGES, 'ansible-core', 'python3-cffi-backend', 'openssh-server'],
  },
  'debian-12-setup': { suite: 'bookworm', extra: REDIS_PACKAGES, added: ['curl', 'rpm', 'lldpd'] },
  'debian-13': { suite: 'trixie', extra: [...REDIS_PACKAGES, 'frr', 'lldpd', 'ethtool'] },
  'debian-13-valkey': { suite: 'trixie', extra: ['valkey-server', 'valkey-sentinel'] },
  'debian-13-fabric': {
    suite: 'trixie',
    extra: ['redis-server', 'frr', 'frr-snmp', 'snmpd', 'lldpd', 'fping', 'iputils-ping', 'chrony'],
  },
  // Runs arm64 programs through an explicit qemu-aarch64, without binfmt_misc.
  'debian-12-qemu': { suite: 'bookworm', extra: ['qemu-user'], arm64: ['libstdc++6', 'libsystemd0'] },
} satisfies Record<string, SystemDefinition>
export type SystemName = keyof typeof SYSTEMS
/** Extra packages for User-mode Linux machines and their device and routing tests. */
const KERNEL_PACKAGES = [
  ...['udev', 'kmod', 'frr', 'frr-pythontools', 'ethtool', 'lldpd', 'curl', 'iputils-ping'],
  // libedit2 is for chrony, which conflicts with ntpsec and is only unpacked.
  ...['libteam-utils', 'ntpsec', 'libedit2', 'fping'],
]
/** Installs its arguments without starting their services, and leaves apt as empty as it was. */
const ADD_PACKAGES_SCRIPT = `set -e
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get update
apt-get install --yes --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "$@"
apt-get clean
rm -r /usr/sbin/policy-rc.d /var/lib/apt/lists/*`
/** Only ends a hang. */
const DERIVE_TIMEOUT_MS = 600_000
/** The user name in the NetQ HA guide. */
export const OPERATOR = 'cumulus'

/** Returns why machines cannot be booted here, or undefined if they can. */
export function findMachineBlocker(): string | undefined {
  if (process.getuid?.() !== 0) return 'booting machines needs root'
  const missing = ['systemd-nspawn', 'debootstrap'].filter((program) => !isOnPath(program))
  if (missing.length > 0)
    return `booting machines needs ${missing.join(' and ')} (apt-get install systemd-container debootstrap)`
  const overlay = spawnSync('grep', ['-qw', 'overlay', '/proc/filesystems']).status === 0
  if (!overlay && spawnSync('modprobe', ['overlay'], { stdio: 'ignore' }).status !== 0)
    return 'booting machines needs overlayfs, which this kernel lacks'
  return undefined
}

/** Returns the cache directory for artifacts that take minutes to build. */
export function ensureLabCache(): string {
  const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'netq-lab')
  mkdirSync(cache, { recursive: true })
  return cache
}

/**
 * Returns the read-only root file system of a machine. debootstrap builds it once, in about a minute, into
 * the user's cache. Throws if that fails or times out.
 * @param kernel include the packages for User-mode Linux
 * @param timeoutS timeout of debootstrap; a slow mirror needs minutes
 */
export function ensureBaseImage({
  system = 'debian-12' as SystemName,
  kernel = false,
  timeoutS = 600,
} = {}): string {
  const definition: SystemDefinition = SYSTEMS[system]
  const image = ensureBootstrapped(definition, kernel, timeoutS)
  return definition.added ? ensureDerivedImage(image, ADD_PACKAGES_SCRIPT, definition.added) : image
}

/** Returns a cached copy of an image, in which a shell script has run with these arguments. */
export function ensureDerivedImage(parent: string, script: string, args: readonly string[]): string {
  const digest = createHash('sha256').update(`${script} ${args}`).digest('hex')
  return ensureDirectory(`${parent}-image-${digest.slice(0, 8)}`, (staging) => {
    execFileSync('cp', ['-a', parent, staging])
    execFileSync('chroot', [staging, 'sh', '-c', script, 'sh', ...args], {
      env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
      stdio: 'pipe',
      timeout: DERIVE_TIMEOUT_MS,
    })
  })
}

/** Unless the directory exists, builds it under another name, so that it is never seen incomplete. */
function ensureDirectory(directory: string, build: (staging: string) => void): string {
  if (existsSync(directory)) return directory
  const staging = `${directory}.${process.pid}`
  try {
    build(staging)
    // A concurrent run may have created it.
    if (!existsSync(directory)) renameSync(staging, directory)
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return directory
}

function ensureBootstrapped(definition: SystemDefinition, kernel: boolean, timeoutS: number): string {
  const { suite, extra, arm64 = [] } = definition
  const packages = [...SYSTEM_PACKAGES, ...extra, ...NETQ_PACKAGES, ...(kernel ? KERNEL_PACKAGES : [])]
  const name = createHash('sha256')
    .update(`2 ${suite} ${[...packages, ...arm64].join()}`)
    .digest('hex')
    .slice(0, 12)
  return ensureDirectory(join(ensureLabCache(), `debian-${suite}-${name}`), (staging) => {
    const from = findMirror()
    process.stderr.write(`Building the base image from ${from}; this takes a few minutes, once\n`)
    const argv = ['--variant=minbase', `--include=${packages.join()}`, suite, staging, from]
    // `timeout` also kills debootstrap's children.
    const timeoutArgs = ['--kill-after=10', String(timeoutS), 'debootstrap', ...argv]
    const run = spawnSync('timeout', timeoutArgs, { encoding: 'utf8' })
    if (run.status !== 0) {
      const suffix = run.status === 124 ? ` within ${timeoutS} s` : ''
      const output = run.stdout.trim().split('\n').slice(-5).join('\n')
      throw new Error(`debootstrap could not build the base image from ${from}${suffix}:\n${output}`)
    }
    if (arm64.length > 0) installArm64Libraries(staging, arm64, timeoutS)
    prepare(staging)
  })
}

function installArm64Libraries(image: string, names: readonly string[], timeoutS: number): void {
  const script = 'dpkg --add-architecture arm64 && apt-get update && apt-get install --yes "$@"'
  execFileSync('chroot', [image, 'sh', '-c', script, 'sh', ...names.map((name) => `${name}:arm64`)], {
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    stdio: 'pipe',
    timeout: timeoutS * 1000,
  })
}

function prepare(image: string): void {
  execFileSync('chroot', [image, 'useradd', '--create-home', '--shell', '/bin/bash', OPERATOR])
  writeFileSync(join(image, 'etc/sudoers.d/operator'), `${OPERATOR} ALL=(ALL) NOPASSWD: ALL\n`, {
    mode: 0o440,
  })
  // This unit queries the runlevel over D-Bus and times out on a loaded machine.
  symlinkSync('/dev/null', join(image, 'etc/systemd/system/systemd-update-utmp-runlevel.service'))
  for (const folder of ['var/cache/apt/archives', 'var/lib/apt/lists']) {
    for (const entry of readdirSync(join(image, folder)))
      rmSync(join(image, folder, entry), { recursive: true })
  }
}

/** Returns the host's Debian mirror, or the default one. */
function findMirror(): string {
  const format = ['--format', '$(SITE)', 'Created-By: Packages', 'Origin: Debian', 'Label: Debian']
  const { stdout } = spawnSync('apt-get', ['indextargets', ...format], { encoding: 'utf8' })
  return stdout?.split('\n')[0]?.trim() || 'http://deb.debian.org/debian'
}

function isOnPath(program: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`], { stdio: 'ignore' }).status === 0
}
