/** Samples the sockets with the V8 flags of src/cmd/netq-agent.ts, and prints the cost. */

import { setFlagsFromString } from 'node:v8'

setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1 --no-turbofan')
const { SocketSummary } = await import('../src/agent/sockets/socket-summary.ts')
// The agent has loaded it for its other netlink sockets.
await (await import('../src/platform/native/ffi.ts')).loadSocketCalls()

const [summary, trials] = [new SocketSummary(), Number(process.argv[2])]
const [cpuBefore, bytesBefore] = [process.cpuUsage(), process.memoryUsage.rss()]
let addedBytes = 0
for (let trial = 0; trial < trials; trial++) {
  await summary.sample([])
  addedBytes = Math.max(addedBytes, process.memoryUsage.rss() - bytesBefore)
}
const { user, system } = process.cpuUsage(cpuBefore)
process.stdout.write(JSON.stringify({ sampleMs: (user + system) / 1000 / trials, addedBytes }))
