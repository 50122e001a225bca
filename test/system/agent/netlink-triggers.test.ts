import { execFileSync, spawn } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { skip } from '../../setup/skip.ts'

const program = join(import.meta.dirname, 'collector-child.ts')
let count = 0

/** Creates a namespace that is deleted after the test. Skips the test if that is not possible. */
function namespace(): string {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  const name = `nqt-${process.env.NETQ_TEST_RUN}-monitor${++count}`
  try {
    execFileSync('ip', ['netns', 'add', name], { stdio: 'pipe' })
  } catch {
    skip('needs ip (iproute2), and to be allowed to make a network namespace')
  }
  onTestFinished(() => void execFileSync('ip', ['netns', 'delete', name]))
  return name
}

interface Line {
  readonly table?: string
  readonly rows?: unknown[]
  readonly at?: number
  readonly log?: string
  readonly stopped?: boolean
  readonly cpuMs?: number
}

/** Starts a collector in the given namespace, or in the test's own. */
async function collector(namespaceName?: string, file = program, tables = ['link', 'address']) {
  const argv = [process.execPath, file]
  const args = namespaceName === undefined ? argv : ['ip', 'netns', 'exec', namespaceName, ...argv]
  const child = spawn(args[0]!, args.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = new Promise((resolve) => child.once('close', resolve))
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await closed
  })
  let text = ''
  child.stdout.on('data', (data) => {
    text += data
  })
  const lines = () =>
    text
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Line)
  const rows = (table: string) => lines().findLast((line) => line.table === table)?.rows
  const stop = async () => {
    child.stdin.end()
    await closed
    return lines().at(-1)!
  }
  for (const table of tables) await expect.poll(() => rows(table)).toBeDefined()
  return { pid: child.pid!, rows, lines, stop }
}

const FAST_POLL = { interval: 10 }

it('collects the links and addresses of this host', async () => {
  const local = await collector()
  expect(local.rows('link')).toContain('lo')
  expect(local.rows('address')).toContain('127.0.0.1')
  expect(await local.stop()).toMatchObject({ stopped: true })
})

it('polls each kind of kernel object on its own trigger', async () => {
  const name = namespace()
  const ip = (...args: string[]) => execFileSync('ip', ['-n', name, ...args])
  const agent = await collector(name)
  ip('link', 'set', 'lo', 'up')
  await expect.poll(() => agent.rows('address'), FAST_POLL).toContain('127.0.0.1')
  ip('link', 'add', 'br0', 'type', 'bridge')
  await expect.poll(() => agent.rows('link'), FAST_POLL).toContain('br0')
  ip('link', 'set', 'br0', 'up')
  ip('address', 'add', '192.0.2.1/24', 'dev', 'br0')
  await expect.poll(() => agent.rows('address'), FAST_POLL).toContain('192.0.2.1')
  ip('route', 'add', '198.51.100.0/24', 'via', '192.0.2.2')
  await expect.poll(() => agent.rows('route'), FAST_POLL).toContain('198.51.100.0/24')
  ip('neigh', 'add', '192.0.2.7', 'lladdr', '02:00:00:00:00:07', 'dev', 'br0')
  await expect.poll(() => agent.rows('neigh'), FAST_POLL).toContain('192.0.2.7')
  execFileSync('bridge', ['-n', name, 'fdb', 'add', '02:00:00:00:00:09', 'dev', 'br0', 'self'])
  await expect.poll(() => agent.rows('fdb'), FAST_POLL).toContain('02:00:00:00:00:09')
  ip('link', 'delete', 'br0')
  await expect.poll(() => [agent.rows('link'), agent.rows('route')], FAST_POLL).toEqual([['lo'], []])
  expect(agent.lines().filter((line) => line.log)).toEqual([])
})

