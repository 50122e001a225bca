import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { skip } from '../../setup/skip.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { listTlsSettings } from '../../support/redis-tls.ts'
import { until } from '../../support/until.ts'

const CHILD = resolve(import.meta.dirname, 'vrf-child.ts')
/** Both servers use this address, each in its own network. */
const ADDRESS = '10.99.7.1'
const IPV6_ADDRESS = 'fd99:7::1'

const ip = (...args: string[]) => execFileSync('ip', args, { stdio: 'pipe' })

beforeEach(() => {
  const reason = findNetworkBlocker()
  if (reason) skip(reason)
})

/** Creates a namespace that is deleted after the test. */
function namespace(name: string): string {
  const full = `nqt-${process.env.NETQ_TEST_RUN}-${name}`
  ip('netns', 'add', full)
  onTestFinished(() => void ip('netns', 'delete', full))
  ip('-n', full, 'link', 'set', 'lo', 'up')
  return full
}

/** Runs a program in a namespace until the test ends. */
function spawnIn(name: string, ...argv: string[]) {
  const child = spawn('ip', ['netns', 'exec', name, ...argv], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(async () => {
    if (child.exitCode !== null || child.signalCode !== null) return
    child.kill('SIGKILL')
    await once(child, 'exit')
  })
  return child
}

/**
 * Creates a VRF and returns its name. Without kernel VRF support, returns the device, which can be bound the
 * same way.
 */
function makeVrf(node: string, device: string): string {
  try {
    ip('-n', node, 'link', 'add', 'mgmt', 'type', 'vrf', 'table', '1001')
  } catch {
    return device
  }
  ip('-n', node, 'link', 'set', 'mgmt', 'up')
  ip('-n', node, 'link', 'set', device, 'master', 'mgmt')
  return 'mgmt'
}

test('Redis and netqd connections use the configured VRF, and a missing VRF is reported', async () => {
  const directory = createTempDir()
  const node = namespace('vrf-node')
  for (const name of ['plain', 'mgmt']) {
    const server = namespace(`vrf-${name}`)
    ip('-n', node, 'link', 'add', `to-${name}`, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', server)
    ip('-n', server, 'addr', 'add', `${ADDRESS}/24`, 'dev', 'eth0')
    ip('-n', server, 'link', 'set', 'eth0', 'up')
    ip('-n', node, 'addr', 'add', '10.99.7.2/24', 'dev', `to-${name}`)
    ip('-n', node, 'link', 'set', `to-${name}`, 'up')
    ip('-n', server, 'addr', 'add', `${IPV6_ADDRESS}/64`, 'dev', 'eth0', 'nodad')
    const tls = listTlsSettings(directory, REDIS_PORT).flatMap((line) => `--${line}`.split(' '))
    spawnIn(server, 'redis-server', ...tls, '--save', '', '--protected-mode', 'no')
    const netqd = spawnIn(server, process.execPath, CHILD, 'serve', name, join(directory, name))
    await once(netqd.stdout, 'data')
    await until(`Redis in ${name} responds`, async () => {
      ip('netns', 'exec', server, 'redis-cli', '--tls', '--insecure', 'set', 'name', name)
      return true
    })
  }
  const vrf = makeVrf(node, 'to-mgmt')
  // Added last, because joining a VRF removes an interface's IPv6 addresses.
  for (const device of ['to-plain', 'to-mgmt'])
    ip('-n', node, 'addr', 'add', 'fd99:7::2/64', 'dev', device, 'nodad')
  const ask = (vrfName: string, address = ADDRESS) => {
    const argv = ['netns', 'exec', node, process.execPath, CHILD, 'ask', vrfName, address, directory]
    return JSON.parse(execFileSync('ip', argv, { encoding: 'utf8' })) as unknown
  }
  expect(ask('default')).toEqual(['plain', 'plain'])
  expect(ask(vrf)).toEqual(['mgmt', 'mgmt'])
  expect(ask(vrf, IPV6_ADDRESS)).toEqual(['mgmt', 'mgmt'])
  const missing = 'cannot be reached: VRF nowhere does not exist on this node'
  expect(ask('nowhere')).toEqual([
    `${ADDRESS}:${REDIS_PORT} ${missing}`,
    expect.stringContaining(`Query to ${ADDRESS} failed: ${missing}`),
  ])
})
