/** Samples the sockets with the V8 flags of src/app/main/netq-agent.ts, and prints the cost. */

import { setFlagsFromString } from 'node:v8'

setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1 --no-turbofan')
const { SOCKET_SAMPLE_INTERVAL_MS, SocketSummary } = await import('../src/agent/sockets/socket-summary.ts')
const { RetransmissionSummary } = await import('../src/agent/sockets/retransmission-summary.ts')
// The agent has loaded it for its other netlink sockets.
await (await import('../src/base/platform/native/ffi.ts')).loadSocketCalls()

const trials = Number(process.argv[2])
const isForFlows = process.argv[3] === 'flows'
const flows = new SocketSummary()
// The worst case: the host keeps retransmitting, and every target is monitored.
const retransmissions = new RetransmissionSummary(undefined, () => performance.now())
const isMonitored = () => true
const cpuBefore = process.cpuUsage()
const bytesBefore = process.memoryUsage.rss()
let addedBytes = 0
for (let trial = 0; trial < trials; trial++) {
  await (isForFlows ? flows.sample([]) : retransmissions.sample(isMonitored))
  addedBytes = Math.max(addedBytes, process.memoryUsage.rss() - bytesBefore)
}
const { user, system } = process.cpuUsage(cpuBefore)
const intervalMs = isForFlows ? SOCKET_SAMPLE_INTERVAL_MS : retransmissions.intervalMs
process.stdout.write(JSON.stringify({ sampleMs: (user + system) / 1000 / trials, intervalMs, addedBytes }))
