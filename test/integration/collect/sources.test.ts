import { spawn, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { buildDriverCountersCommand, parseDriverCounters } from '../../../src/agent/sample/driver-counters.ts'
import { parseOptics } from '../../../src/agent/sample/optics.ts'
import { nftablesSource } from '../../../src/collect/linux/filter/netfilter.ts'
import { parseSensorReadings } from '../../../src/collect/linux/host/sensors.ts'
import type { ExecSource } from '../../../src/tables/core/source-definitions.ts'
import { findTable } from '../../../src/tables/index.ts'
import { captured, caseFixture, getLinuxTable, handwritten } from '../../support/tables/fixtures.ts'

/** Standard Debian tools that the scripts need. A directory of fake programs contains nothing else. */
const standard = Object.fromEntries(
  ['date', 'sed', 'stat', 'timeout'].map((name) => [name, `exec /usr/bin/${name} "$@"`]),
)

/**
 * Runs a table's scripts as the agent does. If `programs` is given, only those are on the PATH, and system
 * directories in the scripts are replaced.
 */
function runSources(
  name: string,
  programs?: Record<string, string>,
  replacements: Record<string, string> = { '/run/frr': '/nonexistent' },
) {
  const relocate = (text: string) =>
    Object.entries(replacements).reduce((all, [from, to]) => all.replaceAll(from, to), text)
  return getLinuxTable(name).sources.map((source) => {
    const { argv } = source as ExecSource
    const path = programs ? createProgramDir(programs) : process.env.PATH
    const shell = programs ? '/bin/sh' : argv[0]!
    const args = programs ? argv.slice(1).map(relocate) : argv.slice(1)
    return spawnSync(shell, args, { env: { LC_ALL: 'C', PATH: path } })
  })
}

function collectRows(...run: Parameters<typeof runSources>) {
  const outputs = runSources(...run).map(({ stdout, status, error }) => {
    // ENOENT and status 127 mean not installed, which the agent passes to the parser as undefined.
    if (error?.code === 'ENOENT') return undefined
    expect([0, 127]).toContain(status)
    return status === 0 ? stdout.toString() : undefined
  })
  return getLinuxTable(run[0]).parse(outputs)
}

function createProgramDir(programs: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'tables-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const [name, body] of Object.entries(programs)) {
    writeFileSync(join(directory, name), `#!/bin/sh\n${body}\n`)
    chmodSync(join(directory, name), 0o755)
  }
  return directory
}

const printing = (text: string) => `while read -r line; do echo "$line"; done <<'END'\n${text}\nEND`

describe('on this machine', () => {
  it.each([
    ...['services', 'sensors', 'ntp', 'port', 'lldp', 'route', 'mac'],
    ...['inventory', 'board', 'cpu', 'disk', 'memory', 'os'],
  ])('collects %s', (name) => {
    const table = findTable(name)!
    // A program correctly fails if its daemon is installed but not running.
    if (runSources(name).some(({ status }) => status === 1)) return
    for (const row of collectRows(name)) expect(Object.keys(row)).toEqual(table.fields)
  })
})

describe('LLDP neighbors', () => {
  const text = printing(caseFixture('22-lldp-old-lldpcli.txt').trim())
  const json = `echo '{"lldp":{"interface":{"swp1":{"chassis":{"spine01":{"id":{"type":"mac"}}},"port":{"id":{"type":"ifname","value":"swp1"}}}}}}'`
  const old = `case $2 in json) ${json} ;; *) ${text}\nesac`

  it('fall back to the short JSON format with an old lldpcli', () => {
    const ids = { peerPortId: 'swp1', peerChassisId: null, peerPortDescription: '' }
    const row = { interface: 'swp1', peerHostname: 'spine01', peerInterface: 'swp1', ...ids }
    expect(collectRows('lldp', { lldpcli: old })).toEqual([row])
  })

  it('are empty if lldpd is not installed, and unknown if it does not respond', () => {
    expect(runSources('lldp', {})[0]!.status).toBe(127)
    expect(collectRows('lldp', {})).toEqual([])
    expect(runSources('lldp', { lldpcli: 'echo "cannot connect" >&2; exit 1' })[0]!.status).toBe(1)
  })
})

