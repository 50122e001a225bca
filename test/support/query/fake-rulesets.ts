import type { Row } from '../../../src/tables/core/table.ts'
import type { FakeNetwork } from './fake-network.ts'

/** A row of the `ruleset` table: a base chain of the table `inet fw`, named after its hook. */
export const toChainRow = (
  hook: string,
  entries: string[],
  type = 'filter',
  devices: string[] | null = null,
): Row => ({
  ...{ kind: 'nftables', family: devices ? 'netdev' : 'inet', tableName: 'fw', type, name: hook },
  ...{ hook, priority: 0, devices, policy: 'accept', entries },
})

export const putChain = (network: FakeNetwork, hostname: string, ...chain: Parameters<typeof toChainRow>) =>
  network.put('ruleset', hostname, toChainRow(...chain))
