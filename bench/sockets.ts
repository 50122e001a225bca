import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { TCP_STATES, visitTcpSockets } from '../src/base/platform/native/tcp-sockets.ts'
import type { Bench } from './report.ts'

const SOCKETS = 50_000
/** Below the usual limit of open files. */
const SOCKETS_PER_PROCESS = 3400
const TARGETS = { cpuPercent: 1, memoryMb: 10 }

interface SampleCost {
  readonly sampleMs: number
  readonly intervalMs: number
  readonly addedBytes: number
}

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
    "  sockets [trials]                    CPU and memory of the agent's summaries of 50,000 TCP sockets on loopback",
  async run({ trials = 40 }, report) {
    const holders = Array.from({ length: Math.ceil(SOCKETS / SOCKETS_PER_PROCESS) }, (_, i) =>
      spawn(process.execPath, ['-e', HOLDER, `127.0.1.${i + 1}`], { stdio: ['pipe', 'pipe', 'inherit'] }),
    )
    try {
      await Promise.all(holders.map(({ stdout }) => once(stdout, 'readable')))
      let count = 0
      await visitTcpSockets(TCP_STATES.connected, () => count++)
      if (count < SOCKETS) report.fail(`only ${count} sockets are open`)
      for (const summary of ['flows', 'retransmissions']) {
        const argv = [join(import.meta.dirname, '../bench/sockets-child.ts'), String(trials), summary]
        const child = await promisify(execFile)(process.execPath, argv)
        const { sampleMs, intervalMs, addedBytes } = JSON.parse(child.stdout) as SampleCost
        report.note(`${summary}: ${count} sockets, ${sampleMs.toFixed(0)} ms of CPU per sample`)
        report.target(`${summary}: CPU`, (100 * sampleMs) / intervalMs, TARGETS.cpuPercent, '% of a core')
        report.target(`${summary}: growth of the resident memory`, addedBytes / 1e6, TARGETS.memoryMb, 'MB')
      }
    } finally {
      for (const { stdin } of holders) stdin.end()
    }
  },
}
