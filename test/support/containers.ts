import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect } from 'vitest'
import type { CommitBuild } from '../../lab/cluster/commit-build.ts'
import { LabNetwork } from '../../lab/cluster/netns.ts'
import { type CommandOutput, spawnCommand } from '../../lab/cluster/run-cli.ts'
import { LabServer } from '../../lab/cluster/server.ts'
import { ContainerEngine } from '../../lab/containers/engine.ts'
import { ensureImageBase } from '../../lab/containers/image-base.ts'
import type { SystemName } from '../../lab/machines/base-image.ts'
import { runCleanups } from '../../lab/util/cleanup.ts'
import { buildImages, type ImageBuild } from '../../scripts/image-build.ts'
import { Load } from './load.ts'
import { packageFile } from './machines.ts'
import { until } from './until.ts'

export const CONTAINER_FILES = join(import.meta.dirname, '../../packaging/container')
const HOST_ADDRESSES = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
const CLIENT_ADDRESS = '10.0.0.30'
/** The name that compose.yml gives the container. */
const SERVER_CONTAINER = 'netq-ts'
/** Only ends a hang. Thirty services take most of a minute to start on two slow cores. */
const START_TIMEOUT_MS = 180_000

/** Expects exit status 0, and returns the standard output. */
export async function expectSuccess(command: Promise<CommandOutput>): Promise<string> {
  const { out, err, status } = await command
  expect(status === 0 ? '' : `exit status ${status}: ${out}${err}`).toBe('')
  return out
}

/** One container of an engine. */
export class Container {
  readonly engine: ContainerEngine
  readonly name: string

  constructor(engine: ContainerEngine, name: string) {
    this.engine = engine
    this.name = name
  }

  tryRun(script: string): Promise<CommandOutput> {
    return this.engine.docker('exec', this.name, 'sh', '-c', script)
  }

  /** Runs a shell command as root, expects exit status 0 and returns the standard output. */
  run(script: string): Promise<string> {
    return expectSuccess(this.tryRun(script))
  }

  async query<T>(command: string): Promise<T> {
    return JSON.parse(await this.run(`netq ${command} json`)) as T
  }

  async waitForOutput(script: string, pattern: RegExp, ms?: number): Promise<void> {
    const matches = async () => {
      const { out, err } = await this.tryRun(script)
      if (pattern.test(out + err)) return true
      throw new Error(out + err)
    }
    await until(`${script} prints ${pattern}`, matches, ms)
  }

  /** Waits until this server shows three servers that are ok, and returns the master's address. */
  async waitForCluster(): Promise<string> {
    let master: string | undefined
    const isHealthy = async () => {
      const { out, err } = await this.tryRun('netq config ts show server')
      master = /^(\S+) +master /m.exec(out)?.[1]
      if (master && /(?:^\S+ +(?:master|replica) .* ok .*\n){3}/m.test(out)) return true
      throw new Error(out + err)
    }
    await until('three servers are ok', isHealthy, START_TIMEOUT_MS)
    return master!
  }

  async inspect(field: string): Promise<string> {
    return (await expectSuccess(this.engine.docker('inspect', `--format={{${field}}}`, this.name))).trim()
  }

  async readLogs(): Promise<string> {
    const { out, err } = await this.engine.docker('logs', this.name)
    return out + err
  }
}

/** A lab host with an engine, on which compose.yml runs one server with published ports. */
export class ContainerHost extends Container {
  readonly address: string
  /** The variables of the file .env. */
  readonly variables: NodeJS.ProcessEnv
  composeFile = join(CONTAINER_FILES, 'compose.yml')

  constructor(engine: ContainerEngine, address: string, data: string) {
    super(engine, SERVER_CONTAINER)
    this.address = address
    this.variables = { NETQ_ADDRESS: address, NETQ_SERVERS: HOST_ADDRESSES.join(' '), NETQ_DATA: data }
  }

  compose(...args: string[]): Promise<string> {
    return expectSuccess(this.engine.compose(this.composeFile, this.variables, ...args))
  }
}

type ImageSelection = Pick<ImageBuild, 'targets'> & { readonly system?: SystemName }

/** Up to three hosts with an engine each and the two images, and a client host on the same network. */
export class ContainerLab {
  readonly directory = mkdtempSync(join(tmpdir(), 'c-'))
  readonly network: LabNetwork
  readonly hosts: readonly ContainerHost[]
  /** Three agents on the client host that push numbered changes. */
  readonly load: Load
  private readonly release: CommitBuild | undefined

