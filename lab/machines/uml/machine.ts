import { type ChildProcess, spawn } from 'node:child_process'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CommandOutput } from '../../cluster/run-cli.ts'
import { endChild } from '../../util/child.ts'
import { until } from '../../util/until.ts'
import type { CommandTarget } from '../machine.ts'
import { pinToOneCore } from './cpu-pin.ts'
import { ensureXstateLibrary } from './xstate.ts'

export interface UmlMachineOptions {
  readonly name: string
  readonly address: string
  /** Its disk; see kernelImage. */
  readonly image: string
  /** Where what it changes of that is kept, and its console. */
  readonly folder: string
  /** The network namespace with the tap, and its name. Without it the machine has no network but its own. */
  readonly tap?: { readonly inside: readonly string[]; readonly name: string }
  readonly hosts: readonly { readonly name: string; readonly address: string }[]
}

/** How long a machine may take to boot, in milliseconds; 27 s on a quiet machine with 2 cores. */
const BOOT_TIMEOUT_MS = 240_000
/** How long a command may take, in seconds. */
const COMMAND_TIMEOUT_S = 60
/** How much longer its answer may take, in milliseconds, and how often it is looked for. */
const RESULT_GRACE_MS = 15_000
const POLL_INTERVAL_MS = 50
/** Says how the system is once it has booted. */
const WAIT_FOR_BOOT_SCRIPT = `
until state=$(systemctl is-system-running); [ "$state" = running ] || [ "$state" = degraded ]; do sleep 2; done
echo $state`

/**
 * A Debian machine with a kernel of its own: User-mode Linux, which runs programs natively and costs 6-15
 * times as much for each fork, exec and page fault. Sandboxes, bonds, VRFs and netem are real in it. One
 * core, 1 GB.
 */
export class UmlMachine implements CommandTarget {
  readonly name: string
  readonly address: string
  private readonly options: UmlMachineOptions
  private readonly onExit = () => this.remove()
  /** The folder that it shares with this machine, for commands and their answers; see runner.ts. */
  private readonly mailbox: string
  private uml: ChildProcess | undefined
  private commandCount = 0

  constructor(options: UmlMachineOptions) {
    this.options = options
    this.name = options.name
    this.address = options.address
    this.mailbox = join(options.folder, 'box')
  }

  get on(): boolean {
    return this.uml !== undefined && this.uml.exitCode === null && this.uml.signalCode === null
  }

  /** Switches it on, and waits until it has booted. */
  async boot(): Promise<void> {
    process.on('exit', this.onExit)
    const { folder, image, name, tap } = this.options
    rmSync(this.mailbox, { recursive: true, force: true })
    mkdirSync(this.mailbox, { recursive: true })
    const argv = [
      ...['linux.uml', 'mem=1G', `ubd0=${join(folder, 'disk.cow')},${image}`, 'root=/dev/ubda', 'rw'],
      ...[
        'con=null',
        'ssl=null',
        'con0=null,fd:1',
        `lab_box=${this.mailbox}`,
        `umid=${basename(folder)}`,
        `uml_dir=${folder}/`,
      ],
      ...['quiet', 'systemd.show_status=no', `systemd.hostname=${name}`],
      ...(tap ? [`vec0:transport=tap,ifname=${tap.name},mac=${deriveMac(this.address)}`] : []),
    ]
    const [command = '', ...rest] = [...pinToOneCore(), ...(tap?.inside ?? []), ...argv]
    const console = openSync(join(folder, 'console'), 'a')
    this.uml = spawn(command, rest, {
      detached: true,
      stdio: ['ignore', console, console],
      // It keeps the memory of the machine in an unlinked file there.
      env: { PATH: process.env.PATH, TMPDIR: folder, HOME: folder, LD_PRELOAD: ensureXstateLibrary() },
    })
    closeSync(console)
    const ready = join(this.mailbox, 'ready')
    await until(`${name} takes commands`, () => existsSync(ready) || !this.on, BOOT_TIMEOUT_MS)
    if (!this.on) throw new Error(`${name} has ended as it booted:\n${this.console().slice(-2000)}`)
    await this.configureNetwork()
    // Asked there, and seldom: each question costs the machine a second of its boot.
    const { out } = await this.script(WAIT_FOR_BOOT_SCRIPT, BOOT_TIMEOUT_MS / 1000)
    if (!/^(running|degraded)/.test(out)) throw new Error(`${name} has not booted: ${out}`)
  }

  /** Runs a program as root. */
  system(...argv: string[]): Promise<CommandOutput> {
    return this.script(argv.map(quote).join(' '))
  }

  /** Types a command as a user in a shell of its own. */
  type(user: string, command: string): Promise<CommandOutput> {
    return this.system('runuser', '--login', user, '--command', command)
  }

  /**
   * Runs a script of bash as root. Resolves with the status 124 if it takes longer than `seconds`, and with
   * 255 if the machine is off, or does not say what came of it.
   */
  async script(script: string, seconds = COMMAND_TIMEOUT_S): Promise<CommandOutput> {
    const number = ++this.commandCount
    const file = (name: string) => join(this.mailbox, `${number}.${name}`)
    const end = performance.now() + seconds * 1000 + RESULT_GRACE_MS
    if (this.on) {
      writeFileSync(file('part'), script)
      renameSync(file('part'), file(`${seconds}.sh`))
    }
    while (!existsSync(file('status'))) {
      if (!this.on) return { out: '', err: `${this.name} is off`, status: 255 }
      if (performance.now() > end)
        return { out: '', err: `${this.name} does not answer to: ${script}`, status: 255 }
      await sleep(POLL_INTERVAL_MS)
    }
    const [out = '', err = '', status] = ['out', 'err', 'status'].map((name) => {
      const text = readFileSync(file(name), 'utf8')
      rmSync(file(name))
      return text
    })
    return { out, err, status: Number(status) }
  }

  /** What it said as it booted. */
  console(): string {
    return readFileSync(join(this.options.folder, 'console'), 'latin1')
  }

  /** Switches it off at once, and removes what it changed. */
  remove(): void {
    process.off('exit', this.onExit)
    this.kill()
    rmSync(this.options.folder, { recursive: true, force: true })
  }

  /** Pulls its plug, and waits until it is gone. */
  async cutPower(): Promise<void> {
    const { uml } = this
    if (uml && this.on) await endChild(uml, () => this.kill())
  }

  /** Its names and its address, which the disk does not have. */
  private async configureNetwork(): Promise<void> {
    const { hosts, name, address, tap } = this.options
    const lines = ['127.0.0.1 localhost', ...hosts.map((host) => `${host.address} ${host.name}`)]
    const link = tap ? 'vec0' : 'lo'
    const { status, err } = await this.script(
      `hostnamectl set-hostname ${name}
       printf '%s\\n' ${lines.map(quote).join(' ')} >/etc/hosts
       modprobe ipv6
       ip addr add ${address}/24 dev ${link} && ip link set ${link} up`,
    )
    if (status !== 0) throw new Error(`${name} could not be given its address: ${err}`)
  }

  /** Its processes are processes here, all in the group of the first. */
  private kill(): void {
    if (!this.on || this.uml?.pid === undefined) return
    try {
      process.kill(-this.uml.pid, 'SIGKILL')
    } catch {
      // It has ended meanwhile.
    }
  }
}

/** A word for a shell. */
const quote = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`

/** A hardware address of its own for each IPv4 address. */
function deriveMac(address: string): string {
  const bytes = address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))
  return `02:00:${bytes.join(':')}`
}
