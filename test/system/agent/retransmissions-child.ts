/** Runs in its own network namespace. Breaks and repairs real TCP traffic, and prints what was reported. */

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { RetransmissionSummary } from '../../../src/agent/sockets/retransmission-summary.ts'
import { TCP_STATES, visitTcpSockets } from '../../../src/base/platform/native/tcp-sockets.ts'
import {
  encodeMonitoredAddresses,
  parseMonitoredAddresses,
} from '../../../src/protocol/agent/monitored-addresses.ts'
import { until } from '../../support/until.ts'

const TARGETS = {
  healthy: '10.0.0.2',
  lossy: '10.0.0.3',
  blackHole: '10.0.0.4',
  notReading: '10.0.0.5',
  dead: '10.0.0.6',
  lossyIpv6: 'fd00::3',
}
const OUTSIDE = '10.0.0.9'
const PORT = 5000
const SAMPLE_PAUSE_MS = 150

const run = (program: string, ...args: string[]) => execFileSync(program, args, { encoding: 'utf8' })

run('ip', 'link', 'set', 'lo', 'up', 'mtu', '1500')
for (const address of ['10.0.0.1/24', 'fd00::1', 'fd00::3']) run('ip', 'address', 'add', address, 'dev', 'lo')
run(
  'nft',
  `table inet wire {
    chain dead { type filter hook input priority 0; ip daddr ${TARGETS.dead} drop; }
    chain faults { type filter hook input priority 0; }
  }`,
)
const server = createServer((socket) => socket.localAddress?.endsWith(TARGETS.notReading) || socket.resume())
await once(server.listen(PORT), 'listening')
const clients = [...Object.values(TARGETS), OUTSIDE].flatMap((host): Socket[] => {
  const localAddress = host.includes(':') ? 'fd00::1' : '10.0.0.1'
  return Array.from({ length: 4 }, () => connect({ host, port: PORT, localAddress, noDelay: true }))
})
const traffic = setInterval(() => {
  for (const client of clients) if (!client.writableNeedDrain) client.write(Buffer.alloc(4000))
}, 10)

const isMonitored = parseMonitoredAddresses(encodeMonitoredAddresses(Object.values(TARGETS)))
const summary = new RetransmissionSummary()
const reported = new Set<string>()
async function countLossyRows(): Promise<number> {
  await delay(SAMPLE_PAUSE_MS)
  const rows = (await summary.sample(isMonitored)).filter(({ kind }) => kind === 'lossy')
  for (const { source, target } of rows) reported.add(`${source} ${target}`)
  return rows.length
}

await countLossyRows()
run(
  'nft',
  `table inet wire { chain faults {
    ip daddr { ${TARGETS.lossy}, ${OUTSIDE} } numgen random mod 100 < 3 drop
    ip6 daddr ${TARGETS.lossyIpv6} numgen random mod 100 < 3 drop
    ip daddr ${TARGETS.blackHole} meta length > 1000 drop
  }; }`,
)
await until('the three faults are reported', async () => (await countLossyRows()) >= 3)
run('nft', 'flush chain inet wire faults')
await until('the rows have gone', async () => (await countLossyRows()) === 0)

clearInterval(traffic)
await until('the counters equal those of ss', async () => {
  const own = { sent: 0, retransmitted: 0, bytes: 0, duplicates: 0 }
  await visitTcpSockets(
    TCP_STATES.sending,
    (socket) => {
      const info = socket.readInfo()!
      own.sent += info.sentSegments
      own.retransmitted += info.retransmittedSegments
      own.bytes += info.retransmittedBytes
      own.duplicates += info.duplicateSegments
    },
    { withInfo: true },
  )
  const text = run('ss', '-tin', 'state', 'established')
  const sums = [
    /data_segs_out:(\d+)/g,
    / retrans:\d+\/(\d+)/g,
    /bytes_retrans:(\d+)/g,
    /dsack_dups:(\d+)/g,
  ].map((pattern) => text.matchAll(pattern).reduce((sum, [, count]) => sum + Number(count), 0))
  return sums.join() === Object.values(own).join()
})
process.stdout.write(JSON.stringify([...reported].sort()), () => process.exit())
