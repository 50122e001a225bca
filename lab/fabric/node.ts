import { type ChildProcess, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type CommandOutput, spawnCommand } from '../cluster/run-cli.ts'

/**
 * Makes a node of the process $1 with its files below $2: a host name, a /proc and a /sys of its own, /run
 * empty, /etc and /var as they are here, and changed for the node alone. It ends with its input, which
 * whoever made it holds; and with it, as the first process of its namespaces, all that runs in them, the
 * namespaces and the mounts. Children that it never had are taken from it by the kernel, as nobody waits for
 * them.
 */
const INIT_SCRIPT = `
echo "$1" >/proc/sys/kernel/hostname &&
mount -t sysfs sysfs /sys &&
for place in etc var; do
  mount -t overlay overlay -o "lowerdir=/$place,upperdir=$2/$place,workdir=$2/.work/$place" "/$place" || exit
done &&
mount --bind "$2/run" /run &&
echo ready &&
exec env --ignore-signal=CHLD cat >/dev/null`

/** Enters a node and carries out what it is given; see Answer. */
export class LabNode {
  readonly name: string
  /** Its files: what it changed of /etc and /var, and its /run. */
  readonly root: string
  private process: ChildProcess | undefined
  /** Its first process, as this machine numbers it. */
  private initPid = 0

  constructor(name: string, root: string) {
    this.name = name
    this.root = root
  }

  /** Makes it, without any link but its loopback. Needs root. */
  async create(): Promise<void> {
    const { name, root } = this
    // Nothing of an earlier node that was here runs any more.
    for (const directory of ['run', '.work']) rmSync(join(root, directory), { recursive: true, force: true })
    for (const directory of ['etc', 'var', 'run', '.work/etc', '.work/var'])
      mkdirSync(join(root, directory), { recursive: true })
    this.write('etc/hostname', `${name}\n`)
    // The agents of the nodes are told from each other by it.
    this.write('etc/machine-id', `${createHash('md5').update(root).digest('hex')}\n`)
    const namespaces = [
      '--net',
      '--uts',
      '--ipc',
      '--mount',
      '--pid',
      '--fork',
      '--mount-proc',
      '--kill-child',
    ]
    const node = spawn('unshare', [...namespaces, 'sh', '-c', INIT_SCRIPT, 'lab-node', name, root], {
      stdio: ['pipe', 'pipe', 'pipe'],
      cwd: '/',
    })
    this.process = node
    let stderr = ''
    node.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text
    })
    const ready = await Promise.race([once(node.stdout, 'data'), once(node, 'exit').then(() => undefined)])
    if (!ready) throw new Error(`the node ${name} could not be made: ${stderr.trim()}`)
    this.initPid = Number(readFileSync(`/proc/${node.pid}/task/${node.pid}/children`, 'utf8'))
  }

  /** What `ip` calls its network namespace. */
  get namespace(): string {
    return String(this.initPid)
  }

  /** What to put before a command to run it on the node. */
  get inside(): string[] {
    return ['nsenter', '--all', '--wdns=/', `--target=${this.initPid}`]
  }

  /** Runs a program on the node, as root. */
  run(...argv: string[]): Promise<CommandOutput> {
    return spawnCommand([...this.inside, ...argv], { ...process.env, NETQ_ROOT: '/' }).done
  }

  /** Runs a script of `sh` on the node, as root. Rejects with what it said if it fails. */
  async script(text: string): Promise<string> {
    const { out, err, status } = await this.run('sh', '-c', text)
    if (status !== 0) throw new Error(`${this.name}: ${(err || out).trim() || `status ${status}`}`)
    return out
  }

  /** Writes a file of the node; best before it is created. */
  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true })
    writeFileSync(join(this.root, path), text)
  }

  /** Ends it, with all that runs on it; what it wrote is left. */
  async remove(): Promise<void> {
    const node = this.process
    this.process = undefined
    if (!node || node.exitCode !== null || node.signalCode !== null) return
    const gone = once(node, 'exit')
    node.stdin!.end()
    await gone
  }
}
