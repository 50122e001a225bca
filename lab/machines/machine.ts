import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { CommandOutput } from '../cluster/run-cli.ts'
import { until } from '../util/until.ts'

/** A lab machine that runs commands: a container or a User-mode Linux guest. */
export interface CommandTarget {
  readonly name: string
  readonly address: string
  readonly on: boolean
  /** Runs a command as root. */
  system(...argv: string[]): Promise<CommandOutput>
  /** Runs a command in a user's login shell. */
  type(user: string, command: string): Promise<CommandOutput>
}

export interface MachineOptions {
  readonly name: string
  readonly address: string
  /** Path of its network namespace; see LabNetwork. */
  readonly network: string
  /** See ensureBaseImage and createLayer. */
  readonly base: string
  /** Lets its services configure its network namespace. FRR does not start without this. */
  readonly netAdmin?: boolean
  /** Directory of its overlay. */
  readonly folder: string
  /** Entries for /etc/hosts. */
  readonly hosts: readonly { readonly name: string; readonly address: string }[]
  /** Files and directories of the host to mount, as `<path>` or `<path>:<path in the machine>`. */
  readonly binds?: readonly string[]
}

/** A boot takes 4 s on two idle cores. */
const BOOT_TIMEOUT_MS = 90_000

/** dpkg resolves no dependencies, but saves the seconds in which apt-get computes four checksums. */
const INSTALLERS = { 'apt-get': ['install', '--yes', '--quiet', '--reinstall'], dpkg: ['--install'] }

/** cgroup mount points of the v1, hybrid and v2 layouts. Those in use contain `cgroup.procs`. */
export const CGROUP_ROOTS = ['/sys/fs/cgroup/systemd', '/sys/fs/cgroup/unified', '/sys/fs/cgroup']

/**
 * Creates the cgroups $1, mounts the overlay (options $2) at $3 and executes systemd-nspawn. The mount is
 * private and disappears with the machine. Machines that shared a cgroup would manage each other's processes.
 */
const BOOT_SCRIPT = `
for group in $1; do mkdir -p "$group" && echo $$ > "$group/cgroup.procs" || exit; done
mount -t overlay overlay -o "$2" "$3" || exit
shift 3
exec systemd-nspawn "$@"`

/** Removes cgroup $1 and its children, retrying for 2 s. */
const REMOVE_CGROUP_SCRIPT =
  'for i in $(seq 20); do find "$1" -depth -type d -exec rmdir {} + && exit; sleep 0.1; done'

/**
 * A Debian container booted with systemd by systemd-nspawn. Its disk is an overlay on the base image, and its
 * network namespace outlives it.
 */
export class Machine implements CommandTarget {
  readonly name: string
  readonly address: string
  private readonly options: MachineOptions
  private readonly onExit = () => this.remove()
  private nspawn: ChildProcess | undefined
  private initPid: number | undefined

  constructor(options: MachineOptions) {
    this.options = options
    this.name = options.name
    this.address = options.address
  }

  /** Creates its disk. */
  create(): void {
    process.on('exit', this.onExit)
    const { folder, hosts, name } = this.options
    for (const path of ['work', 'root']) mkdirSync(join(folder, path), { recursive: true })
    const lines = ['127.0.0.1 localhost', ...hosts.map((host) => `${host.address} ${host.name}`)]
    this.addFile('/etc/hostname', `${name}\n`)
    this.addFile('/etc/hosts', `${lines.join('\n')}\n`)
    this.addFile('/etc/machine-id', `${randomBytes(16).toString('hex')}\n`)
  }

  /** Writes a file to its disk, while it is off. */
  addFile(path: string, text: string): void {
    const file = join(this.options.folder, 'upper', path)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }

  /** Its root directory as seen from the host, while it runs. */
  get root(): string {
    return `/proc/${this.findInitPid()}/root`
  }

  /** Powers it on and waits until it has booted. */
  async boot(): Promise<void> {
    const { base, folder, network, netAdmin } = this.options
    const root = join(folder, 'root')
    const upper = join(folder, 'upper')
    const work = join(folder, 'work')
    // `volatile` skips fsync, which proves nothing here: the host's page cache survives `cutPower`. The
    // kernel marks such a disk, and does not mount it again while the mark exists.
    const disk = `lowerdir=${base},upperdir=${upper},workdir=${work},volatile`
    rmSync(join(work, 'work/incompat/volatile'), { recursive: true, force: true })
    const argv = [
      ...['--quiet', '--boot', `--directory=${root}`, `--machine=${this.name}`, '--console=read-only'],
      ...[`--network-namespace-path=${network}`, '--resolv-conf=off', '--register=no', '--keep-unit'],
      ...(this.options.binds ?? []).map((bind) => `--bind=${bind}`),
      ...(netAdmin ? ['--capability=CAP_NET_ADMIN'] : []),
    ]
    const become = ['sh', '-c', BOOT_SCRIPT, 'sh', this.groups().join(' '), disk, root, ...argv]
    const console = openSync(join(folder, 'console'), 'a')
    this.nspawn = spawn('unshare', ['--mount', '--propagation', 'private', ...become], {
      detached: true,
      stdio: ['ignore', console, console],
    })
    closeSync(console)
    await this.waitForBoot()
  }