it('polls route churn at a limited rate and sees the final state', async () => {
  const name = namespace()
  const ip = (...args: string[]) => execFileSync('ip', ['-n', name, ...args])
  ip('link', 'set', 'lo', 'up')
  const routes = Array.from({ length: 10_000 }, (_, i) => `route add 10.${i >> 8}.${i & 255}.0/24 dev lo`)
  execFileSync('ip', ['-n', name, '-b', '-'], { input: routes.join('\n') })
  const agent = await collector(name)
  await expect.poll(() => agent.rows('route')?.length).toBe(10_000)
  const countPolls = () => agent.lines().filter((line) => line.table === 'route').length
  const before = countPolls()
  const end = Date.now() + 3000
  for (let i = 0; Date.now() < end; i++) {
    ip('route', i % 2 === 0 ? 'del' : 'add', '10.0.7.0/24', 'dev', 'lo')
    await delay(5)
  }
  ip('route', 'replace', '10.0.7.0/24', 'dev', 'lo')
  ip('route', 'add', '203.0.113.0/24', 'dev', 'lo')
  await expect.poll(() => agent.rows('route')?.includes('203.0.113.0/24')).toBe(true)
  const during = countPolls() - before
  // The 250 ms debounce and the cooldown allow about four polls a second, without starvation.
  expect(during).toBeGreaterThan(0)
  expect(during).toBeLessThan(16)
  const { cpuMs } = await agent.stop()
  console.log(`10,000 routes, 3 s of churn: ${during} polls, ${cpuMs} ms of CPU time in total`)
})

it('follows sysctls, bridge ports, flood lists, route MTUs, nftables and qdiscs without a periodic poll', async () => {
  const name = namespace()
  const run = (script: string) =>
    execFileSync('ip', ['netns', 'exec', name, 'sh', '-ec', script], { stdio: 'pipe' })
  run(`ip link add swp1 up type veth peer name swp2; ip link set swp2 up; ip address add 192.0.2.1/24 dev swp1
    ip link add br0 up type bridge; ip link add vni10 up master br0 type vxlan id 10 dstport 4789
    echo 0 >/proc/sys/net/ipv4/ip_forward`)
  const agent = await collector(name, join(import.meta.dirname, 'forwarding-child.ts'), [
    'forwarding',
    'config',
  ])
  const expectRow = (table: string, row: object) =>
    expect.poll(() => agent.rows(table), FAST_POLL).toContainEqual(expect.objectContaining(row))
  run('echo 1 >/proc/sys/net/ipv4/ip_forward')
  await expectRow('forwarding', { interface: 'swp1', ipv4Forwarding: true })
  await expectRow('config', { line: 'net.ipv4.ip_forward = 1' })
  run('bridge link set dev vni10 isolated on state 0')
  await expectRow('forwarding', { interface: 'vni10', isolated: true, portState: 'disabled' })
  run('bridge fdb append 00:00:00:00:00:00 dev vni10 dst 192.0.2.9')
  await expectRow('vxlan', { replicationList: ['192.0.2.9'] })
  run('ip link add vni11 up type vxlan id 11 dstport 4789 remote 192.0.2.8')
  await expectRow('vxlan', { vni: 11, replicationList: ['192.0.2.8'] })
  run('bridge fdb del 00:00:00:00:00:00 dev vni11 dst 192.0.2.8')
  await expectRow('vxlan', { vni: 11, replicationList: [] })
  run('ip route add 198.51.100.0/24 via 192.0.2.2 mtu lock 1400')
  await expectRow('route', { nexthops: ['192.0.2.2: swp1 (mtu 1400)'] })
  run('ip route change 198.51.100.0/24 via 192.0.2.2 mtu 1300')
  await expectRow('route', { nexthops: ['192.0.2.2: swp1 (mtu 1300)'] })
  run('ip route change 198.51.100.0/24 via 192.0.2.2 mtu 1300 hoplimit 3')
  await expectRow('route', { nexthops: ['192.0.2.2: swp1 (mtu 1300, hoplimit 3)'] })
  run('ip route change 198.51.100.0/24 via 192.0.2.2 hoplimit 64')
  await expectRow('route', { nexthops: ['192.0.2.2: swp1 (hoplimit 64)'] })
  run('ip route change 198.51.100.0/24 via 192.0.2.2 hoplimit 64 proto ra')
  await expectRow('route', { nexthops: ['192.0.2.2: swp1'] })
  run(
    `nft 'add table inet fw; add chain inet fw in { type filter hook input priority 0; }; add rule inet fw in udp dport 4789 drop'`,
  )
  await expectRow('filter', { name: 'inet fw in', hook: 'input' })
  await expectRow('config', { line: 'udp dport 4789 drop' })
  run('tc qdisc add dev swp1 root tbf rate 8bit burst 64 limit 1')
  await expectRow('filter', { name: 'tbf' })
  run('ping -c 1 -W 0.1 192.0.2.2 || :')
  await expectRow('filter', { name: 'tbf', drops: 'all' })
  run('tc qdisc del dev swp1 root; nft delete table inet fw')
  await expect.poll(() => agent.rows('filter'), FAST_POLL).toEqual([])
})
