import { execFile } from 'node:child_process'
import { join } from 'node:path'
import type { CommitBuild } from '../cluster/commit-build.ts'
import { LabServer } from '../cluster/server.ts'
import { until } from '../util/until.ts'

/** A single server that runs a release's own programs, and that release's CLI. */
export class ReleaseServer extends LabServer {
  readonly version: string
  readonly build: CommitBuild
  /** The CLI's working directory, so that commands can name files without a path of this machine. */
  readonly folder: string

  constructor(version: string, build: CommitBuild, folder: string, name: string, address: string) {
    super(name, address, join(folder, name), [], {}, build.programs)
    this.version = version
    this.build = build
    this.folder = folder
  }

  override async start(): Promise<void> {
    await super.start()
    await until(`${this.name} is a master`, async () => {
      const { servers } = await this.readJson<{ servers: { status: string }[] }>('config ts show server')
      await this.run('show agents')
      return servers[0]?.status === 'ok'
    })
  }

  /**
   * Runs `netq` and returns its output. Rejects if the command fails.
   * @param command words that are separated by spaces; double quotes join them
   */
  run(command: string, input = ''): Promise<string> {
    const words = command.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ''))
    const options = { cwd: this.folder, env: { ...process.env, NETQ_ROOT: this.paths.root } }
    return new Promise((resolve, reject) => {
      const child = execFile(process.execPath, [this.build.program, ...words], options, (error, out, err) => {
        if (error) reject(new Error(`netq ${command}: ${err}${out}`))
        else resolve(out)
      })
      child.stdin!.end(input)
    })
  }

  async readJson<T = unknown>(command: string): Promise<T> {
    return JSON.parse(await this.run(`${command} json`)) as T
  }
}
