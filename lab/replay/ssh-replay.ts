import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import type { UserLogin } from '../../src/settings/devices/credential.ts'
import type { DeviceRecording } from '../../src/settings/devices/poller-api.ts'
import { endChild, hasEnded } from '../util/child.ts'
import { until } from '../util/until.ts'
import {
  type CommandFault,
  listOutputs,
  normalizeCommand,
  REPLAY_LOGIN,
  type Replay,
  type ReplayOptions,
} from './replay.ts'

const IS_ROOT = process.getuid?.() === 0

/** What each system's shell does with a command that it lacks. */
const UNKNOWN_COMMAND: Readonly<Record<string, string>> = {
  nxos: `printf "Syntax error while parsing '%s'\\n\\n\\nCmd exec error.\\n" "$SSH_ORIGINAL_COMMAND"; exit 16`,
  junos: `printf '\\nerror: syntax error, expecting <command>\\n'`,
  eos: `echo '% Invalid input'; exit 1`,
}

/** The forced command. Its `sed` does what `normalizeCommand` does. */
const formatScript = (os: string) => `cd "$(dirname "$0")"
printf '%s\\n' "$SSH_ORIGINAL_COMMAND" >>commands
set -- $(printf %s "$SSH_ORIGINAL_COMMAND" | sed 's/ *| */|/g; s/|no-more//g' | sha256sum)
[ -e complaint ] && cat complaint >&2
[ -e $1.slow ] && exec cat >/dev/null
[ -e $1.endless ] && exec yes
[ -e $1.output ] && exec cat $1.output
${UNKNOWN_COMMAND[os] ?? 'exit 127'}
`

/** The account may lack access to the temporary directory. */
const MOUNT_POINT = '/run/replay'
/** Gives sshd an account and its runtime directory in a mount namespace, so the machine stays as it is. */
const PRIVATE_MOUNTS = `mount --bind "$0/passwd" /etc/passwd && mount --bind "$0/shadow" /etc/shadow &&
mount -t tmpfs -o mode=755 tmpfs /run && mkdir -m 755 /run/sshd ${MOUNT_POINT} &&
mount --bind "$0" ${MOUNT_POINT} && exec "$@"`

/** Runs OpenSSH's sshd, which answers each command from a recording. */
export class SshReplay implements Replay {
  readonly address: string
  port: number
  /** Only the sshd of root also takes REPLAY_LOGIN. */
  readonly keyLogin: Extract<UserLogin, { type: 'ssh-key' }>
  private readonly namespace: string | undefined
  private readonly settings: readonly string[]
  private readonly directory = mkdtempSync(join(tmpdir(), 'ssh-replay-'))
  private child: ChildProcess | undefined

  /** @param options `settings` are lines of sshd_config */
  constructor(
    device: DeviceRecording,
    options: ReplayOptions & { readonly settings?: readonly string[] } = {},
  ) {
    this.address = options.address ?? '127.0.0.1'
    this.port = options.port ?? 0
    this.namespace = options.namespace
    this.settings = options.settings ?? []
    chmodSync(this.directory, 0o755)
    this.write('replay.sh', formatScript(device.os))
    this.write('commands', '', 0o666)
    this.write('log', '')
    this.generateKey('host')
    this.generateKey('user')
    const user = IS_ROOT ? REPLAY_LOGIN.user : userInfo().username
    this.keyLogin = { type: 'ssh-key', user, key: this.read('user') }
    if (IS_ROOT) this.writeAccounts()
    for (const [command, output] of listOutputs(device)) this.setOutput(command, output)
  }

  get fingerprint(): string {
    return execFileSync('ssh-keygen', ['-lf', this.getPath('host.pub')], { encoding: 'utf8' }).split(' ')[1]!
  }

  get commands(): string[] {
    return this.read('commands').split('\n').slice(0, -1)
  }

  get logins(): number {
    return this.read('log').match(/^(Accepted|Failed) (password|publickey)/gm)?.length ?? 0
  }

