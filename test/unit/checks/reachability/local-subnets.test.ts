import { describe, expect, it } from 'vitest'
import { runCheck } from '../../../support/limits.ts'
import { leafSpine, traceJson } from '../../query/trace/helpers.ts'

/** Gives the loopback of leaf01 a subnet that covers that of leaf02. */
async function widenLoopback(...rules) {
  const network = await leafSpine().learn()
  return network
    .rules('leaf01', ...rules)
    .put('rule', 'leaf01', { version: 4, priority: 32767, packets: 'from all', action: 'lookup default' })
    .put('address', 'leaf01', { address: '10.0.0.11/28', interface: 'lo', vrf: 'default' })
    .route('leaf01', '10.0.0.0/28', ['lo'], { type: 'local', protocol: 'kernel' })
}

describe('a subnet on a loopback', () => {
  it('gives way to a longer route while the kernel has its initial rules', async () => {
    const network = await widenLoopback()
    const { paths } = await traceJson(network, '10.0.0.12', '10.0.0.11')
    expect(paths.map(({ hops }) => hops.at(-1).hostname)).toEqual(['leaf02', 'leaf02'])
    expect(paths[0].unverified).toMatch(/if its policy rules have ever changed/)
    expect((await runCheck(network, 'reachability')).verdict).toBe('passed')
  })

  it('hides the other nodes in it once there is another rule', async () => {
    const network = await widenLoopback(['from 192.0.2.0/24', 'lookup 100'])
    const reason = 'leaf01 has all of 10.0.0.0/28 on its loopback, and so takes the packets for leaf02'
    expect((await traceJson(network, '10.0.0.12', '10.0.0.11')).paths[0].unverified).toBe(reason)
    expect((await traceJson(network, '10.0.0.11', '10.0.0.12', { bidir: true })).verdict).toBe('dropped')
    expect((await runCheck(network, 'reachability')).reasons).toEqual([reason])
  })
})
