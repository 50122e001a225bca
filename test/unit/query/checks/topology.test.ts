import { expect, it } from 'vitest'
import type { ExpectedCable } from '../../../../src/text/net/cable.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const heard = (hostname: string, own: string, peerHostname: string, peerInterface: string) =>
  stored(hostname, { interface: own, peerHostname, peerInterface })
const port = (hostname: string, name: string, macAddress: string) =>
  stored(hostname, { interface: name, macAddress })
const cables: readonly ExpectedCable[] = [
  ['leaf01', 'swp51', 'spine01', 'swp1'],
  ['leaf02', 'swp51', 'spine01', 'swp2'],
  ['leaf01', 'swp1', 'server01', '44:38:39:00:00:11'],
]

async function check(
  lldp: ReturnType<typeof heard>[],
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

const right = [
  heard('leaf01', 'swp51', 'spine01.example.com', 'swp1'),
  heard('spine01', 'swp1', 'leaf01', 'swp51'),
  heard('leaf02', 'swp51', 'SPINE01', '44:38:39:00:00:22'),
  heard('spine01', 'swp2', 'leaf02', 'swp51'),
  heard('leaf01', 'swp1', 'server01', '44:38:39:00:00:11'),
]

it('cables that are where the blueprint has them have passed, by whatever names LLDP has for their ends', async () => {
  expect(await check(right)).toMatchObject({ exit: 0, verdict: 'passed', summary: { totalLinkCount: 5 } })
})

it('swapped cables have failed at each end, with where they lead to', async () => {
  const swapped = [
    ...[heard('leaf01', 'swp51', 'spine01', 'swp2'), heard('spine01', 'swp2', 'leaf01', 'swp51')],
    ...[heard('leaf02', 'swp51', 'spine01', 'swp1'), heard('spine01', 'swp1', 'leaf02', 'swp51'), right[4]!],
  ]
  const { exit, failedNodes } = await check(swapped)
  expect(exit).toBe(1)
  expect(failedNodes).toMatchObject([
    { hostname: 'leaf01', interface: 'swp51', peerInterface: 'swp1', reason: 'it leads to spine01 swp2' },
    { hostname: 'leaf02', interface: 'swp51', reason: 'it leads to spine01 swp1' },
    { hostname: 'spine01', interface: 'swp1', reason: 'it leads to leaf02 swp51' },
    { hostname: 'spine01', interface: 'swp2', reason: 'it leads to leaf01 swp51' },
  ])
})

it('a cable that is not there has failed, and one of which nobody can tell is not judged', async () => {
  expect(await check(right.slice(2))).toMatchObject({
    failedNodes: [
      { hostname: 'leaf01', interface: 'swp51', reason: 'nobody is heard there by LLDP' },
      { hostname: 'spine01', interface: 'swp1' },
    ],
  })
  // A server need not speak LLDP.
  expect(await check(right.slice(0, 4))).toMatchObject({
    ...{ exit: 2, failedNodes: [] },
    unknownNodes: [{ hostname: 'leaf01', interface: 'swp1', peerHostname: 'server01' }],
  })
  const beyond: ExpectedCable = ['server02', 'eth0', 'server03', 'eth0']
  expect(await check(right, [...cables, beyond])).toMatchObject({
    exit: 2,
    unknownNodes: [{ hostname: 'server02', reason: 'no agent has this name' }],
  })
  expect(await check(right.slice(0, 2), cables.slice(0, 1), 'spine01')).toMatchObject({
    unknownNodes: [{ hostname: 'spine01' }],
  })
})

it('without a blueprint nothing has passed, and it is said how to add one', async () => {
  expect(await check(right, null)).toMatchObject({ exit: 2, codes: ['no-blueprint'] })
})