  /** @param release provides the code of the pushing agents, and further images with the tag `previous` */
  constructor(hostCount: number, release?: CommitBuild) {
    this.release = release
    const hosts = HOST_ADDRESSES.slice(0, hostCount).map((address, i) => ({ name: `ts0${i + 1}`, address }))
    const client = { name: 'client', address: CLIENT_ADDRESS }
    this.network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-`, [...hosts, client])
    this.hosts = hosts.map(({ name, address }) => {
      const engine = new ContainerEngine(join(this.directory, name), this.network.namespacePath(address))
      return new ContainerHost(engine, address, join(this.directory, name, 'volume'))
    })
    const folder = join(this.directory, 'load')
    const inside = this.network.inside(CLIENT_ADDRESS)
    this.load = new Load(
      { kind: 'agent', count: 3, servers: HOST_ADDRESSES, folder, checkout: release?.checkout },
      inside,
    )
  }

  /** Starts the engines. The first builds the images, and the others share its layers. */
  async start({ system, ...selection }: ImageSelection = {}): Promise<void> {
    this.network.create()
    const [first, ...others] = this.hosts.map(({ engine }) => engine)
    await first!.start()
    await first!.importImage(ensureImageBase(system), 'localhost/lab-base')
    const build = (tag: string, built?: string) =>
      buildImages({
        packages: {
          'netq-agent': packageFile('netq-agent', built),
          'netq-ts': packageFile('netq-ts', built),
        },
        ...selection,
        tags: [tag],
        baseImage: 'localhost/lab-base',
        extraPackages: [],
        runBuild: (args) => expectSuccess(first!.docker('build', '--network=none', ...args)),
      })
    await build('latest')
    if (this.release) await build('previous', this.release.packages)
    await Promise.all(others.map((engine) => engine.start(first)))
  }

  async remove(): Promise<void> {
    await runCleanups(
      () => this.load.stop(),
      () => Promise.all(this.hosts.map(({ engine }) => engine.remove())),
      () => this.network.remove(),
      () => rmSync(this.directory, { recursive: true, force: true }),
    )
  }

  /** Runs Compose on all hosts at once. */
  async composeAll(...args: string[]): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.compose(...args)))
  }

  /** Waits until every server shows a healthy cluster, and returns the master. */
  async waitForCluster(): Promise<ContainerHost> {
    let master = ''
    for (const host of this.hosts) master = await host.waitForCluster()
    return this.hosts.find(({ address }) => address === master)!
  }

  /** Stops the changes, and expects every server to hold each of them exactly once. */
  async expectNothingLost(): Promise<void> {
    await this.load.quiet()
    await until('everything is acknowledged', () => this.load.complete())
    for (const { engine, name, address } of this.hosts) {
      const server = new LabServer(address, address, await engine.findRoot(name))
      await until(`${address} holds everything once`, async () => {
        const { acknowledged, ...verdict } = await this.load.check(server)
        expect(verdict).toEqual({ lost: 0, duplicated: 0, faults: [] })
        return acknowledged > 0
      })
    }
  }

  /** Logs in to a console from the client host, and returns the HTTP status. */
  async logIn(address: string, user: string, password: string): Promise<number> {
    const script = `
      const [origin, user, password] = process.argv.slice(1)
      const request = { method: 'POST', headers: { origin }, body: JSON.stringify({ user, password }) }
      fetch(origin + '/console/session', request).then(({ status }) => console.log(status))`
    const node = [process.execPath, '--eval', script, `https://${address}:9443`, user, password]
    const argv = [...this.network.inside(CLIENT_ADDRESS), ...node]
    return Number(
      (await spawnCommand(argv, { PATH: process.env.PATH, NODE_TLS_REJECT_UNAUTHORIZED: '0' }).done).out,
    )
  }
}

/** After a failed test, prints the end of each container's log. */
export function printContainerLogsOnFailure(getLab: () => ContainerLab): void {
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return
    for (const { engine, address } of getLab().hosts) {
      for (const name of (await engine.docker('ps', '--all', '--format={{.Names}}')).out.match(/\S+/g) ??
        []) {
        const lines = (await new Container(engine, name).readLogs()).split('\n')
        const shown = lines.filter((line) => !line.startsWith('netq-influxdb')).slice(-60)
        process.stderr.write(`--- ${name} on ${address}\n${shown.join('\n')}\n`)
      }
    }
  })
}
