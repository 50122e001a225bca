import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import { it, type TestContext } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { skip } from '../../setup/skip.ts'
import { until } from '../../support/until.ts'

const PROGRAM = join(import.meta.dirname, 'prober-child.ts')
let count = 0

const ip = (namespace: string, ...lines: string[]) =>
  execFileSync('ip', ['-n', namespace, '-batch', '-'], { input: `${lines.join('\n')}\n` })

/** Creates a node and, behind one cable, a peer that is also its gateway. Probes never leave the two. */
function createNodes({ onTestFinished }: TestContext) {
  if (process.getuid?.() !== 0) skip('needs root, to make network namespaces')
  const node = `nqt-${process.env.NETQ_TEST_RUN}-probe${++count}`
  const peer = `nqt-${process.env.NETQ_TEST_RUN}-probe${++count}`
  const folder = mkdtempSync(join(tmpdir(), 'probe-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const name of [node, peer]) {
    execFileSync('ip', ['netns', 'add', name])
    onTestFinished(() => void execFileSync('ip', ['netns', 'delete', name]))
  }
  ip(node, `link add eth1 type veth peer name eth1 netns ${peer}`, 'link set eth1 up')
  ip(peer, 'link set eth1 up', 'addr add 192.0.2.1/24 dev eth1', 'addr add 192.0.2.3/24 dev eth1')
  ip(peer, 'addr add 2001:db8::3/64 dev eth1 nodad', 'addr add fe80::1/64 dev eth1 nodad')
  ip(node, 'addr add 192.0.2.2/24 dev eth1', 'addr add 2001:db8::2/64 dev eth1 nodad')
  ip(node, 'route add default via 192.0.2.1', 'route add ::/0 via fe80::1 dev eth1')

  /** @param setup a shell command to run first, in the prober's own mount namespace */
  const startProber = (setup = 'true') => {
    const argv = ['sh', '-c', `${setup} && exec "$@"`, 'sh', process.execPath, PROGRAM, join(folder, 'state')]
    const child = spawn('ip', ['netns', 'exec', node, ...argv], { stdio: ['pipe', 'pipe', 'inherit'] })
    const closed = once(child, 'close')
    const stop = async () => {
      child.stdin.end()
      await closed
    }
    onTestFinished(stop)
    const seen: { rows?: Row[]; problem?: string | null } = {}
    const history: Row[] = []
    createInterface(child.stdout).on('line', (line) => {
      Object.assign(seen, JSON.parse(line))
      history.push(...(seen.rows ?? []))
    })
    const waitForStates = (expected: Record<string, string>) =>
      until('the pairs have their states', () => {
        const states = seen.rows?.map(({ target, state }) => [target, state])
        if (String(states?.sort()) === String(Object.entries(expected).sort())) return true
        throw new Error(JSON.stringify(seen))
      })
    return { seen, history, stop, waitForStates, assign: (text: string) => child.stdin.write(`${text}\n`) }
  }
  const listFpings = () =>
    execFileSync('ip', ['netns', 'pids', node], { encoding: 'utf8' })
      .split('\n')
      .filter((pid) => pid && /^fping/.test(readCommandName(pid)))
      .map(Number)
  return { node, peer, startProber, listFpings }
}

function readCommandName(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'utf8')
  } catch {
    return ''
  }
}

