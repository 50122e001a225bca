import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { endChild, hasEnded } from '../util/child.ts'
import { until } from '../util/until.ts'
import { formatSnmpdConfig, type SnmpdOptions } from './snmpd-config.ts'
import { findFreeUdpPort } from './udp-port.ts'

/** Debian's snmpd on a free port of loopback. It needs no root. */
export class LabSnmpd {
  port = 0
  private readonly folder = mkdtempSync(join(tmpdir(), 'snmpd-'))
  private readonly options: SnmpdOptions
  private readonly addresses: readonly string[]
  private readonly inside: readonly string[]
  private child: ChildProcess | undefined

  /** @param inside command prefix that enters another network namespace */
  constructor(
    options: SnmpdOptions = {},
    addresses: readonly string[] = ['127.0.0.1'],
    inside: readonly string[] = [],
  ) {
    this.inside = inside
    this.options = options
    this.addresses = addresses
  }

  /** After `stop`, starts on the same port, with a higher boot counter. */
  async start(): Promise<void> {
    this.port ||= await findFreeUdpPort()
    const config = join(this.folder, 'lab.conf')
    const state = join(this.folder, 'state')
    writeFileSync(config, formatSnmpdConfig(this.options))
    const listen = this.addresses.map((one) => `${one.includes(':') ? `udp6:[${one}]` : one}:${this.port}`)
    const files = `${config},${join(state, 'snmpd.conf')}`
    const argv = ['-f', '-Le', '-r', '-C', '-c', files, '-I', '-smux', listen.join(',')]
    const [program = '', ...words] = [...this.inside, '/usr/sbin/snmpd', ...argv]
    const child = spawn(program, words, {
      env: { PATH: process.env.PATH, MIBS: '', SNMP_PERSISTENT_DIR: state },
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    this.child = child
    let log = ''
    const onLog = (text: string) => {
      log += text
    }
    child.stderr.setEncoding('utf8').on('data', onLog)
    child.on('error', (error) => onLog(error.message))
    await until('snmpd starts', () => log.includes('NET-SNMP version') || hasEnded(child))
    child.stderr.off('data', onLog)
    if (hasEnded(child)) throw new Error(`snmpd did not start: ${log}`)
  }

  async stop(): Promise<void> {
    const { child } = this
    if (child) await endChild(child, () => child.kill())
  }

  /** Forgets the boot counter, and the engine ID unless the configuration has one. Call it after `stop`. */
  clearState(): void {
    rmSync(join(this.folder, 'state'), { recursive: true, force: true })
  }

  async remove(): Promise<void> {
    await this.stop()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
