import { expect, it } from 'vitest'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const session = (hostname: string, state: string) =>
  stored(hostname, { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state })
/** One failed session and one silent leaf. */
const reader = new FakeReader(
  [agent('leaf01'), agent('leaf02'), agent('leaf03', { seen: NOW - HOUR }), agent('spine01')],
  { bgp: [session('leaf01', 'established'), session('leaf02', 'failed')] },
)
const check = (args: Readonly<Record<string, string | true>>) =>
  show({ question: 'check-bgp', args: { numbered: true, ...args } }, reader, NOW)

it('prints the per-test format of NetQ 2.4', async () => {
  const { body, exit } = await check({ include: true, tests: '0' })
  expect(exit).toBe(1)
  expect(body).toBe(`bgp check result summary:

Total nodes   : 4
Checked nodes : 3
Failed nodes  : 1
Rotten nodes  : 1
Warning nodes : 0

Additional summary:
Total Sessions  : 2
Failed Sessions : 1

Session Establishment Test : 0 warnings, 1 error
Address Families Test      : skipped
Hold Time Test             : skipped
Router ID Test             : skipped
Stale-path Time Test       : skipped
Interface MTU Test         : skipped
Policy Test                : skipped
Lost Neighbors Test        : skipped

Session Establishment Test details:
Hostname    VRF      Peer Name    Peer Hostname    Reason           Last Changed
----------  -------  -----------  ---------------  ---------------  --------------
leaf02      default  swp51        spine01          not established  1h:0m:0s

Session Establishment Test unverified:
Hostname    Reason                                      Last Changed
----------  ------------------------------------------  --------------
leaf03      agent is Rotten: no heartbeat for 1h:0m:0s  -
`)
})

it('uses the JSON keys of NetQ 2.4, and does not pass unknown results', async () => {
  const { body } = await check({ json: true, exclude: true, tests: '3' })
  const { tests, ...result } = JSON.parse(body)
  expect(result).toEqual({
    validation: 'bgp',
    verdict: 'failed',
    summary: { checked_cnt: 3, total_cnt: 4, rotten_node_cnt: 1, failed_node_cnt: 1, warn_node_cnt: 0 },
    additional_summary: { total_sessions: 2, failed_sessions: 1 },
    failed_node_set: ['leaf02'],
    rotten_node_set: ['leaf03'],
    warn_node_set: [],
  })
  expect(tests['Session Establishment Test']).toMatchObject({
    passed: false,
    enabled: true,
    warnings: [],
    suppressed_errors: [],
    errors: [{ hostname: 'leaf02', peer_name: 'swp51', peer_hostname: 'spine01', reason: 'not established' }],
    unverified: [{ hostname: 'leaf03' }],
  })
  expect(tests['Address Families Test']).toMatchObject({ passed: false, errors: [] })
  expect(tests['Router ID Test']).toMatchObject({ passed: false, enabled: false })
})

it('rejects explain', async () => {
  await expect(check({ explain: true })).rejects.toMatchObject({ reason: { code: 'numbered-alone' } })
})
