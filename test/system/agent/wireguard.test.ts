import { execFileSync, spawn } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { findExecutable } from '../../../src/base/platform/native/spawn.ts'
import { createLinuxWireguardTable } from '../../../src/collect/linux/l3/wireguard.ts'
import type { ExecSource } from '../../../src/tables/core/source-definitions.ts'
import { skip } from '../../setup/skip.ts'

const POLL = { timeout: 30_000, interval: 250 }

/** Creates a network namespace with its own /run. It and its processes end with the test. */
async function createSandbox(): Promise<(...argv: readonly string[]) => string> {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  if (!['wg', 'wireguard-go', 'ping'].every((program) => findExecutable(program, process.env)))
    skip('needs wireguard-tools, wireguard-go and ping')
  const flags = ['--net', '--mount', '--pid', '--fork', '--kill-child']
  const init = 'mount -t tmpfs tmpfs /run && read -r pid _ </proc/self/stat && echo $pid && exec cat'
  const child = spawn('unshare', [...flags, 'sh', '-c', init], { stdio: ['pipe', 'pipe', 'inherit'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  const { value } = await child.stdout[Symbol.asyncIterator]().next()
  if (!value) skip('needs to be allowed to make namespaces')
  return (...argv) =>
    execFileSync('nsenter', ['--net', '--mount', '--pid', `--target=${Number(String(value))}`, ...argv], {
      encoding: 'utf8',
    })
}

/** The control socket of the far end is visible, but its interface is in another namespace. */
const SETUP = `
cd /run; umask 077; ip link set lo up
for key in a b; do wg genkey >$key; wg pubkey <$key >$key.pub; done; wg genpsk >psk
ip netns add far
ip link add near0 up type veth peer name far0 netns far
ip addr add 192.0.2.1/24 dev near0; ip -n far addr add 192.0.2.2/24 dev far0; ip -n far link set far0 up
wireguard-go wg0 >/dev/null 2>&1; wireguard-go wg9 >/dev/null 2>&1
nsenter --net=/run/netns/far wireguard-go wg1 >/dev/null 2>&1
wg set wg0 private-key a listen-port 51820 fwmark 7 peer $(cat b.pub) preshared-key psk \\
  endpoint 192.0.2.2:51821 allowed-ips 10.200.0.2/32,10.2.0.0/24
wg set wg1 private-key b listen-port 51821 peer $(cat a.pub) preshared-key psk allowed-ips 10.200.0.1/32
ip addr add 10.200.0.1/24 dev wg0; ip link set wg0 up
ip -n far addr add 10.200.0.2/24 dev wg1; ip -n far link set wg1 up`

it('reads the peers of wireguard-go without any key, from idle through up to down', async () => {
  const run = await createSandbox()
  const sh = (script: string) => run('sh', '-ec', script).trim()
  sh(SETUP)
  const table = createLinuxWireguardTable()
  const readSource = () => run(...(table.sources[0] as ExecSource).argv)
  let skippedMs = 0
  const poll = () => table.parse([readSource()], Date.now() + skippedMs)
  const keyId = sh('sha256sum </run/a.pub | cut -c-12')
  const peer = sh('sha256sum </run/b.pub | cut -c-12')

  expect(poll()).toEqual([
    {
      ...{ interface: 'wg0', peer, state: 'idle', endpoint: '192.0.2.2', endpointPort: 51821 },
      ...{ allowedIps: ['10.2.0.0/24', '10.200.0.2/32'], lastHandshake: null, keepalive: null },
      ...{ hasPresharedKey: true, keyId, listenPort: 51820, fwmark: 7 },
    },
    expect.objectContaining({ interface: 'wg9', peer: null, keyId: null }),
  ])
  for (const secret of ['a', 'psk']) expect(readSource()).not.toContain(sh(`cat /run/${secret}`))

  const pingAndPoll = () => {
    sh('ping -c 1 -W 0.3 -s 500 10.200.0.2 || :')
    return poll()[0]!.state
  }
  await expect.poll(pingAndPoll, POLL).toBe('up')
  sh('ip -n far link set wg1 down')
  const pollLater = () => {
    skippedMs += 5000
    return pingAndPoll()
  }
  await expect.poll(pollLater, POLL).toBe('down')
  expect(poll()[0]!.lastHandshake).toBe(Number(sh('wg show wg0 latest-handshakes | cut -f2')))
}, 90_000)
