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
import { GUEST_MAILBOX } from './runner.ts'
import { ensureXstateLibrary } from './xstate.ts'

export interface UmlMachineOptions {
  readonly name: string
  readonly address: string
  /** See ensureUmlImage. */
  readonly image: string
  /** Directory of its copy-on-write disk and console log. */
  readonly folder: string
  /** The tap device and its namespace. Without it the machine has only a loopback interface. */
  readonly tap?: { readonly inside: readonly string[]; readonly name: string }
  /** The default is 1. */
  readonly memoryGb?: number
  readonly hosts: readonly { readonly name: string; readonly address: string }[]
}

/** A boot takes 27 s on two idle cores. */
const BOOT_TIMEOUT_MS = 240_000
const COMMAND_TIMEOUT_S = 60
/** Extra time for the result to appear after the command's timeout. */
const RESULT_GRACE_MS = 15_000
const POLL_INTERVAL_MS = 50
const STREAM_INTERVAL_MS = 500
const STREAM_TIMEOUT_S = 30 * 86_400
const WAIT_FOR_BOOT_SCRIPT = `
until state=$(systemctl is-system-running); [ "$state" = running ] || [ "$state" = degraded ]; do sleep 2; done
echo $state`

/**
 * A Debian machine with its own kernel (User-mode Linux; one core), in which sandboxing, bonds, VRFs
 * and netem are real. Code runs natively, but fork, exec and page faults cost 6-15 times as much.
 */
export class UmlMachine implements CommandTarget {
  readonly name: string
  readonly address: string
  private readonly options: UmlMachineOptions
  private readonly onExit = () => this.remove()
  /** The directory shared with the guest for commands and results; see runner.ts. */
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

  /** Powers it on and waits until it has booted. */
  async boot(): Promise<void> {
    process.on('exit', this.onExit)
    const { folder, image, name, tap, memoryGb = 1 } = this.options
    rmSync(this.mailbox, { recursive: true, force: true })
    mkdirSync(this.mailbox, { recursive: true })
    const argv = [
      ...[
        'linux.uml',
        `mem=${memoryGb}G`,
        `ubd0=${join(folder, 'disk.cow')},${image}`,
        'root=/dev/ubda',
        'rw',
      ],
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
      // UML keeps the guest's memory in an unlinked file in TMPDIR.
      env: { PATH: process.env.PATH, TMPDIR: folder, HOME: folder, LD_PRELOAD: ensureXstateLibrary() },
    })
    closeSync(console)
    const ready = join(this.mailbox, 'ready')
    await until(`${name} accepts commands`, () => existsSync(ready) || !this.on, BOOT_TIMEOUT_MS)
    if (!this.on) throw new Error(`${name} exited during boot:\n${this.console().slice(-2000)}`)
    await this.configureNetwork()
    // Poll inside the guest, and rarely: each command delays the boot by a second.
    const { out } = await this.script(WAIT_FOR_BOOT_SCRIPT, BOOT_TIMEOUT_MS / 1000)
    if (!/^(running|degraded)/.test(out)) throw new Error(`${name} has not booted: ${out}`)
  }

  system(...argv: string[]): Promise<CommandOutput> {
    return this.script(argv.map(quote).join(' '))
  }

  type(user: string, command: string): Promise<CommandOutput> {
    return this.system('runuser', '--login', user, '--command', command)
  }

  /**
   * Runs a bash script as root. The status is 124 on timeout, and 255 if the machine is off or unresponsive.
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
        return { out: '', err: `${this.name} did not respond to: ${script}`, status: 255 }
      await sleep(POLL_INTERVAL_MS)
    }
    const take = (name: string) => {
      const text = readFileSync(file(name), 'utf8')
      rmSync(file(name))
      return text
    }
    return { out: take('out'), err: take('err'), status: Number(take('status')) }
  }

  /** Runs a script without a practical time limit, and passes on its lines as they appear. */
  async stream(script: string, onLine: (line: string) => void): Promise<CommandOutput> {
    const name = `${++this.commandCount}.log`
    const log = join(this.mailbox, name)
    writeFileSync(log, '')
    let lineCount = 0
    const passOn = () => {
      const lines = readFileSync(log, 'utf8').split('\n').slice(lineCount, -1)
      lineCount += lines.length
      for (const line of lines) onLine(line)
    }
    const timer = setInterval(passOn, STREAM_INTERVAL_MS)
    try {
      return await this.script(`exec >>${GUEST_MAILBOX}/${name}\n${script}`, STREAM_TIMEOUT_S)
    } finally {
      clearInterval(timer)
      passOn()
    }
  }

  /** Mounts a directory of the host at the same path in the guest. */
  async share(directory: string, mode: 'ro' | 'rw'): Promise<void> {
    // hostfs takes all options as its path, but mount(8) removes the mode from them.
    const path = quote(directory)
    const { status, err } = await this.script(
      `mkdir -p ${path} && mount -t hostfs -o ${mode},${path} none ${path}`,
    )
    if (status !== 0) throw new Error(`cannot share ${directory} with ${this.name}: ${err.trim()}`)
  }

  /** Returns the console log. */
  console(): string {
    return readFileSync(join(this.options.folder, 'console'), 'latin1')
  }

  /** Powers it off and deletes its changes. */
  remove(): void {
    process.off('exit', this.onExit)
    this.kill()
    rmSync(this.options.folder, { recursive: true, force: true })
  }

  /** Kills the guest and waits until it has exited. */
  async cutPower(): Promise<void> {
    const { uml } = this
    if (uml && this.on) await endChild(uml, () => this.kill())
  }

  /** Sets the hostname, /etc/hosts and the address, which are not in the shared image. */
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
    if (status !== 0) throw new Error(`cannot configure the address of ${name}: ${err}`)
  }

  /** Guest processes are host processes in one process group. */
  private kill(): void {
    if (!this.on || this.uml?.pid === undefined) return
    try {
      process.kill(-this.uml.pid, 'SIGKILL')
    } catch {
      // The process has already exited.
    }
  }
}

/** Quotes a word for the shell. */
const quote = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`

function deriveMac(address: string): string {
  const bytes = address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))
  return `02:00:${bytes.join(':')}`
}