  async start(): Promise<void> {
    this.port ||= await findFreePort()
    const shared = IS_ROOT ? MOUNT_POINT : this.directory
    const settings = [
      ...this.settings,
      ...[`Port ${this.port}`, `ListenAddress ${this.address}`, `HostKey ${this.getPath('host')}`],
      ...[`AuthorizedKeysFile ${shared}/user.pub`, `ForceCommand sh ${shared}/replay.sh`],
      ...[`AllowUsers ${this.keyLogin.user}`, `PasswordAuthentication ${IS_ROOT ? 'yes' : 'no'}`],
      ...['PidFile none', 'StrictModes no', 'UsePAM no', 'KbdInteractiveAuthentication no', 'PermitTTY no'],
      ...['DisableForwarding yes', 'PermitUserRC no', 'LogLevel VERBOSE', 'MaxStartups 100'],
    ]
    this.write('sshd_config', `${settings.join('\n')}\n`)
    const [program, ...args] = [
      ...(this.namespace ? ['ip', 'netns', 'exec', this.namespace] : []),
      ...(IS_ROOT ? ['unshare', '--mount', 'sh', '-c', PRIVATE_MOUNTS, this.directory] : []),
      ...['/usr/sbin/sshd', '-D', '-f', this.getPath('sshd_config'), '-E', this.getPath('log')],
    ]
    const logged = this.read('log').length
    const child = spawn(program!, args, { stdio: ['ignore', 'ignore', 'inherit'] })
    this.child = child
    await until('sshd starts', () => this.read('log').includes('Server listening', logged) || hasEnded(child))
    if (hasEnded(child)) throw new Error(`sshd did not start: ${this.read('log').slice(logged)}`)
  }

  async stop(): Promise<void> {
    if (!this.child) return
    this.signal('SIGKILL')
    await endChild(this.child)
    this.child = undefined
  }

  /** Keeps the connections open, and answers nothing until it is stopped. */
  freeze(): void {
    this.signal('SIGSTOP')
  }

  async remove(): Promise<void> {
    await this.stop()
    rmSync(this.directory, { recursive: true, force: true })
  }

  async replaceIdentity(): Promise<void> {
    await this.stop()
    this.generateKey('host')
    await this.start()
  }

  setOutput(command: string, output: unknown): void {
    const name = `${hashCommand(command)}.output`
    if (output === undefined) rmSync(this.getPath(name), { force: true })
    else this.write(name, typeof output === 'string' ? output : JSON.stringify(output))
  }

  /** Prints this on standard error before each answer. */
  setComplaint(text: string): void {
    this.write('complaint', text)
  }

  setFault(command: string, fault: CommandFault | undefined): void {
    for (const one of ['slow', 'endless'])
      rmSync(this.getPath(`${hashCommand(command)}.${one}`), { force: true })
    if (fault) this.write(`${hashCommand(command)}.${fault}`, '')
  }

  /** Each connection is a process in a session of its own, which outlives the listener. */
  private signal(signal: NodeJS.Signals): void {
    if (!this.child || hasEnded(this.child)) return
    for (const pid of listProcessTree(this.child.pid!))
      try {
        process.kill(pid, signal)
      } catch {
        // It has ended.
      }
  }

  private writeAccounts(): void {
    const { user, password } = REPLAY_LOGIN
    const hash = execFileSync('openssl', ['passwd', '-6', '-stdin'], { input: password, encoding: 'utf8' })
    const accounts = ['root:x:0:0::/:/bin/false', 'sshd:x:65533:65534::/run/sshd:/bin/false']
    this.write('passwd', `${[...accounts, `${user}:x:65534:65534::/:/bin/sh`].join('\n')}\n`)
    this.write('shadow', `${user}:${hash.trim()}:::::::\n`, 0o600)
  }

  private generateKey(name: string): void {
    rmSync(this.getPath(name), { force: true })
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'replay', '-f', this.getPath(name)])
    chmodSync(this.getPath(`${name}.pub`), 0o644)
  }

  private getPath(name: string): string {
    return join(this.directory, name)
  }

  private read(name: string): string {
    return readFileSync(this.getPath(name), 'utf8')
  }

  /** A command that runs meanwhile reads the old text or the new. */
  private write(name: string, text: string, mode = 0o644): void {
    writeFileSync(this.getPath('new'), text)
    chmodSync(this.getPath('new'), mode)
    renameSync(this.getPath('new'), this.getPath(name))
  }
}

const hashCommand = (command: string) => createHash('sha256').update(normalizeCommand(command)).digest('hex')

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

function listProcessTree(root: number): number[] {
  const readParent = (pid: number) => {
    try {
      return Number(/\) \S (\d+) [^)]*$/.exec(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.[1])
    } catch {
      return undefined
    }
  }
  const children = Map.groupBy(readdirSync('/proc').map(Number).filter(Boolean), readParent)
  const list = (pid: number): number[] => [pid, ...(children.get(pid) ?? []).flatMap(list)]
  return list(root)
}
