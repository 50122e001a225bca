import { spawn, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { findTable } from '../../../src/tables/index.ts'
import { captured, handwritten, inCase } from '../../support/tables/fixtures.ts'

/** What every Debian has and the scripts need; a folder of `programs` has nothing else. */
const standard = Object.fromEntries(
  ['date', 'sed', 'stat'].map((name) => [name, `exec /usr/bin/${name} "$@"`]),
)

/**
 * Runs a table's scripts as the agent does; with `programs` they find those and no others, and `folders` in
 * place of the system's.
 */
function runOf(
  name: string,
  programs?: Record<string, string>,
  folders: Record<string, string> = { '/run/frr': '/nonexistent' },
) {
  const moved = (text: string) =>
    Object.entries(folders).reduce((all, [from, to]) => all.replaceAll(from, to), text)
  return findTable(name)!.sources.map(({ argv }) => {
    const path = programs ? folderOf(programs) : process.env.PATH
    const shell = programs ? '/bin/sh' : argv[0]!
    const args = programs ? argv.slice(1).map(moved) : argv.slice(1)
    return spawnSync(shell, args, { env: { LC_ALL: 'C', PATH: path } })
  })
}

function rowsOf(...run: Parameters<typeof runOf>) {
  const outputs = runOf(...run).map(({ stdout, status }) => {
    // 127: not installed, which the agent gives a table as no output.
    expect([0, 127]).toContain(status)
    return status === 0 ? stdout.toString() : undefined
  })
  return findTable(run[0])!.parse(outputs)
}

function folderOf(programs: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'tables-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, body] of Object.entries(programs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${body}\n`)
    chmodSync(join(folder, name), 0o755)
  }
  return folder
}

const printing = (text: string) => `while read -r line; do echo "$line"; done <<'END'\n${text}\nEND`

describe('on this machine, whatever it has', () => {
  it.each([
    ...['services', 'sensors', 'ntp', 'port', 'lldp', 'route', 'mac'],
    ...['inventory', 'board', 'cpu', 'disk', 'memory', 'os'],
  ])('%s is read', (name) => {
    const table = findTable(name)!
    // Where a daemon is installed and does not run, its program fails, as it should.
    if (runOf(name).some(({ status }) => status === 1)) return
    for (const row of rowsOf(name)) expect(Object.keys(row)).toEqual(table.fields)
  })
})

describe('LLDP neighbours', () => {
  const text = printing(inCase('22-lldp-old-lldpcli.txt').trim())
  const json = `echo '{"lldp":{"interface":{"swp1":{"chassis":{"spine01":{"id":{"type":"mac"}}},"port":{"id":{"type":"ifname","value":"swp1"}}}}}}'`
  const old = `case $2 in json) ${json} ;; *) ${text}\nesac`

  it('22: are asked for in the short JSON where lldpcli knows no other', () => {
    const row = { interface: 'swp1', peerHostname: 'spine01', peerInterface: 'swp1' }
    expect(rowsOf('lldp', { lldpcli: old })).toEqual([row])
  })

  it('are none where lldpd is not installed, and not known where it does not answer', () => {
    expect(runOf('lldp', {})[0]!.status).toBe(127)
    expect(rowsOf('lldp', {})).toEqual([])
    expect(runOf('lldp', { lldpcli: 'echo "cannot connect" >&2; exit 1' })[0]!.status).toBe(1)
  })
})

describe('the clock', () => {
  const chronyc = printing(captured('chrony-sync.txt').trim())
  const ntpq = printing(
    handwritten('ntpq.txt')
      .replace(/^ntp\n/, '')
      .trimEnd(),
  )
  const dead = 'echo "506 Cannot talk to daemon" >&2; exit 1'

  it.each([
    ['chrony', { chronyc }, { ntpApp: 'chrony', ntpSync: 'yes' }],
    ['ntpd, with a chrony that does not run', { chronyc: dead, ntpq }, { ntpApp: 'ntp', ntpSync: 'yes' }],
    ['chrony, which does not run', { chronyc: dead }, { ntpApp: 'chrony', ntpSync: 'no' }],
    ['ntpd, which does not run', { ntpq: 'exit 0' }, { ntpApp: 'ntp', ntpSync: 'no' }],
  ])('is kept by %s', (_, programs, row) => {
    expect(rowsOf('ntp', programs as Record<string, string>)).toMatchObject([row])
  })

  it('52: is asked of ntpd without cutting addresses, where ntpq can', () => {
    const wide = `case $1 in -pnw) ;; *) exit 1 ;; esac\n${ntpq}`
    const old = `case $1 in -pn) ;; *) echo "unknown option" >&2; exit 1 ;; esac\n${ntpq}`
    expect(rowsOf('ntp', { ntpq: wide })).toMatchObject([{ ntpSync: 'yes' }])
    expect(rowsOf('ntp', { ntpq: old })).toMatchObject([{ ntpSync: 'yes' }])
  })

  it.each([
    [0, 'yes'],
    [3 * 86_400, 'no'],
  ])('56: that timesyncd set %i s ago', (ago, ntpSync) => {
    const state = folderOf({ synchronized: '' })
    const then = Date.now() / 1000 - ago
    utimesSync(join(state, 'synchronized'), then, then)
    const timedatectl = printing(inCase('56-timesyncd-stale.txt').trim())
    const paths = { '/run/systemd/timesync': state }
    expect(rowsOf('ntp', { timedatectl, ...standard }, paths)).toMatchObject([
      { ntpApp: 'timesyncd', ntpSync },
    ])
  })
})

describe('daemons of FRR', () => {
  it('46: that run several times are found by their pid files', () => {
    const child = spawn('sleep', ['60'])
    onTestFinished(() => void child.kill())
    const pid = child.pid!
    const run = join(folderOf({}), 'frr')
    mkdirSync(join(run, 'ns1'), { recursive: true })
    for (const file of ['sleep-1.pid', 'ns1/sleep.pid']) writeFileSync(join(run, file), `${pid}\n`)
    const etc = folderOf({})
    writeFileSync(
      join(etc, 'daemons'),
      'zebra=yes\nbgpd=no\nospfd=yes\nospfd_instances=1,2\nvtysh_enable=yes\n',
    )
    const rows = rowsOf('services', standard, {
      '/run/frr': run,
      '/etc/frr': etc,
      '/run/systemd': '/nonexistent',
    })
    expect(rows.map(({ service, vrf, pid, status }) => [service, vrf, pid, status])).toEqual([
      ['ospfd-1', 'default', null, 'error'],
      ['ospfd-2', 'default', null, 'error'],
      ['sleep', 'ns1', pid, 'ok'],
      ['sleep-1', 'default', pid, 'ok'],
    ])
  })
})

describe('the license of a switch', () => {
  const judged = (status: number) => ({ 'cl-license': 'exit 1', switchd: `exit ${status}`, sed: 'exit 0' })
  const etc = (files: Record<string, string>) => ({ '/etc/cumulus': folderOf(files) })

  it.each([
    [0, 'ok'],
    [99, 'ok'],
    [1, 'invalid'],
  ])('is judged by switchd, which exits with %i', (status, state) => {
    const rows = rowsOf('license', judged(status), etc({ '.license.txt': '' }))
    expect(rows).toEqual([{ name: 'Cumulus Linux', state }])
  })

  it('is not there on a host, and not missed on a virtual switch', () => {
    expect(rowsOf('license', {})).toEqual([])
    expect(rowsOf('license', judged(0), etc({}))).toEqual([{ name: 'Cumulus Linux', state: null }])
  })
})
