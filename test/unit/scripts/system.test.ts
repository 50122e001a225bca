import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { installExtras, parseAptError, planExtra, planSystem } from '../../../scripts/system.mjs'

const debian = ['apt-get', 'redis-server', 'redis-sentinel', 'ip', 'openssl']

function plan(
  programs: readonly string[],
  who: { root?: boolean; terminal?: boolean; freeSudo?: boolean } = {},
) {
  return planSystem({
    has: (program) => programs.includes(program),
    root: who.root ?? false,
    terminal: who.terminal ?? false,
    freeSudo: () => who.freeSudo ?? false,
  })
}

describe('required system programs', () => {
  it('need no action when all are installed', () => {
    expect(plan(debian)).toEqual({ act: 'nothing' })
    expect(plan(debian.slice(1))).toEqual({ act: 'nothing' })
  })

  it('are installed by root, missing ones only', () => {
    expect(plan(['apt-get', 'ip', 'openssl', 'sudo'], { root: true })).toEqual({
      act: 'install',
      packages: ['redis-server', 'redis-sentinel'],
      as: [],
    })
  })

  it('are installed with sudo if it needs no password or can prompt', () => {
    const programs = [...debian, 'sudo'].filter((program) => program !== 'ip')
    expect(plan(programs, { freeSudo: true })).toEqual({
      act: 'install',
      packages: ['iproute2'],
      as: ['sudo', '-n'],
    })
    expect(plan(programs, { terminal: true })).toMatchObject({ act: 'install', as: ['sudo'] })
  })

  it('are reported with the command to run if they cannot be installed', () => {
    const refusal = {
      act: 'refuse',
      sentence:
        'redis-server, ip must be installed, and you are not root. Nothing was changed. ' +
        'As root, run: apt-get update && apt-get install --yes redis-server iproute2',
    }
    expect(plan(['apt-get', 'redis-sentinel', 'openssl'])).toEqual(refusal)
    expect(plan(['apt-get', 'redis-sentinel', 'openssl'], { terminal: true })).toEqual(refusal)
    expect(plan(['apt-get', 'redis-sentinel', 'openssl', 'sudo'])).toEqual(refusal)
  })

  it('are only listed on a system without apt-get', () => {
    expect(plan(['ip', 'openssl'], { root: true })).toEqual({
      act: 'refuse',
      sentence:
        'redis-server, redis-sentinel must be installed, and this system has no apt-get ' +
        '(netq is tested on Debian 12). Nothing was changed. Install them, then run this again.',
    })
  })
})

describe('InfluxDB', () => {
  const installed = { act: 'install', packages: ['influxdb'] }
  const decide = (programs: readonly string[], root: boolean, freeSudo: boolean, offered = true) =>
    planExtra({
      has: (program) => programs.includes(program),
      root,
      freeSudo: () => freeSudo,
      offers: () => offered,
    })

  it('is installed if no password is needed', () => {
    expect(decide(debian, true, false)).toEqual({ ...installed, as: [] })
    expect(decide([...debian, 'sudo'], false, true)).toEqual({ ...installed, as: ['sudo', '-n'] })
  })

  it('is skipped if unavailable or if a password is needed', () => {
    for (const plan of [
      decide([...debian, 'influxd'], true, true),
      decide(debian, true, true, false),
      decide([...debian, 'sudo'], false, false),
      decide(['ip'], true, true),
    ])
      expect(plan).toEqual({ act: 'nothing' })
  })
})

describe('optional packages', () => {
  /** Returns the runs of a fake apt-get that offers everything but `unknown`, and the printed errors. */
  async function install(names: readonly string[]) {
    const printError = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printError.mockRestore())
    const runs: string[] = []
    await installExtras(
      { has: (program) => debian.includes(program), root: true, terminal: false, freeSudo: () => false },
      names.map((name) => [[name, name], `nothing uses ${name}`]),
      {
        listOffered: (packages) => packages.filter((name) => name !== 'unknown'),
        async tryInstall({ packages }) {
          runs.push(packages.join(' '))
          return !packages.includes('broken')
        },
      },
    )
    return { runs, errors: printError.mock.calls.flat() }
  }

  it('are installed together, if missing and offered', async () => {
    expect(await install(['zsh', 'openssl', 'unknown', 'age'])).toEqual({ runs: ['zsh age'], errors: [] })
  })

  it('are installed singly after a failure, so that only the broken one is missing', async () => {
    expect(await install(['broken', 'age'])).toEqual({
      runs: ['broken age', 'broken', 'age'],
      errors: ['The optional package broken could not be installed, so nothing uses broken.'],
    })
  })
})

it('parseAptError prefers a download failure to other errors', () => {
  const output = [
    'Err:1 http://127.0.0.1:9 bookworm InRelease',
    '  Could not connect to 127.0.0.1:9 (127.0.0.1). - connect (111: Connection refused)',
    'W: Failed to fetch http://127.0.0.1:9/dists/bookworm/InRelease  Could not connect to 127.0.0.1:9',
    'E: Unable to locate package redis-server',
  ].join('\n')
  expect(parseAptError(output)).toBe(
    'Failed to fetch http://127.0.0.1:9/dists/bookworm/InRelease  Could not connect to 127.0.0.1:9',
  )
  expect(parseAptError('E: Unable to locate package redis-server\n')).toBe(
    'Unable to locate package redis-server',
  )
  expect(parseAptError('')).toBeUndefined()
})
