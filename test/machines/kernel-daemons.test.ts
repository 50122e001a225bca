import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { unpackChrony } from '../../lab/fabric/chrony.ts'
import { findUmlBlocker } from '../../lab/machines/uml/image.ts'
import type { UmlMachine } from '../../lab/machines/uml/machine.ts'
import { skip } from '../setup/skip.ts'
import { readLoggedErrors } from '../support/machines.ts'
import { useUmlServer, waitForOutput } from '../support/uml.ts'

const TITLE = 'the packaged agent, in its sandbox on a User-mode Linux guest'
const blocker = findUmlBlocker()
let machine: UmlMachine

if (blocker !== undefined) it(TITLE, () => skip(blocker))
else describe(TITLE, defineTests)

function defineTests() {
  useUmlServer((booted) => {
    machine = booted
  })

  it('reads ntpd in the management VRF, where ntpq cannot reach it', async () => {
    await copyFromChrony('usr/sbin/chronyd', '/usr/local/sbin/time-server')
    await run(MANAGEMENT_VRF)
    await run(TEAMS)
    await shows('ntpd in sync', ['show', 'ntp'], [/^ts01 +yes +192\.0\.2\.1 +3 +ntp/m])
    expect((await machine.script('ntpq -pn 127.0.0.1')).out).not.toContain('192.0.2.1')
    expect((await machine.script('ip vrf exec mgmt ntpq -pn 127.0.0.1')).out).toMatch(/^\*192\.0\.2\.1 /m)
  }, 300_000)

  it('shows teams with their active members and LACP state', async () => {
    await shows('the teams', ['show', 'interfaces'], PARTLY_CABLED_TEAMS)
    await shows(
      'the member without a partner',
      ['check', 'interfaces'],
      [/^ts01 +Ethernet4 .*LACP on PortChannel1: no partner/m],
    )
    await run('ip -n far link set far4 down && ip -n far link set far4 master bond0')
    await shows(
      'the repair',
      ['show', 'interfaces'],
      [/^ts01 +PortChannel1 .* Members: Ethernet0 Ethernet4, MTU/m, /^ts01 +Ethernet4 .* LACP: up, /m],
    )
  }, 300_000)

  it('reports hung daemons as unknown, and still reports links', async () => {
    await run('systemctl kill --signal=STOP ntp@mgmt teamd-lacp; ip link set Ethernet12 down')
    await shows(
      'the unknown team beside a known one',
      ['show', 'interfaces'],
      [
        /^ts01 +PortChannel1 +team +up +default +Members: Ethernet0 Ethernet4, Active: unknown, /m,
        /^ts01 +PortChannel2 .* Mode: activebackup, Members: Ethernet8 Ethernet12, Active: Ethernet8, /m,
        /^ts01 +Ethernet12 +eth +down /m,
      ],
    )
    await shows('the unknown LACP state', ['check', 'interfaces'], [/teamd does not report .* PortChannel1/])
    await shows('the unknown clock', ['show', 'ntp'], [/^ts01 +unknown +- +- +ntp/m])
    expect(await machine.system('netq', 'check', 'ntp')).toMatchObject({
      status: 2,
      out: expect.stringContaining('the time daemon runs but does not respond'),
    })
  }, 300_000)

  it('reports a stopped ntpd as out of sync', async () => {
    await run('systemctl kill --signal=CONT ntp@mgmt teamd-lacp; systemctl stop ntp@mgmt')
    await shows('the stopped daemon', ['show', 'ntp'], [/^ts01 +no +- +- +ntp/m])
  }, 300_000)

  it('reads chronyd in the management VRF', async () => {
    await copyFromChrony('usr/sbin/chronyd', '/usr/local/sbin/chronyd')
    await copyFromChrony('usr/bin/chronyc', '/usr/local/bin/chronyc')
    // Without its unix socket, which chronyc can use only where /run is writable.
    await run(`systemd-run --unit=chronyd ip vrf exec mgmt /usr/local/sbin/chronyd -n -x -u root \\
      'server 192.0.2.1 iburst minpoll 2' 'bindcmdaddress /' 'pidfile /run/chronyd.pid'`)
    await shows('chronyd in sync', ['show', 'ntp'], [/^ts01 +yes +192\.0\.2\.1 +3 +chrony/m])
    expect(await machine.system('chronyc', 'tracking')).toMatchObject({ status: 1 })
  }, 300_000)

  it('logs no error', async () => {
    expect(await readLoggedErrors(machine)).toBe('')
  })
}

