import { describe, expect, it } from 'vitest'
import { runCheck } from '../../../support/limits.ts'
import { createSites } from '../../../support/query/edge-network.ts'

const check = (network) => runCheck(network, 'reachability')

describe.for([
  ['ospf', { daemon: 'ospfd' }, { neighborStates: ['Full'] }],
  ['isis', { daemon: 'isisd', level: 'L2' }, { neighborStates: ['Up'], neighborLevels: ['L2'] }],
])('a subnet that %s announces only to a router without an agent', ([table, common, adjacency]) => {
  async function create() {
    const neighbor = { neighbors: ['10.0.1.1'], neighborAddresses: ['10.0.1.1'], ...adjacency }
    const network = createSites()
      .put(table, 'r1', { ...common, interface: 'swp1', type: 'Point-to-point', ...neighbor })
      .put(table, 'r1', { ...common, interface: 'swp2', type: 'Broadcast', passive: true })
    return network.learn()
  }
  const withdraw = (network) => network.drop(table, ({ row }) => row.interface === 'swp2')

  it('is unknown once its interface leaves the protocol, until that is accepted', async () => {
    const network = await create()
    expect((await check(network)).verdict).toBe('passed')
    const result = await check(await withdraw(network).learn())
    expect(result.verdict).toBe('unknown')
    expect(JSON.stringify(result)).toMatch(/no longer runs on r1 swp2, .* route to 192\.168\.1\.0\/24/)
    expect((await network.editBaseline({ accept: 'all' })).accepted).toHaveLength(1)
    expect((await check(network)).verdict).toBe('passed')
  })

  it('is no withdrawal if a monitored router still learns it', async () => {
    const network = withdraw(await create()).route('r2', '192.168.1.0/24', ['10.0.2.1: swp1'], {
      protocol: table,
    })
    expect((await check(network)).verdict).toBe('passed')
  })

  it('is no withdrawal while another interface announces it', async () => {
    const network = withdraw(await create())
    network.link('r1', 'vrrp', { type: 'macvlan', parent: 'swp2' })
    network
      .address('r1', 'vrrp', '192.168.1.254/24')
      .put(table, 'r1', { ...common, interface: 'vrrp', passive: true })
    expect(JSON.stringify(await check(network))).not.toMatch(/no longer runs/)
  })

  it('is left to the check of the protocol if that has stopped', async () => {
    const network = (await create()).drop(table, () => true)
    expect(JSON.stringify(await check(network))).not.toMatch(/no longer runs/)
  })
})
