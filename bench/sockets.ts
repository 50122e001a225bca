import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { SOCKET_SAMPLE_INTERVAL_MS } from '../src/agent/sockets/socket-summary.ts'
import { TCP_STATES, visitTcpSockets } from '../src/platform/native/tcp-sockets.ts'
import type { Bench } from './report.ts'

const SOCKETS = 50_000
/** Below the usual limit of open files. */
const SOCKETS_PER_PROCESS = 3400
const TARGETS = { cpuPercent: 1, memoryMb: 10 }

/** Holds both ends of its connections until its input closes. */
const HOLDER = `
  const net = require('node:net')
  process.stdin.resume().on('end', () => process.exit())
  const server = net.createServer().listen(0, '127.0.0.1', async () => {
    const target = { host: '127.0.0.1', port: server.address().port, localAddress: process.argv[1] }
    for (let i = 0; i < ${SOCKETS_PER_PROCESS / 2}; i++) await new Promise((done) => net.connect(target, done))
    console.log('ready')
  })`

export const sockets: Bench = {
  usage:
    "  sockets [trials]                    CPU and memory of the agent's summary of 50,000 TCP sockets on loopback",
  async run({ trials = 40 }, report) {
    const holders = Array.from({ length: Math.ceil(SOCKETS / SOCKETS_PER_PROCESS) }, (_, i) =>
      spawn(process.execPath, ['-e', HOLDER, `127.0.1.${i + 1}`], { stdio: ['pipe', 'pipe', 'inherit'] }),
    )
    try {
      await Promise.all(holders.map(({ stdout }) => once(stdout, 'readable')))
      const child = await promisify(execFile)(process.execPath, [
        join(import.meta.dirname, '../bench/sockets-child.ts'),
        String(trials),
      ])
      const { sampleMs, addedBytes } = JSON.parse(child.stdout) as { sampleMs: number; addedBytes: number }
      let count = 0
      await visitTcpSockets(TCP_STATES.connected, () => count++)
      if (count < SOCKETS) report.fail(`only ${count} sockets are open`)
      report.note(`${count} sockets, ${sampleMs.toFixed(0)} ms of CPU per sample`)
      report.target('CPU', (100 * sampleMs) / SOCKET_SAMPLE_INTERVAL_MS, TARGETS.cpuPercent, '% of a core')
      report.target('growth of the resident memory', addedBytes / 1e6, TARGETS.memoryMb, 'MB')
    } finally {
      for (const { stdin } of holders) stdin.end()
    }
  },
}
