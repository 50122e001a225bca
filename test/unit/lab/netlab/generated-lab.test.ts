import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { toNodeFacts } from '../../../../lab/netlab/facts.ts'
import { readGeneratedLab, surveyLab } from '../../../../lab/netlab/generated-lab.ts'
import { parseOptions } from '../../../../lab/netlab/options.ts'
import { parseStatedPings } from '../../../../lab/netlab/stated-pings.ts'

function writeLab({ kind = 'linux', script = 'true' } = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'lab-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const binds = ['second', 'first'].map((name, i) => `node_files/gw/${name}:/etc/config/${i}.sh`)
  const files = {
    'clab.yml': stringify({
      mgmt: { 'ipv4-subnet': '198.51.100.0/24' },
      topology: {
        nodes: { gw: { kind, binds }, pc: { kind: 'linux' }, lan: { kind: 'bridge' } },
        links: [{ endpoints: ['gw:eth1', 'lan:p1'] }, { endpoints: ['pc:eth1', 'lan:p2'] }],
      },
    }),
    'netlab.snapshot.yml': stringify({
      nodes: { gw: {}, pc: { role: 'host', clab: { config_templates: [{ source: 'setup', mode: 'ns' }] } } },
    }),
    'node_files/gw/first': script,
    'node_files/gw/second': 'true',
    'node_files/pc/setup': 'true',
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), text)
  }
  return directory
}

test('a lab has its scripts in the order of the binds, and its bridges apart from the nodes', () => {
  const { nodes, bridges } = readGeneratedLab(writeLab())
  expect(nodes.map(({ name, isHost, scripts }) => [name, isHost, ...scripts.keys()])).toEqual([
    ['gw', false, 'second', 'first'],
    ['pc', true, 'setup'],
  ])
  expect(bridges).toEqual(['lan'])
})

test('a VRF needs the own kernel unless it is for management, and another kind of node cannot run', () => {
  expect(surveyLab(writeLab({ script: 'ip link add mgmt type vrf table 9' })).needsOwnKernel).toBe(false)
  expect(surveyLab(writeLab({ script: 'ip link add shop type vrf table 9' })).needsOwnKernel).toBe(true)
  expect(() => surveyLab(writeLab({ kind: 'srl' }))).toThrow('gw needs the image of the kind srl')
})

test('stated pings take their addresses from the nodes', () => {
  const nodes = { a: { ports: [{ ip: '10.0.0.1/24' }, { ip: '10.0.1.1/24' }] } }
  const parse = (...steps) =>
    parseStatedPings(
      steps.map((step) => ({ name: 'step', nodes: ['a'], ...step })),
      nodes,
    ).map(({ args, mustFail }) => [args.join(' '), mustFail])
  const apart = { plugin: "ping('b',af='ipv6',expect='fail')" }
  expect(parse({ plugin: 'ping(nodes.a.ports[-1].ip,src=node.ports[0].ip)' }, apart)).toEqual([
    ['-I 10.0.0.1 10.0.1.1', false],
    ['-6 b', true],
  ])
  expect(parse({ config: {} }, apart, { plugin: 'other()' })).toEqual([])
  expect(() => parse({ plugin: 'ping(nodes.c.ip)' })).toThrow('nodes.c.ip, which is no address')
})

test('a shared address is not pinged, and one that an unnumbered port repeats is', () => {
  const toInterfaces = (addresses) =>
    Object.entries(addresses).map(([ifname, local]) => ({ ifname, addr_info: [{ local, scope: 'global' }] }))
  const interfaces = new Map([
    ['a', toInterfaces({ eth0: '198.51.100.2', eth1: '10.9.0.1', lo: '10.9.0.1', gw: '10.1.0.254' })],
    ['b', toInterfaces({ lo: '10.9.0.2', eth1: '10.2.0.1', gw: '10.1.0.254' })],
  ])
  expect(toNodeFacts([{ name: 'a' }, { name: 'b' }], interfaces)).toMatchObject([
    { endpoints: ['10.9.0.1'], otherAddresses: [] },
    { endpoints: ['10.9.0.2'], otherAddresses: ['10.2.0.1'] },
  ])
  expect(toNodeFacts([{ name: 'b' }], interfaces, ['10.2.0.1'])[0].endpoints).toEqual([
    '10.9.0.2',
    '10.2.0.1',
  ])
})

test.each([
  [[], 'the directory of the labs is missing'],
  [['labs', '--jobs', '0'], '--jobs needs a number from 1 to 99, but got "0"'],
  [['labs', '--replay', '--out', 'x'], '--replay takes no other option'],
])('the words %j are refused', (words, message) => {
  expect(parseOptions(words)).toBe(message)
})
