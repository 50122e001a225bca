import { isDeepStrictEqual } from 'node:util'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { createLabAgent } from '../../cluster/synthetic-agent.ts'
import type { AgentSettings } from './agent-settings.ts'

export const CANARY_HOST = 'canary'
export const STORM_HOST = 'storm'
export const LEAF_HOST = 'leaf'
export const SWITCH_HOSTS: readonly string[] = [CANARY_HOST, STORM_HOST, LEAF_HOST]
export const SWITCH_PORTS = 256
/** This port never fails. */
export const STEADY_PORT = 'swp0'

/** Consecutive host routes; see `formatRoutePrefix`. */
export interface RouteRange {
  readonly first: number
  readonly count: number
  /** The number of next hops of each route, which sets the size of its row. */
  readonly nexthops: number
}

export interface SwitchState {
  readonly downPorts: readonly number[]
  /** That of `STEADY_PORT`. */
  readonly mtu: number
  readonly routes: readonly RouteRange[]
}

export const INITIAL_SWITCH_STATE: SwitchState = { downPorts: [], mtu: 1500, routes: [] }

export const formatRoutePrefix = (index: number): string => `100.64.${index >> 8}.${index & 255}/32`

/** Runs a real agent whose ports and routes follow the `SwitchState` in each message from the parent. */
export function runSwitch({ host, root, servers }: AgentSettings): void {
  let state = INITIAL_SWITCH_STATE
  const agent = createLabAgent({
    ...{ host, root, servers, heartbeatMs: 1000, observer: {}, logLevel: 'info' },
    createSource({ onRows }) {
      const emit = (table: Table, rows: readonly Row[]) => {
        const blank = Object.fromEntries(table.fields.map((field) => [field, null]))
        onRows(
          table,
          rows.map((row) => ({ ...blank, ...row })),
        )
      }
      const readLinks = () => emit(findTable('link')!, listLinks(state))
      const readAll = () => {
        readLinks()
        if (state.routes.length > 0) emit(findTable('route')!, state.routes.flatMap(listRoutes))
      }
      process.on('message', (message) => {
        const { routes } = state
        state = message as SwitchState
        // Comparing a leak's routes at each change of a port would starve the agent on a busy machine.
        if (isDeepStrictEqual(routes, state.routes)) readLinks()
        else readAll()
      })
      return { start: readAll, readAll, stop: async () => {} }
    },
  })
  agent.start()
}

function listLinks({ downPorts, mtu }: SwitchState): Row[] {
  return Array.from({ length: SWITCH_PORTS }, (_, i) => ({
    interface: `swp${i}`,
    type: 'swp',
    state: downPorts.includes(i) ? 'down' : 'up',
    adminState: 'up',
    vrf: 'default',
    mtu: i === 0 ? mtu : INITIAL_SWITCH_STATE.mtu,
  }))
}

function listRoutes({ first, count, nexthops }: RouteRange): Row[] {
  const hops = Array.from({ length: nexthops }, (_, i) => `192.0.2.${i + 1}: ${STEADY_PORT}`)
  return Array.from({ length: count }, (_, i) => ({
    vrf: 'default',
    prefix: formatRoutePrefix(first + i),
    type: 'unicast',
    metric: 20,
    origin: false,
    protocol: 'bgp',
    nexthops: hops,
  }))
}
