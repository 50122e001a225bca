import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { TIERS } from '../../../scripts/tiers.mjs'
import { skip } from '../../setup/skip.ts'
import { createTempDir } from '../../support/agent/helpers.ts'

const root = resolve(import.meta.dirname, '../../..')
const RESTRICTED = [process.execPath, join(root, 'scripts/restricted.mjs')]
const RUN = [process.execPath, join(root, 'scripts/run.mjs')]

beforeEach(() => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
})

/** Runs a command without the variables that would make its Vitest a part of this run. */
function run([program = '', ...args]: readonly string[], variables: Record<string, string> = {}) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|NETQ_TEST_JSON)/.test(name))
  const env = { ...Object.fromEntries(inherited), NO_COLOR: '1', ...variables }
  return new Promise<{ status: unknown; out: string; err: string }>((end) => {
    execFile(program, args, { cwd: root, env }, (error, out, err) =>
      end({ status: error?.code ?? 0, out, err }),
    )
  })
}

test.each([
  ['unit', ['sh', 'awk', 'git']],
  ['integration', ['sh', 'awk', 'git', 'redis-server', 'ip', 'openssl']],
])('the %s tier finds only the programs that it declares', async (tier, expected) => {
  const undeclared = ['nft', '/usr/sbin/nft', '/sbin/nft', '/usr/lib/frr/bgpd', 'python3']
  const programs = ['sh', 'awk', 'git', 'redis-server', 'ip', 'openssl', ...undeclared]
  const script =
    'PATH=$PATH:/usr/sbin:/sbin; for one; do [ -x "$(command -v $one)" ] && echo $one; done; exit 7'
  const find = ['sh', '-c', script, 'sh', ...programs]
  const restricted = await run([...RESTRICTED, TIERS[tier]!.join(), ...find])
  expect(restricted).toEqual({ status: 7, out: `${expected.join('\n')}\n`, err: '' })
  expect((await run(find)).out).toBe(`${programs.join('\n')}\n`)
})

test('test:restricted writes the results of both tiers to one file', async () => {
  const files = ['test/unit/scripts/tally.test.ts', 'test/integration/scripts/lock.test.ts']
  const resultsFile = join(createTempDir(), 'results.json')
  const { status, out } = await run([...RUN, 'test:restricted', ...files], { NETQ_TEST_JSON: resultsFile })
  expect(status, out).toBe(0)
  expect(JSON.parse(readFileSync(resultsFile, 'utf8')).testResults).toMatchObject(
    files.map((file) => ({ name: join(root, file), status: 'passed' })),
  )
})

describe('without a Debian mirror', () => {
  /** Runs a command with only the programs of `needs`, no network, and an apt that has no package lists. */
  function runOffline(needs: string, argv: readonly string[]) {
    const folder = createTempDir()
    writeFileSync(join(folder, 'sources.list'), 'deb http://127.0.0.1:9/debian bookworm main\n')
    writeFileSync(join(folder, 'status'), '')
    const settings = [
      `Dir::Etc "${folder}";`,
      `Dir::State "${folder}";`,
      `Dir::State::status "${folder}/status";`,
      `Dir::Cache "${folder}";`,
      'Acquire::Retries::Delay "false";',
    ]
    writeFileSync(join(folder, 'apt.conf'), `${settings.join('\n')}\n`)
    const variables = { APT_CONFIG: join(folder, 'apt.conf'), XDG_CACHE_HOME: folder }
    return run(['unshare', '--net', ...RESTRICTED, needs, ...argv], variables)
  }

  test('npm test runs the unit tier, and names what it left out', async () => {
    const { status, out } = await runOffline('bundles', [...RUN, 'test', '--shard=1/300'])
    expect(status, out).toBe(0)
    expect(out).toMatch(/Test Files +\d passed/)
    expect(out.trimEnd().split('\n').slice(-2)).toEqual([
      'Missing programs: redis-server, redis-sentinel, ip, openssl, age, curl, ssh-keygen, redis-cli, less. ' +
        'Left out: the integration tests and the failover test.',
      'To include them, run as root: apt-get update && apt-get install --yes ' +
        'redis-server redis-sentinel iproute2 openssl age curl openssh-client redis-tools less',
    ])
  })

  test('the demo starts, with one sentence for each optional package', async () => {
    const { status, out, err } = await runOffline('redis', [...RUN, 'demo', '--help'])
    expect({ status, out }, err).toEqual({ status: 0, out: expect.stringMatching(/^Usage: /) })
    expect(err.split('\n').filter((line) => !/^(Installing Debian's | +\d+ s elapsed|$)/.test(line))).toEqual(
      [
        'The optional package influxdb could not be installed, so interface statistics are disabled.',
        'The optional package nftables could not be installed, so traffic to the store is not rate-limited.',
      ],
    )
  })

  test('a fabric reports in one sentence that it has no chrony', async () => {
    const script = `
      import { unpackChrony } from './lab/fabric/chrony.ts'
      console.log(unpackChrony())`
    expect(await runOffline('store', [process.execPath, '--input-type=module', '-e', script])).toEqual({
      status: 0,
      out: 'undefined\n',
      err:
        'The optional package chrony could not be downloaded, so the nodes run without NTP and do not pass ' +
        'netq check ntp.\n',
    })
  })
})