/** The VRF as Cumulus Linux sets it up, a time server behind it, and ntpd in a template unit. */
const MANAGEMENT_VRF = `
modprobe -a vrf veth
ip rule add pref 32765 table local
ip rule del pref 0
ip netns add oob
ip -batch - <<'X'
link add mgmt up type vrf table 1001
addr add 127.0.0.1/8 dev mgmt
link add eth0 type veth peer name eth0 netns oob
link set eth0 master mgmt up
addr add 192.0.2.2/24 dev eth0
X
ip -n oob addr add 192.0.2.1/24 dev eth0
ip -n oob link set eth0 up
systemd-run --unit=time-server ip netns exec oob /usr/local/sbin/time-server -n -x -u root \\
  'local stratum 2' allow 'cmdport 0' 'bindcmdaddress /' 'pidfile /run/time-server.pid'
cat >/etc/ntpsec/ntp.conf <<'X'
server 192.0.2.1 iburst minpoll 3
restrict default nomodify noquery
restrict 127.0.0.1
interface listen eth0
X
cat >/etc/systemd/system/ntp@.service <<'X'
[Service]
ExecStart=ip vrf exec %i /usr/sbin/ntpd -n -c /etc/ntpsec/ntp.conf
X
systemctl start ntp@mgmt`

/** An LACP team whose partner, a bond, lacks the second cable; and an active-backup team. */
const TEAMS = `
modprobe -a bonding team team_mode_loadbalance team_mode_activebackup
ip netns add far
for n in 0 4 8 12; do echo "link add Ethernet$n type veth peer name far$n netns far"; done | ip -batch -
ip -n far -batch - <<'X'
link add bond0 up type bond mode 802.3ad miimon 100 lacp_rate fast
link set far0 master bond0
link set far4 up
link set far8 up
link set far12 up
X
systemd-run --unit=teamd-lacp --service-type=forking teamd -d -t PortChannel1 -c \\
  '{"runner": {"name": "lacp"}, "ports": {"Ethernet0": {}, "Ethernet4": {}}}'
systemd-run --unit=teamd-backup --service-type=forking teamd -d -t PortChannel2 -c \\
  '{"runner": {"name": "activebackup"}, "ports": {"Ethernet8": {"prio": 10}, "Ethernet12": {}}}'
ip link set PortChannel1 up
ip link set PortChannel2 up`

const PARTLY_CABLED_TEAMS = [
  /^ts01 +PortChannel1 +team +up +default +Mode: lacp, Members: Ethernet0 Ethernet4, Active: Ethernet0, /m,
  /^ts01 +PortChannel2 +team +up +default +Mode: activebackup, .* Active: Ethernet8, /m,
  /^ts01 +Ethernet0 +eth +up +default +Master: PortChannel1, LACP: up, /m,
  /^ts01 +Ethernet4 +eth +up +default +Master: PortChannel1, LACP: no partner, /m,
  /^ts01 +Ethernet8 +eth +up +default +Master: PortChannel2, MTU/m,
]

async function run(script: string): Promise<void> {
  const { status, err } = await machine.script(`set -e\n${script}`, 120)
  expect(status, err).toBe(0)
}

/** chrony cannot be installed beside ntpsec, so its programs are copied from the unpacked package. */
async function copyFromChrony(file: string, target: string): Promise<void> {
  const chrony = unpackChrony() ?? skip('cannot download the chrony package')
  const encoded = readFileSync(join(chrony, file), 'base64')
  await run(`base64 -d >${target} <<'X'\n${encoded}\nX\nchmod 755 ${target}`)
}

const shows = (what: string, words: readonly string[], lines: readonly RegExp[]) =>
  waitForOutput(machine, what, words, lines)
