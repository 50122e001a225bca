import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { endChild } from '../../../lab/util/child.ts'
import { requireSafeUpgrade } from '../../../src/app/container/upgrade-guard.ts'
import { checkUpgrade } from '../../../src/app/netq-upgrade-check.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { freshAddresses } from '../../support/addresses.ts'

// test/system/server/rolling-upgrade.test.ts runs the check beside real servers of the last release.

const LAST = { protocol: 22, version: '0.5.0' }
const BOTH_SETTINGS = { clearText: 'refused', storeAccess: 'enrolled' }
const REPORTS = {
  hardened: { ...LAST, redis: BOTH_SETTINGS },
  unhardened: { ...LAST, redis: {} },
  'without logins': { ...LAST, redis: { clearText: 'refused' } },
  'without Redis': LAST,
  'hardened 0.4.0': { protocol: 15, version: '0.4.0', redis: BOTH_SETTINGS },
  '0.1.0': { version: '0.1.0', redis: {} },
  upgraded: { protocol: 23, version: '0.6.0', redis: {} },
}
type PeerKind = keyof typeof REPORTS | 'stopped' | 'only Redis'

let paths: InstallPaths

beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'uc-')))
})
afterEach(() => rmSync(paths.root, { recursive: true, force: true }))

function write(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text, { mode })
}

async function startClearTextRedis(address: string): Promise<void> {
  const redis = spawn('redis-server', ['--bind', address, '--save', ''], { cwd: paths.root })
  onTestFinished(() => endChild(redis, () => redis.kill(), 3000))
  let log = ''
  redis.stdout.on('data', (chunk) => {
    log += chunk
  })
  await expect.poll(() => log).toContain('Ready to accept connections')
}

/** Makes this server a member, whose services are stopped. Returns the addresses of its peers. */
async function joinCluster(...kinds: PeerKind[]): Promise<string[]> {
  const order = freshAddresses()
  const peers = order.slice(1)
  loadOrCreateTlsIdentity(paths)
  const { key, certificate, fingerprint } = loadOrCreateTlsIdentity(resolvePaths(join(paths.root, 'peer')))
  const pins = Object.fromEntries(peers.map((address) => [address, fingerprint]))
  write(paths.clusterState, JSON.stringify({ desired: { order, formed: true }, pins }))
  for (const [index, kind] of kinds.entries()) {
    if (kind === 'stopped') continue
    if (kind === 'only Redis') {
      await startClearTextRedis(peers[index]!)
      continue
    }
    const server = createServer({ key, cert: certificate }, (_, response) =>
      response.end(JSON.stringify(REPORTS[kind])),
    )
    onTestFinished(() => void server.close())
    await once(server.listen(9001, peers[index]), 'listening')
  }
  return peers
}

describe('the upgrade check', () => {
  it('passes on a single server', async () => {
    expect(await checkUpgrade(paths, false)).toEqual({ isRefused: false, text: '' })
  })

  it.each<[PeerKind, PeerKind]>([
    ['stopped', 'stopped'],
    ['hardened', 'hardened'],
    ['hardened', 'stopped'],
    ['hardened', 'without Redis'],
    ['upgraded', 'stopped'],
    ['upgraded', 'hardened'],
    ['upgraded', 'unhardened'],
    ['upgraded', 'upgraded'],
  ])('passes beside peers that are %s and %s', async (...kinds) => {
    await joinCluster(...kinds)
    expect(await checkUpgrade(paths, false)).toEqual({ isRefused: false, text: '' })
  })

  it.each<[PeerKind, string]>([
    ['unhardened', 'runs 0.5.0, and is not hardened'],
    ['without logins', 'runs 0.5.0, and is not hardened'],
    ['hardened 0.4.0', 'runs 0.4.0, which is too old'],
    ['0.1.0', 'runs 0.1.0, which is too old'],
    ['only Redis', 'serves Redis in clear text'],
  ])('refuses beside a peer that is %s, and prints both ways', async (kind, reason) => {
    const [stopped, running] = await joinCluster('stopped', kind)
    const { isRefused, text } = await checkUpgrade(paths, false)
    expect(isRefused).toBe(true)
    expect(text).toContain(`  ${running} ${reason}\n`)
    expect(text).not.toContain(`${stopped} `)
    expect(text).toMatch(/Nothing was changed.*netq config ts harden.*systemctl stop netq-appliance/s)
  })

  it('finds the peers in the copy of a corrupt cluster.json', async () => {
    await joinCluster('unhardened')
    cpSync(paths.clusterState, paths.clusterStateCopy)
    write(paths.clusterState, '\0\0')
    expect(await checkUpgrade(paths, false)).toMatchObject({ isRefused: true })
  })
})