  /** Accepts a degraded system; the caller checks the units. */
  async waitForBoot(): Promise<void> {
    await until(
      `${this.name} has booted`,
      async () => /^(running|degraded)/.test((await this.system('systemctl', 'is-system-running')).out),
      BOOT_TIMEOUT_MS,
    ).catch((error: Error) => {
      const output = readFileSync(join(this.options.folder, 'console'), 'utf8')
      throw new Error(`${error.message}; its console ends with:\n${output.slice(-1000)}`)
    })
  }

  type(user: string, command: string): Promise<CommandOutput> {
    return this.system('runuser', '--login', user, '--command', command)
  }

  system(...argv: string[]): Promise<CommandOutput> {
    const init = this.findInitPid()
    if (init === undefined) return Promise.resolve({ out: '', err: `${this.name} is off`, status: 255 })
    const args = ['--target', String(init), '--all', '--wdns=/', '--', ...argv]
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LANG: 'C.UTF-8', DEBIAN_FRONTEND: 'noninteractive' }
    return new Promise((resolve) => {
      execFile('nsenter', args, { env, timeout: 120_000 }, (error, out, err) => {
        resolve({ out, err, status: error ? ((error.code as unknown as number) ?? 1) : 0 })
      })
    })
  }

  /** Installs package files, also in a version that is present. Rejects with the output on failure. */
  async install(files: readonly string[], installer: keyof typeof INSTALLERS = 'apt-get'): Promise<string> {
    const targets = files.map((file) => `/root/${basename(file)}`)
    for (const file of files) copyFileSync(file, join(this.root, 'root', basename(file)))
    const { out, err, status } = await this.system(installer, ...INSTALLERS[installer], ...targets)
    if (status !== 0)
      throw new Error(`${this.name}: ${installer} exited with status ${status}:\n${out}${err}`)
    return out
  }

  get on(): boolean {
    return this.findInitPid() !== undefined
  }

  /** `reboot` makes systemd-nspawn exit, so the machine must be booted again from here. */
  async reboot(): Promise<void> {
    await this.system('systemctl', 'reboot')
    await this.waitForPowerOff(BOOT_TIMEOUT_MS)
    await this.boot()
  }

  async waitForPowerOff(ms: number): Promise<void> {
    await until(`${this.name} is off`, () => !this.on, ms)
    await this.waitForExit()
  }

  /** Boots the machine again whenever it shuts down. Rejects if a boot fails. */
  async keepOn(): Promise<never> {
    for (;;) {
      await this.waitForExit()
      await this.boot()
    }
  }

  /** Kills all its processes at once. */
  async cutPower(): Promise<void> {
    this.kill()
    await this.waitForExit()
  }

  /** Powers it off and deletes its disk. */
  remove(): void {
    process.off('exit', this.onExit)
    this.kill()
    for (const group of this.groups().filter(existsSync)) {
      // The cgroups empty shortly after their processes are killed.
      spawnSync('sh', ['-c', REMOVE_CGROUP_SCRIPT, 'sh', group], { stdio: 'ignore' })
    }
    rmSync(this.options.folder, { recursive: true, force: true })
  }

  private groups(): string[] {
    const name = basename(this.options.network)
    return CGROUP_ROOTS.filter((place) => existsSync(join(place, 'cgroup.procs'))).map((place) =>
      join(place, name),
    )
  }

  private kill(): void {
    const init = this.findInitPid()
    for (const pid of [init, this.nspawn?.pid]) {
      try {
        if (pid !== undefined) process.kill(pid, 'SIGKILL')
      } catch {
        // The process has already exited.
      }
    }
  }

  private async waitForExit(): Promise<void> {
    const { nspawn } = this
    if (!nspawn || nspawn.exitCode !== null || nspawn.signalCode !== null) return
    await new Promise((resolve) => nspawn.once('exit', resolve))
  }

  /** Returns the host PID of the machine's init: the child of systemd-nspawn. */
  private findInitPid(): number | undefined {
    const parent = this.nspawn?.pid
    if (parent === undefined || this.nspawn?.exitCode !== null || this.nspawn.signalCode !== null)
      return undefined
    if (this.initPid === undefined || !isRunningChild(this.initPid, parent)) {
      const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
      this.initPid = pids.find((pid) => isRunningChild(pid, parent))
    }
    return this.initPid
  }
}

function isRunningChild(pid: number, parent: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    const [state, actualParent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return Number(actualParent) === parent && state !== 'Z'
  } catch {
    // The process has exited.
    return false
  }
}
