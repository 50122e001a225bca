import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { renderInfluxConfig } from '../../src/stats/influx/config.ts'
import {
  ensureInfluxPassword,
  type InfluxEndpoint,
  toInfluxEndpoint,
} from '../../src/stats/influx/credentials.ts'
import { InfluxStore } from '../../src/stats/influx/store.ts'
import { skip } from '../setup/skip.ts'
import { freshAddresses } from './addresses.ts'
import { until } from './until.ts'

export const hasInflux = spawnSync('influxd', ['version'], { stdio: 'ignore' }).error === undefined

/** For `beforeEach`: skips the test if InfluxDB is not installed. */
export function needsInflux(): void {
  if (!hasInflux) skip('needs influxd')
}

/** A real InfluxDB with a telemetry server's configuration. */
export class TestInflux {
  readonly paths = resolvePaths(mkdtempSync(join(tmpdir(), 'in-')))
  readonly address: string
  readonly place: InfluxEndpoint = toInfluxEndpoint(this.paths)
  private child: ChildProcess | undefined

  constructor(address = freshAddresses()[0]) {
    this.address = address
    for (const path of [this.paths.influxConfig, this.paths.influxSocket])
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    this.configure()
  }

  /** @param changed edits the generated configuration */
  configure(changed = (text: string) => text): void {
    writeFileSync(this.paths.influxConfig, changed(renderInfluxConfig(this.paths, this.address)))
  }

  /** Does nothing if InfluxDB is not installed. */
  async start(ready = () => this.logIn()): Promise<void> {
    if (!hasInflux) return
    this.child = spawn('influxd', ['run', '-config', this.paths.influxConfig], {
      stdio: 'ignore',
      cwd: this.paths.root,
    })
    await until('InfluxDB responds', async () => {
      await ready()
      return true
    })
  }

  /** Creates the users, as netq-stats-pushd does at startup. */
  private logIn(): Promise<void> {
    return new InfluxStore(this.place).ensureUsers(...this.passwords())
  }

  passwords(): [admin: string, reader: string] {
    return [ensureInfluxPassword(this.paths.influxPassword), ensureInfluxPassword(this.paths.grafanaPassword)]
  }

  async kill(): Promise<void> {
    const { child } = this
    if (!child) return
    this.child = undefined
    child.kill('SIGKILL')
    await new Promise((resolve) => child.once('exit', resolve))
  }

  async remove(): Promise<void> {
    await this.kill()
    rmSync(this.paths.root, { recursive: true, force: true })
  }
}
