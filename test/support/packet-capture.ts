import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { endChild } from '../../lab/util/child.ts'
import { until } from './until.ts'

/** Records the traffic of a lab network's bridge with tcpdump. */
export class PacketCapture {
  private readonly file: string
  private child: ChildProcess | undefined
  private log = ''

  constructor(file: string) {
    this.file = file
  }

  /** @param filter in the syntax of pcap-filter(7) */
  async start(namespace: string, filter: string): Promise<void> {
    const options = [
      '--interface=br0',
      '--buffer-size=65536',
      '--relinquish-privileges=root',
      '-w',
      this.file,
    ]
    this.child = spawn('ip', ['netns', 'exec', namespace, 'tcpdump', ...options, filter])
    this.child.stderr!.on('data', (chunk) => {
      this.log += chunk
    })
    await until('tcpdump listens', () => {
      if (this.log.includes('listening on')) return true
      throw new Error(this.log)
    })
  }

  /** Searches the packets that have been written so far. */
  contains(text: string): boolean {
    return readFileSync(this.file).includes(text)
  }

  async stop(): Promise<void> {
    const { child } = this
    if (child) await endChild(child, () => child.kill('SIGINT'))
  }

  /** Stops, and returns the packets. Throws if any was dropped, because it could have held anything. */
  async finish(): Promise<Buffer> {
    await this.stop()
    await until('tcpdump has printed its counts', () => this.log.includes('dropped by kernel'))
    if (!/^0 packets dropped by kernel/m.test(this.log)) throw new Error(this.log)
    return readFileSync(this.file)
  }
}