describe('NTP', () => {
  const chronyc = printing(captured('chrony-sync.txt').trim())
  // The time at which the captured chronyd last set the clock.
  const date = `echo ${Number.parseInt(captured('chrony-sync.txt').split(',')[3], 10)}`
  const ntpq = printing(
    handwritten('ntpq.txt')
      .replace(/^ntp\n/, '')
      .trimEnd(),
  )
  const dead = 'echo "506 Cannot talk to daemon" >&2; exit 1'

  it.each([
    ['chrony', { chronyc, date }, { ntpApp: 'chrony', ntpSync: 'yes' }],
    ['chrony, which last set the clock long ago', { chronyc }, { ntpApp: 'chrony', ntpSync: 'no' }],
    ['ntpd, with a chrony that does not run', { chronyc: dead, ntpq }, { ntpApp: 'ntp', ntpSync: 'yes' }],
    ['chrony, which does not run', { chronyc: dead }, { ntpApp: 'chrony', ntpSync: 'no' }],
    ['ntpd, which does not run', { ntpq: 'exit 0' }, { ntpApp: 'ntp', ntpSync: 'no' }],
  ])('detects %s', (_, programs, row) => {
    expect(collectRows('ntp', { ...standard, ...programs })).toMatchObject([row])
  })

  it('requests untruncated addresses if ntpq supports that', () => {
    const wide = `case $1 in -pnw) ;; *) exit 1 ;; esac\n${ntpq}`
    const old = `case $1 in -pn) ;; *) echo "unknown option" >&2; exit 1 ;; esac\n${ntpq}`
    expect(collectRows('ntp', { ...standard, ntpq: wide })).toMatchObject([{ ntpSync: 'yes' }])
    expect(collectRows('ntp', { ...standard, ntpq: old })).toMatchObject([{ ntpSync: 'yes' }])
  })

  it.each([
    [0, 'yes'],
    [3 * 86_400, 'no'],
  ])('evaluates a timesyncd sync from %i s ago', (ago, ntpSync) => {
    const state = createProgramDir({ synchronized: '' })
    const then = Date.now() / 1000 - ago
    utimesSync(join(state, 'synchronized'), then, then)
    const timedatectl = printing(caseFixture('56-timesyncd-stale.txt').trim())
    const paths = { '/run/systemd/timesync': state }
    expect(collectRows('ntp', { timedatectl, ...standard }, paths)).toMatchObject([
      { ntpApp: 'timesyncd', ntpSync },
    ])
  })
})

