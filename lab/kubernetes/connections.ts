import { expectSuccess } from '../cluster/form.ts'
import type { LabNode } from '../fabric/node.ts'
import { SERVICE_PORT } from './services.ts'

/** The rarest path carries one connection in eight, so all of these miss it once in 5,000 rounds. */
const CONNECTION_COUNT = 64
/** Less than the first retransmission, whose SYN may take another path. */
const HANDSHAKE_TIMEOUT_MS = 800

/** After the timer, the script polls once more, so that a starved process does not count a loss. */
const CLIENT_SCRIPT = `
const ask = () => new Promise((resolve) => {
  const socket = require('node:net').connect(${SERVICE_PORT}, process.argv[1])
  setTimeout(() => setImmediate(() => socket.connecting && socket.destroy()), ${HANDSHAKE_TIMEOUT_MS}).unref()
  socket.on('data', (name) => resolve(String(name))).on('error', () => {}).on('close', () => resolve(null))
})
Promise.all(Array.from({ length: ${CONNECTION_COUNT} }, ask)).then((all) => console.log(JSON.stringify(all)))`

export interface ConnectionResult {
  /** The sorted names of the pods that answered. */
  readonly pods: readonly string[]
  readonly lostCount: number
}

/** Opens enough TCP connections to a service address to take every path. */
export async function openConnections(client: LabNode, address: string): Promise<ConnectionResult> {
  const out = await expectSuccess(client.run(process.execPath, '--eval', CLIENT_SCRIPT, address))
  const answers: (string | null)[] = JSON.parse(out)
  const names = answers.filter((name) => name !== null)
  return { pods: [...new Set(names)].sort(), lostCount: answers.length - names.length }
}
