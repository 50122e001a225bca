import { expect, test } from 'vitest'
import { CABLE_BALANCE_TABLES, listCableBalances } from '../../../../src/network/loss/cable-balances.ts'
import { NetworkState } from '../../../../src/network/state/network-state.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { healthy, NOW } from '../../../support/query/fake-reader.ts'

const createNetwork = () =>
  new FakeNetwork().node('spine01').node('leaf01').cableBalance('spine01:swp1', 'leaf01:swp51', 'lossy', 1, 5)

async function list(network: FakeNetwork) {
  const agents = [...network.agents.values()]
  return listCableBalances(
    await NetworkState.load(CABLE_BALANCE_TABLES, network.reader(), agents, healthy, NOW),
  )
}

test('lists the directions that have a well-formed row', async () => {
  const network = createNetwork().put('cable-balance', 'spine01', { interface: 'swp1', state: 'normal' })
  expect(await list(network)).toEqual([
    {
      sender: { hostname: 'spine01', port: 'swp1' },
      receiver: { hostname: 'leaf01', port: 'swp51' },
      state: 'lossy',
      lossPercent: 1,
      since: 5,
    },
  ])
})

test.each(['spine01', 'leaf01'])('has no verdict while %s is silent', async (hostname) => {
  expect(await list(createNetwork().silent(hostname))).toEqual([])
})