describe('the lists of the upgrade check', () => {
  const toLogin = (user: string, extra = {}) => ({
    time: 1_800_000_000,
    user,
    action: 'console login',
    result: 'succeeded',
    arguments: {},
    ...extra,
  })

  /** Installs a `netq` that responds as 0.5.0 does. Debian's base system has all the accounts but one. */
  function installCli(): void {
    const responses = {
      '*store-access*': { hostsWithoutLogin: ['old01', 'switch'] },
      '*agents*': {
        agents: [
          { hostname: 'old01', protocol: null },
          { hostname: 'polled01', protocol: null, device: {} },
          { hostname: 'switch', protocol: 22 },
        ],
      },
      '*notifier*': { alertNotifications: true, settings: { integrations: [{ name: 'oncall' }] } },
      '*alert-severity*': { alertSeverity: 'fixed' },
      '*harden*': { code: 'anonymous-reader', facts: { address: '192.0.2.9' } },
      '*audit*now*': { audit: Array(2000).fill(toLogin('root')) },
      '*audit*2027-01-15T08:00:00.000Z*': {
        audit: [
          toLogin('nobody'),
          toLogin('no-such-account'),
          toLogin('daemon', { result: 'denied' }),
          toLogin('bin', { arguments: { issuer: 'https://sso.example.com' } }),
        ],
      },
    }
    const cases = Object.entries(responses).map(
      ([pattern, json]) => `${pattern}) echo '${JSON.stringify(json)}';;`,
    )
    write(join(paths.root, 'bin/netq'), `#!/bin/sh\ncase "$*" in\n${cases.join('\n')}\nesac\n`, 0o755)
    vi.stubEnv('PATH', `${join(paths.root, 'bin')}:${process.env.PATH}`)
    onTestFinished(() => void vi.unstubAllEnvs())
  }

  it('name the agents, readers and channels that need a step, also if the upgrade passes', async () => {
    installCli()
    write(paths.redisSocket, '')
    const { isRefused, text } = await checkUpgrade(paths, false)
    expect(isRefused).toBe(false)
    expect(text.match(/^(\S.*: .*|.*adduser.*)$/gm)).toEqual([
      'Agents that cannot log in: switch',
      'Agents older than 0.5.0: old01',
      '  sudo adduser nobody netq-reader',
      'Clients that query without credentials: 192.0.2.9',
      'Channels whose notifications will change: oncall',
    ])
  })

  it('are not requested from a stopped server, which that would start', async () => {
    installCli()
    expect(await checkUpgrade(paths, false)).toEqual({ isRefused: false, text: '' })
  })
})

it('a container checks its peers only on a volume whose Redis served clear text', async () => {
  await joinCluster('unhardened')
  write(paths.redisConfig, 'port 0\ntls-port 6379\n')
  await requireSafeUpgrade(paths)
  write(paths.redisConfig, 'port 6379\ntls-port 6380\n')
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderr.mockRestore())
  await expect(requireSafeUpgrade(paths)).rejects.toThrow('Start the previous image again')
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('would split the cluster'))
})
