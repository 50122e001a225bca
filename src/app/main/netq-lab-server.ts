import { once } from 'node:events'
import { setFlagsFromString } from 'node:v8'
import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { optimizeOnlyHotCode } from '../../base/platform/daemon/optimization.ts'
import { createLog } from '../../base/platform/log.ts'
import { LabServerDaemon } from '../netq-lab-server.ts'

// As in cts-auth and netqd.
setFlagsFromString('--heap-growing-percent=40')
optimizeOnlyHotCode()

// `netq watch lab` writes to this pipe once the nodes have reported, and closes it to stop the server.
const nodesReported = once(process.stdin, 'data')
process.stdin.on('end', () => process.kill(process.pid, 'SIGTERM'))
runDaemon(createLog('netq-lab-server'), (deps) => new LabServerDaemon({ ...deps, nodesReported }))
