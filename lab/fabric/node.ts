import { type ChildProcess, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type CommandOutput, spawnCommand } from '../cluster/run-cli.ts'
import { ensureLabCache } from '../machines/base-image.ts'

/** The directories of which each node has its own version. */
const PRIVATE_PLACES = ['etc', 'var', 'run']

/** This file runs from lab/fabric, or in a bundle in dist. */
const CHECKOUT = join(import.meta.dirname, import.meta.filename.endsWith('.ts') ? '../..' : '..')

/**
 * Init of node $1 with its files under $2: own hostname, /proc and /sys, an empty /run, and overlays on /etc
 * and /var. The other arguments are directories below those three that the node shares with this machine.
 * The mounts are assembled aside and then moved into place, where they may hide their own sources.
 *
 * It exits when its creator closes standard input; as PID 1 it takes all processes, namespaces and mounts
 * with it. SIGCHLD is ignored so that the kernel reaps orphans.
 */
const INIT_SCRIPT = `set -e
mount() { command mount --no-mtab --no-canonicalize "$@"; }
echo "$1" >/proc/sys/kernel/hostname
cd "$2"
shift 2
mount -t sysfs sysfs /sys
for place in etc var; do
  mount -t overlay overlay -o "lowerdir=/$place,upperdir=$place,workdir=.work/$place" ".work/staged/$place"
done
mount --bind run .work/staged/run
for shared; do
  mkdir -p ".work/staged$shared"
  mount --bind "$shared" ".work/staged$shared"
done
for place in ${PRIVATE_PLACES.join(' ')}; do mount --move ".work/staged/$place" "/$place"; done
cd /
mkdir -p "\${TMPDIR:-/tmp}"
echo ready
exec env --ignore-signal=CHLD cat >/dev/null`

/** Lists the directories that the lab's commands use, and that the private places of a node would hide. */
function listSharedDirectories(root: string): string[] {
  const used = [CHECKOUT, join(CHECKOUT, 'node_modules'), dirname(process.execPath), ensureLabCache()]
  return [...used, dirname(root)]
    .filter((path) => existsSync(path))
    .map((path) => realpathSync(path))
    .filter((path) => PRIVATE_PLACES.some((place) => path.startsWith(`/${place}/`)))
    .sort()
}

/** A fabric node: a set of namespaces in which commands can be run. */
export class LabNode {
  readonly name: string
  /** Holds the node's /run and its changes to /etc and /var. */
  readonly root: string
  private process: ChildProcess | undefined
  /** The node's PID 1, as seen from the host. */
  private initPid = 0

  constructor(name: string, root: string) {
    this.name = name
    this.root = root
  }

  /** Creates the node with only a loopback interface. Needs root. */
  async create(): Promise<void> {
    const { name, root } = this
    // Remove the runtime state of an earlier node.
    for (const directory of ['run', '.work']) rmSync(join(root, directory), { recursive: true, force: true })
    for (const parent of ['', '.work', '.work/staged'])
      for (const place of PRIVATE_PLACES) mkdirSync(join(root, parent, place), { recursive: true })
    this.write('etc/hostname', `${name}\n`)
    // Agents are identified by their machine ID.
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
    const init = ['sh', '-c', INIT_SCRIPT, 'lab-node', name, root, ...listSharedDirectories(root)]
    const node = spawn('unshare', [...namespaces, ...init], {
      stdio: ['pipe', 'pipe', 'pipe'],
      cwd: '/',
    })
    this.process = node
    let stderr = ''
    node.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text
    })
    const ready = await Promise.race([once(node.stdout, 'data'), once(node, 'exit').then(() => undefined)])
    if (!ready) throw new Error(`cannot create node ${name}: ${stderr.trim()}`)
    this.initPid = Number(readFileSync(`/proc/${node.pid}/task/${node.pid}/children`, 'utf8'))
  }

  /** The node's network namespace, as `ip` accepts it. */
  get namespace(): string {
    return String(this.initPid)
  }

  /** The command prefix that enters the node. */
  get inside(): string[] {
    return ['nsenter', '--all', '--wdns=/', `--target=${this.initPid}`]
  }

  /** Runs a command on the node as root. */
  run(...argv: string[]): Promise<CommandOutput> {
    return spawnCommand([...this.inside, ...argv], { ...process.env, NETQ_ROOT: '/' }).done
  }

  /** Runs a shell script on the node as root. Rejects with its output if it fails. */
  async script(text: string): Promise<string> {
    const { out, err, status } = await this.run('sh', '-c', text)
    if (status !== 0) throw new Error(`${this.name}: ${(err || out).trim() || `status ${status}`}`)
    return out
  }

  /** Writes a file of the node. Call it before `create`: changing a mounted overlay is unreliable. */
  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true })
    writeFileSync(join(this.root, path), text)
  }

  /** Stops the node and all its processes. Its files remain. */
  async remove(): Promise<void> {
    const node = this.process
    this.process = undefined
    if (!node || node.exitCode !== null || node.signalCode !== null) return
    const gone = once(node, 'exit')
    node.stdin!.end()
    await gone
  }
}
