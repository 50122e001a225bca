import { expect, it } from 'vitest'
import { parseIntentFile } from '../../../src/admin/uploads/intent-file.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'

const IPV4 = '10.0.0.53/32 default'
const OTHER = '10.0.1.1/32 default'
const IPV6 = 'fd00::53/128 default'
const RED = '10.0.0.53/32 red'

it.each([
  ['{from: dns01, reach: 10.0.0.53}', [IPV4, OTHER, IPV6, RED]],
  ['{anycast: 10.0.0.53}', [OTHER, IPV6]],
  ['{anycast: 10.0.0.53, vrf: red}', [IPV4, OTHER, IPV6]],
  ['{anycast: [10.0.0.0/24, "FD00::0053"]}', [OTHER]],
  ['{anycast: "::/0"}', [IPV4, OTHER, RED]],
])('with the rule %s, the duplicates are %j', async (rule, expected) => {
  const network = new FakeNetwork()
  for (const hostname of ['dns01', 'dns02']) {
    network.node(hostname)
    for (const [address, vrf] of [IPV4, OTHER, IPV6, RED].map((text) => text.split(' ')))
      network.address(hostname, 'lo', address!, vrf)
  }
  const { rules } = await parseIntentFile('intent.yml', `rules: {dns: ${rule}}`)
  const request = { question: 'check-addresses', args: { json: true } } as const
  const { body } = await show(request, network.reader(), NOW, undefined, [], undefined, {
    intent: async () => rules,
  })
  const failed: Record<string, string>[] = JSON.parse(body).failedNodes
  expect(new Set(failed.map(({ address, vrf }) => `${address} ${vrf}`))).toEqual(new Set(expected))
})
