import { expect, it } from 'vitest'
import type { ExpectedCable } from '../../../src/settings/blueprint/schema.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../support/query/fake-reader.ts'

const neighbor = (hostname: string, localPort: string, peerHostname: string, peerInterface: string) =>
  stored(hostname, { interface: localPort, peerHostname, peerInterface })
const port = (hostname: string, name: string, macAddress: string) =>
  stored(hostname, { interface: name, macAddress })
const cables: readonly ExpectedCable[] = [
  ['leaf01', 'swp51', 'spine01', 'swp1'],
  ['leaf02', 'swp51', 'spine01', 'swp2'],
  ['leaf01', 'swp1', 'server01', '44:38:39:00:00:11'],
]

async function check(
  lldp: ReturnType<typeof neighbor>[],
  blueprint: readonly ExpectedCable[] | null = cables,
  silent = '',
) {
  const hosts = ['leaf01', 'leaf02', 'spine01'].map((name) =>
    agent(name, name === silent ? { seen: NOW - HOUR } : {}),
  )
  const link = [port('spine01', 'swp2', '44:38:39:00:00:22'), port('leaf01', 'swp1', '44:38:39:00:00:01')]
  const request = { question: 'check-topology', args: { json: true } } as const
  const { body, exit, warnings } = await show(
    request,
    new FakeReader(hosts, { lldp, link }),
    NOW,
    undefined,
    [],
    undefined,
    {
      blueprint: async () => blueprint ?? undefined,
    },
  )
  return { ...JSON.parse(body), exit, codes: warnings.map(({ code }) => code) }
}

const correct = [
  neighbor('leaf01', 'swp51', 'spine01.example.com', 'swp1'),
  neighbor('spine01', 'swp1', 'leaf01', 'swp51'),
  neighbor('leaf02', 'swp51', 'SPINE01', '44:38:39:00:00:22'),
  neighbor('spine01', 'swp2', 'leaf02', 'swp51'),
  neighbor('leaf01', 'swp1', 'server01', '44:38:39:00:00:11'),
]

it('passes if the cabling matches the blueprint, however LLDP names the ends', async () => {
  expect(await check(correct)).toMatchObject({ exit: 0, verdict: 'passed', summary: { totalLinkCount: 5 } })
})

it('fails on every end of swapped cables, and shows the actual peer', async () => {
  const swapped = [
    ...[neighbor('leaf01', 'swp51', 'spine01', 'swp2'), neighbor('spine01', 'swp2', 'leaf01', 'swp51')],
    ...[
      neighbor('leaf02', 'swp51', 'spine01', 'swp1'),
      neighbor('spine01', 'swp1', 'leaf02', 'swp51'),
      correct[4]!,
    ],
  ]
  const { exit, failedNodes } = await check(swapped)
  expect(exit).toBe(1)
  expect(failedNodes).toMatchObject([
    {
      hostname: 'leaf01',
      interface: 'swp51',
      peerInterface: 'swp1',
      reason: 'miscabled: connected to spine01 swp2',
    },
    { hostname: 'leaf02', interface: 'swp51', reason: 'miscabled: connected to spine01 swp1' },
    { hostname: 'spine01', interface: 'swp1', reason: 'miscabled: connected to leaf02 swp51' },
    { hostname: 'spine01', interface: 'swp2', reason: 'miscabled: connected to leaf01 swp51' },
  ])
})

it('fails for a missing cable, and is unknown if the cable cannot be verified', async () => {
  expect(await check(correct.slice(2))).toMatchObject({
    failedNodes: [
      { hostname: 'leaf01', interface: 'swp51', reason: 'no LLDP neighbor' },
      { hostname: 'spine01', interface: 'swp1' },
    ],
  })
  // A server need not run LLDP.
  expect(await check(correct.slice(0, 4))).toMatchObject({
    exit: 2,
    failedNodes: [],
    unknownNodes: [{ hostname: 'leaf01', interface: 'swp1', peerHostname: 'server01' }],
  })
  const beyond: ExpectedCable = ['server02', 'eth0', 'server03', 'eth0']
  expect(await check(correct, [...cables, beyond])).toMatchObject({
    exit: 2,
    unknownNodes: [{ hostname: 'server02', reason: 'no agent with this hostname' }],
  })
  expect(await check(correct.slice(0, 2), cables.slice(0, 1), 'spine01')).toMatchObject({
    unknownNodes: [{ hostname: 'spine01' }],
  })
})

it('warns and does not pass without a blueprint', async () => {
  expect(await check(correct, null)).toMatchObject({ exit: 2, codes: ['no-blueprint'] })
})