describe('FRR daemons', () => {
  it('multiple instances are found by their pid files', () => {
    const child = spawn('sleep', ['60'])
    onTestFinished(() => void child.kill())
    const pid = child.pid!
    const run = join(createProgramDir({}), 'frr')
    mkdirSync(join(run, 'ns1'), { recursive: true })
    for (const file of ['sleep-1.pid', 'ns1/sleep.pid']) writeFileSync(join(run, file), `${pid}\n`)
    const etc = createProgramDir({})
    writeFileSync(
      join(etc, 'daemons'),
      'zebra=yes\nbgpd=no\nospfd=yes\nospfd_instances=1,2\nvtysh_enable=yes\n',
    )
    const rows = collectRows('services', standard, {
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

describe('the switch license', () => {
  const withSwitchdStatus = (status: number) => ({
    'cl-license': 'exit 1',
    switchd: `exit ${status}`,
    sed: 'exit 0',
  })
  const etc = (files: Record<string, string>) => ({ '/etc/cumulus': createProgramDir(files) })

  it.each([
    [0, 'ok'],
    [99, 'ok'],
    [1, 'invalid'],
  ])('is determined by switchd exit status %i', (status, state) => {
    const rows = collectRows('license', withSwitchdStatus(status), etc({ '.license.txt': '' }))
    expect(rows).toEqual([{ name: 'Cumulus Linux', state }])
  })

  it('is absent on a host and has no state on a virtual switch', () => {
    expect(collectRows('license', {})).toEqual([])
    expect(collectRows('license', withSwitchdStatus(0), etc({}))).toEqual([
      { name: 'Cumulus Linux', state: null },
    ])
  })
})

describe('nftables', () => {
  const run = (programs: Record<string, string>) =>
    spawnSync('/bin/sh', nftablesSource.argv.slice(1), {
      env: { PATH: createProgramDir(programs) },
      encoding: 'utf8',
    })

  it.each([
    ['no program', {}, 127, ''],
    ['a kernel without it', { nft: 'echo "Protocol not supported" >&2; exit 1' }, 127, ''],
    ['a refusal', { nft: 'echo "Operation not permitted" >&2; exit 1' }, 1, ''],
    ['an nft without -t', { nft: '[ $1 = list ] && echo rules' }, 0, 'rules\n'],
    ['only iptables-nft', { 'iptables-nft-save': 'echo rules' }, 0, '# iptables-nft-save\nrules\n'],
  ])('is read with fakes of %s', (_, programs, status, stdout) => {
    expect(run(programs)).toMatchObject({ status, stdout })
  })
})

it.each(['name', 'device/name'])('reads the sensors in hwmonN/device, with the name in %s', (nameFile) => {
  const root = mkdtempSync(join(tmpdir(), 'sysfs-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'hwmon/hwmon0/device'), { recursive: true })
  const files = { [nameFile]: 'lm75', 'device/temp1_input': '90000', 'device/temp1_max': '80000' }
  for (const [file, value] of Object.entries(files))
    writeFileSync(join(root, 'hwmon/hwmon0', file), `${value}\n`)
  const [sysfs] = runSources('sensors', { grep: 'exec /bin/grep "$@"' }, { '/sys/class': root })
  expect(getLinuxTable('sensors').parse([sysfs!.stdout.toString()])).toMatchObject([
    { name: 'lm75-temp1', state: 'high' },
  ])
})

describe('samples', () => {
  function createSysfs(files: Record<string, string>): string {
    const root = mkdtempSync(join(tmpdir(), 'sysfs-'))
    onTestFinished(() => rmSync(root, { recursive: true }))
    for (const [file, value] of Object.entries(files)) {
      mkdirSync(join(root, file, '..'), { recursive: true })
      writeFileSync(join(root, file), `${value}\n`)
    }
    return root
  }
  const grep = 'exec /bin/grep "$@"'

  it('of sensors include every voltage and power', () => {
    const files = {
      name: 'ina',
      in0_input: '900',
      in1_input: '12000',
      in12_input: '3300',
      power1_input: '85500000',
    }
    const root = createSysfs(
      Object.fromEntries(Object.entries(files).map(([file, value]) => [`hwmon/hwmon0/${file}`, value])),
    )
    const [sysfs] = runSources('sensors', { grep }, { '/sys/class': root })
    const readings = parseSensorReadings(sysfs!.stdout.toString())
    expect(Object.fromEntries(readings.map(({ name, value }) => [name, value]))).toEqual({
      'ina-in0': 0.9,
      'ina-in1': 12,
      'ina-in12': 3.3,
      'ina-power1': 85.5,
    })
  })

  it.each(['sfp', 'qsfp'])(
    "of optics survive the port table's filter, with a fake ethtool and a %s",
    (module) => {
      const text = handwritten(`ethtool-m-${module}.txt`)
      const root = createSysfs({ 'swp1/device': '', 'swp1/carrier': '1' })
      const outputs = runSources('port', { grep, ethtool: printing(text) }, { '/sys/class/net': root }).map(
        ({ stdout }) => stdout.toString(),
      )
      expect(Object.keys(parseOptics(outputs[1]!).get('swp1')!)).toHaveLength(5)
      expect(parseOptics(outputs[1]!)).toEqual(parseOptics(`port swp1\n${text}`))
      expect(getLinuxTable('port').parse(outputs)).toMatchObject([{ interface: 'swp1', vendor: 'EXAMPLE' }])
    },
  )

  it("of optics come from a switch's virtual ports too, but not from a veth or a subinterface", () => {
    const files = [
      ['swp1', 5, 5],
      ['swp1.10', 6, 5],
      ['swp2', 7, 8],
      ['swp3', 2, 2],
      ['tap0', 9, 9],
    ].flatMap(([name, index, link]) => [
      [`${name}/ifindex`, `${index}\n`],
      [`${name}/iflink`, `${link}\n`],
      [`${name}/operstate`, 'up\n'],
      [`${name}/speed`, '100000\n'],
    ])
    const programs = {
      grep,
      ethtool: printing(handwritten('ethtool-m-qsfp.txt')),
      ip: printing('2: swp3@if2: <UP>\n'),
    }
    const outputs = runSources('port', programs, {
      '/sys/class/net': createSysfs(Object.fromEntries(files)),
    }).map(({ stdout }) => stdout.toString())
    expect(getLinuxTable('port').parse(outputs)).toMatchObject([{ interface: 'swp1', speed: '100G' }])
    expect([...parseOptics(outputs[1]!).keys()]).toEqual(['swp1'])
  })

  it('of drivers skip a port without statistics, with a fake ethtool', () => {
    const ethtool = '[ $2 = swp1 ] && echo "     rx_packets: 5"'
    const { argv } = buildDriverCountersCommand(['swp1', 'swp2'])
    const { status, stdout } = spawnSync('/bin/sh', argv.slice(1), {
      env: { PATH: createProgramDir({ ethtool }) },
    })
    expect(status).toBe(0)
    expect([...parseDriverCounters(stdout.toString())]).toEqual([
      ['swp1', { names: ['rx_packets'], values: [5] }],
    ])
  })
})
