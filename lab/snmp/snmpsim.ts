import { spawn } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { endChild, hasEnded } from '../util/child.ts'
import { until } from '../util/until.ts'
import { findFreeUdpPort } from './udp-port.ts'

export interface Snmpsim {
  readonly port: number
  stop(): Promise<void>
}

/** Replays the texts of `.snmprec` files with Debian's snmpsim, on a free port of 127.0.0.1. */
export async function startSnmpsim(recordsByCommunity: Readonly<Record<string, string>>): Promise<Snmpsim> {
  const folder = mkdtempSync(join(tmpdir(), 'snmpsim-'))
  const data = join(folder, 'data')
  const cache = join(folder, 'cache')
  for (const one of [data, cache]) mkdirSync(one)
  for (const [community, text] of Object.entries(recordsByCommunity))
    writeFileSync(join(data, `${community}.snmprec`), text)
  // It refuses to run as root.
  const user = process.getuid?.() === 0 ? ['--process-user=nobody', '--process-group=nogroup'] : []
  chmodSync(folder, 0o755)
  chmodSync(cache, 0o777)
  const port = await findFreeUdpPort()
  const argv = [`--data-dir=${data}`, `--cache-dir=${cache}`, `--agent-udpv4-endpoint=127.0.0.1:${port}`]
  const child = spawn('snmpsimd', [...argv, '--v2c-arch', ...user], { stdio: ['ignore', 'ignore', 'pipe'] })
  let log = ''
  const onLog = (text: string) => {
    log += text
  }
  child.stderr.setEncoding('utf8').on('data', onLog)
  child.on('error', (error) => onLog(error.message))
  const stop = async () => {
    await endChild(child)
    rmSync(folder, { recursive: true })
  }
  try {
    await until('snmpsim starts', () => log.includes('Listening at') || hasEnded(child))
    if (hasEnded(child)) throw new Error(`snmpsim did not start: ${log}`)
  } catch (error) {
    await stop()
    throw error
  }
  child.stderr.off('data', onLog)
  return { port, stop }
}
