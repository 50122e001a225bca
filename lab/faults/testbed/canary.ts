import { linkTable } from '../../../src/tables/link/link.ts'
import { createLabAgent } from '../../cluster/synthetic-agent.ts'
import type { AgentSettings } from './agent-settings.ts'

export const CANARY_HOST = 'canary'
/** Each fault takes another port, because the third of one port would be held back as flapping. */
const PORTS = 200

/** Runs a node whose next port goes down on the message `quiet`, and comes up on `resume`. */
export function runCanary({ host, root, servers }: AgentSettings): void {
  const blank = Object.fromEntries(linkTable.fields.map((field) => [field, null]))
  let count = 0
  let isDown = false
  const toRow = (_: unknown, i: number) => {
    const state = isDown && i === count % PORTS ? 'down' : 'up'
    return { ...blank, interface: `swp${i}`, type: 'swp', state, adminState: 'up', vrf: 'default', mtu: 1500 }
  }
  const agent = createLabAgent({
    ...{ host, root, servers, heartbeatMs: 1000, observer: {} },
    createSource({ onRows }) {
      const readAll = () => onRows(linkTable, Array.from({ length: PORTS }, toRow))
      process.on('message', (message) => {
        isDown = message === 'quiet'
        if (isDown) count++
        readAll()
      })
      return { start: readAll, readAll, stop: async () => {} }
    },
  })
  agent.start()
}
