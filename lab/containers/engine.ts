import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type CommandOutput, spawnCommand } from '../cluster/run-cli.ts'
import { endChild, hasEnded } from '../util/child.ts'
import { until } from '../util/until.ts'

/** Debian's client, which matches its engine. Another one may come first on the PATH. */
export const DOCKER_CLIENT = '/usr/bin/docker'
const DOCKER_DAEMON = '/usr/sbin/dockerd'
/** Compose 1.29, from Debian. */
const COMPOSE = '/usr/bin/docker-compose'
/** The CPU controller of cgroup v1. */
const CPU_CGROUPS = '/sys/fs/cgroup/cpu'
/** The weight of ten sessions, one for each service of a server. */
const CPU_SHARES = 10 * 1024

/** Hides the host's sockets and the directories that the engine writes to, then runs the arguments. */
const START_SCRIPT = `
for path in /run /etc/docker /opt; do mount -t tmpfs tmpfs $path || exit; done
exec "$@"`

/** Returns why container engines cannot run here, or undefined if they can. */
export function findEngineBlocker(): string | undefined {
  if (process.getuid?.() !== 0) return 'a container engine needs root'
  if ([DOCKER_CLIENT, DOCKER_DAEMON, COMPOSE].every(existsSync)) return undefined
  return 'containers need an engine (apt-get install docker.io docker-compose)'
}

/**
 * A Docker engine on one lab host. Its firewall rules stay in that host's network namespace. It has its own
 * PID namespace, so that its containers end with it, and that ends with this process.
 */
export class ContainerEngine {
  readonly socket: string
  readonly logFile: string
  private readonly folder: string
  private readonly inside: readonly string[]
  private readonly cgroup: string
  private child: ChildProcess | undefined

  /** @param network path of the host's network namespace; see LabNetwork */
  constructor(folder: string, network: string) {
    this.folder = folder
    this.inside = ['nsenter', `--net=${network}`]
    this.cgroup = `${basename(network)}-containers`
    this.socket = join(folder, 'sock')
    this.logFile = join(folder, 'log')
  }

  /** @param imagesOf an idle engine whose images this one starts with, as hard links */
  async start(imagesOf?: ContainerEngine): Promise<void> {
    const data = join(this.folder, 'data')
    mkdirSync(data, { recursive: true })
    if (imagesOf) {
      const stores = ['image', 'overlay2'].map((name) => join(imagesOf.folder, 'data', name))
      execFileSync('cp', ['--archive', '--link', ...stores, data])
    }
    this.raiseCpuWeight()
    const daemon = [
      ...[DOCKER_DAEMON, `--host=unix://${this.socket}`, `--data-root=${data}`, '--storage-driver=overlay2'],
      // A relative cgroup keeps the containers within the limits of this process.
      ...[`--cgroup-parent=${this.cgroup}`, '--oom-score-adjust=0'],
    ]
    const unshare = ['unshare', '--mount', '--pid', '--mount-proc', '--kill-child']
    const init = ['sh', '-c', START_SCRIPT, 'sh', 'tini', '--']
    const log = openSync(this.logFile, 'a')
    const child = spawn('setpriv', ['--pdeathsig=KILL', ...this.inside, ...unshare, ...init, ...daemon], {
      stdio: ['ignore', log, log],
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    })
    this.child = child
    closeSync(log)
    await until(
      'the engine responds',
      async () => hasEnded(child) || (await this.docker('version')).status === 0,
    )
    if (hasEnded(child))
      throw new Error(`dockerd exited:\n${readFileSync(this.logFile, 'utf8').slice(-2000)}`)
  }

  /** The environment in which a client uses this engine. */
  get environment(): NodeJS.ProcessEnv {
    return {
      PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
      HOME: this.folder,
      DOCKER_HOST: `unix://${this.socket}`,
      DOCKER_BUILDKIT: '1',
    }
  }

  /** The command prefix that runs a program on the engine's host, where its containers' pids are valid. */
  get hostPrefix(): string[] {
    const namespaces = `/proc/${this.child?.pid}/ns`
    return [...this.inside, `--mount=${namespaces}/mnt`, `--pid=${namespaces}/pid_for_children`]
  }

  docker(...args: string[]): Promise<CommandOutput> {
    return spawnCommand([DOCKER_CLIENT, ...args], this.environment).done
  }

  compose(file: string, variables: NodeJS.ProcessEnv, ...args: string[]): Promise<CommandOutput> {
    const argv = [COMPOSE, '--project-name=netq', `--file=${file}`, ...args]
    return spawnCommand(argv, { ...this.environment, ...variables }).done
  }

  /** Creates an image from a root file system. Rejects on failure. */
  async importImage(directory: string, name: string): Promise<void> {
    const script = `tar --directory "$0" --create . | ${DOCKER_CLIENT} import - "$1"`
    const { err, status } = await spawnCommand(['sh', '-c', script, directory, name], this.environment).done
    if (status !== 0) throw new Error(`cannot import ${directory}: ${err}`)
  }

  /** Returns the root directory of a running container, as this process sees it. */
  async findRoot(container: string): Promise<string> {
    const { out } = await this.docker('inspect', '--format={{.State.Pid}}', container)
    return `/proc/${this.child?.pid}/root/proc/${out.trim()}/root`
  }

  /** Kills the engine and its containers, and deletes their files. */
  async remove(): Promise<void> {
    if (this.child) await endChild(this.child)
    // A cgroup cannot be removed until its processes are gone.
    const find = ['/sys/fs/cgroup', '-depth', '-type', 'd', '-path', `*/${this.cgroup}*`, '-delete']
    await until('the containers have ended', () => spawnSync('find', find).status === 0)
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }

  /**
   * Linux weighs a cgroup like one session, and every service outside the containers has a session of its own
   * (sched(7), "autogroup"). Beside another lab, a server in a container would starve.
   */
  private raiseCpuWeight(): void {
    if (!existsSync(CPU_CGROUPS)) return
    const directory = join(CPU_CGROUPS, this.cgroup)
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, 'cpu.shares'), String(CPU_SHARES))
  }
}