/** An fping that sends a single round may have exited. */
function signalIfRunning(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

const toPair = (source: string, target: string) => ({
  vrf: 'default',
  source,
  target,
  targetHostname: 'peer',
  kind: 'host',
})
const ASSIGNMENT = `v1 ${JSON.stringify([
  toPair('192.0.2.2', '192.0.2.3'),
  toPair('192.0.2.2', '192.0.2.4'),
  toPair('2001:db8::2', '2001:db8::3'),
  // The node does not have this source address.
  toPair('192.0.2.9', '192.0.2.3'),
])}`
const HEALTHY = {
  '192.0.2.1': 'ok',
  'fe80::1%eth1': 'ok',
  '192.0.2.3': 'ok',
  '192.0.2.4': 'unknown',
  '2001:db8::3': 'ok',
}

it.concurrent('a pair that stops answering stays down without its route and across a restart', async (context) => {
  const { node, peer, startProber, listFpings } = createNodes(context)
  const first = startProber()
  await first.waitForStates({})
  context.expect(listFpings()).toEqual([])
  first.assign(ASSIGNMENT)
  await first.waitForStates(HEALTHY)

  ip(peer, 'addr flush dev eth1 to 192.0.2.0/24')
  ip(node, 'route del default')
  const broken = { ...HEALTHY, '192.0.2.1': 'down', '192.0.2.3': 'down' }
  await first.waitForStates(broken)
  await first.stop()
  context.expect(listFpings()).toEqual([])

  const second = startProber()
  await second.waitForStates(broken)
  second.assign('off')
  await second.waitForStates({})
  await until('fping has exited', () => listFpings().length === 0)
})

it.concurrent('a paused fping and an invalid assignment change nothing', async (context) => {
  const { peer, startProber, listFpings } = createNodes(context)
  const prober = startProber()
  prober.assign(ASSIGNMENT)
  await prober.waitForStates(HEALTHY)
  prober.assign(`v2 ${JSON.stringify([toPair('192.0.2.2', '224.0.0.1')])}`)
  const paused = listFpings()
  for (const pid of paused) signalIfRunning(pid, 'SIGSTOP')
  // Longer than it takes for a silent pair to be down.
  await delay(11_000)
  for (const pid of listFpings()) signalIfRunning(pid, 'SIGCONT')
  ip(peer, 'addr add 192.0.2.4/24 dev eth1')
  await prober.waitForStates({ ...HEALTHY, '192.0.2.4': 'ok' })
  context.expect(prober.history.filter(({ state }) => state === 'down' || state === 'lossy')).toEqual([])
})

it.concurrent('a missing fping is a collection problem only while probes are on', async (context) => {
  const prober = createNodes(context).startProber('mount --bind /dev/null /usr/bin/fping')
  await prober.waitForStates({})
  context.expect(prober.seen.problem ?? null).toBeNull()
  prober.assign(ASSIGNMENT)
  await until('the problem is reported', () => /fping is not installed/.test(prober.seen.problem ?? ''))
  prober.assign('off')
  await until('the problem is gone', () => prober.seen.problem === null)
})

const nft = (namespace: string, script: string) =>
  execFileSync('ip', ['netns', 'exec', namespace, 'nft', script])
const dropAtInput = (namespace: string, match: string) =>
  nft(
    namespace,
    `add table inet t; add chain inet t c { type filter hook prerouting priority -450; }; add rule inet t c ${match} drop`,
  )

/** Leaves the node with one pair: its IPv4 gateway. */
async function startWithOnePair(context: TestContext, prepare: (node: string, peer: string) => void) {
  const { node, peer, startProber } = createNodes(context)
  ip(node, 'route del ::/0')
  prepare(node, peer)
  const prober = startProber()
  prober.assign('v1 []')
  const waitForRow = (expected: Row) =>
    until(
      `the row has ${JSON.stringify(expected)}`,
      () => {
        if (Object.entries(expected).every(([field, value]) => prober.seen.rows?.[0]?.[field] === value))
          return true
        throw new Error(JSON.stringify(prober.seen))
      },
      120_000,
    )
  await waitForRow({ state: 'ok', mtu: 1500 })
  return { peer, prober, waitForRow }
}

it.concurrent('a loss of 5% to a gateway outside the prefix is confirmed', {
  timeout: 240_000,
}, async (context) => {
  const { peer, waitForRow } = await startWithOnePair(context, (node, peer) => {
    ip(peer, 'addr add 203.0.113.1/32 dev eth1')
    ip(node, 'route replace default via 203.0.113.1 dev eth1 onlink')
  })
  dropAtInput(peer, 'icmp type echo-request numgen inc mod 20 0')
  await waitForRow({ target: '203.0.113.1', state: 'lossy', impairment: 'loss', lossPercent: 5 })
})

it.concurrent('a path that is smaller than the interface passes, until it loses large packets', {
  timeout: 240_000,
}, async (context) => {
  const { peer, prober, waitForRow } = await startWithOnePair(context, (node) =>
    ip(node, 'link set eth1 mtu 4000'),
  )
  context.expect(prober.history.filter(({ state }) => state === 'lossy')).toEqual([])
  dropAtInput(peer, 'meta length > 1400')
  await waitForRow({ state: 'lossy', impairment: 'large-packets', mtu: 1500 })
})

it.concurrent('large probes reach IPv6 and link-local targets', async (context) => {
  const prober = createNodes(context).startProber()
  prober.assign(ASSIGNMENT)
  await until(
    'all answering pairs have their MTU',
    () => prober.seen.rows?.filter(({ mtu }) => mtu === 1500).length === 4,
  )
})
