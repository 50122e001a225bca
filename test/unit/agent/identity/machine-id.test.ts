import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HostnameWatcher } from '../../../../src/agent/hostname-watcher.ts'
import { deriveAgentId, readMachineId } from '../../../../src/agent/identity/machine-id.ts'
import { freshFolder, recordingLog } from '../../../support/agent/helpers.ts'

const image = { 'etc/machine-id': '0123456789abcdef0123456789abcdef' }

function machine(files: Record<string, string>): string {
  const root = freshFolder()
  for (const [name, text] of Object.entries({ ...image, ...files })) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), `${text}\n`)
  }
  return root
}

function card(name: string, ifindex: number, address: string, kind = 0) {
  const at = (file: string) => `sys/class/net/${name}/${file}`
  return { [at('ifindex')]: `${ifindex}`, [at('addr_assign_type')]: `${kind}`, [at('address')]: address }
}

const uuid = (text: string) => ({ 'sys/class/dmi/id/product_uuid': text })
const idOf = (root: string, netqRoot = '/') => deriveAgentId(netqRoot, readMachineId(root), root)

it.each([
  ['the serial number', uuid('a'), uuid('b')],
  [
    'the first card, where a whole series has one serial number',
    { ...uuid('03000200-0400-0500-0006-000700080009'), ...card('eth0', 2, '02:00:00:00:00:01') },
    { ...uuid('03000200-0400-0500-0006-000700080009'), ...card('eth0', 2, '02:00:00:00:00:02') },
  ],
])('76: machines of one image have identities of their own, by %s', (_, one, other) => {
  const [first, second] = [machine(one), machine(other)]
  expect(idOf(first)).not.toBe(idOf(second))
  expect(idOf(first)).toBe(idOf(first))
  // Several agents of one machine are several.
  expect(idOf(first, '/srv/a')).not.toBe(idOf(first, '/srv/b'))
})

it('76: a machine is the same with another card, a virtual one, or a bridge with the lowest of all addresses', () => {
  const own = { ...uuid('a'), ...card('eth0', 2, '02:00:00:00:00:09') }
  const more = { ...card('swp1', 7, '02:00:00:00:00:01'), ...card('br0', 1, '02:00:00:00:00:00', 3) }
  expect(readMachineId(machine({ ...own, ...more }))).toBe(readMachineId(machine(own)))
  expect(readMachineId(machine(card('lo', 1, '00:00:00:00:00:00')))).toBe('')
})

it('a machine with a bond has an identity: the driver keeps a file among the interfaces', () => {
  const own = { ...uuid('a'), ...card('eth0', 2, '02:00:00:00:00:09') }
  const bond = { 'sys/class/net/bonding_masters': 'bond0' }
  expect(readMachineId(machine({ ...own, ...bond }))).toBe(readMachineId(machine(own)))
})

function named(names: string[]) {
  const told: string[] = []
  const log = recordingLog()
  const agent = new HostnameWatcher({
    readHostname: () => (names.length > 1 ? names.shift()! : names[0]!),
    createAgent: (name) => ({
      start: () => void told.push(`start ${name}`),
      stop: async () => void told.push(`stop ${name}`),
    }),
    log,
    intervalMs: 5,
  })
  onTestFinished(() => agent.stop())
  agent.start()
  return { agent, told, log }
}

it('77: an agent goes on under the name that its node gets', async () => {
  const { agent, told, log } = named(['localhost', 'localhost', 'leaf07'])
  await expect.poll(() => told).toEqual(['start localhost', 'stop localhost', 'start leaf07'])
  expect(log.lines).toEqual([
    'WARNING: this node calls itself localhost, as others may: of several of one name the servers take one; name it, or set `hostname` in netq.yml',
    'WARNING: this node was called localhost and is called leaf07: it is reported under that name now',
  ])
  await agent.stop()
  expect(told.at(-1)).toBe('stop leaf07')
})

it.each(['', '(none)'])(
  '77: an agent of a node that is called "%s" waits for a name, and says so',
  async (none) => {
    const { told, log } = named([none, none, 'leaf07'])
    await expect.poll(() => told).toEqual(['start leaf07'])
    expect(log.lines).toEqual([
      'WARNING: this node has no host name yet: nothing is reported until it has one, or netq.yml has `hostname`',
    ])
  },
)
