import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parseTcFilters, tcFilterSource } from '../../../src/collect/linux/filter/traffic-control.ts'
import { parseVlanVniRanges, vlanTunnelSource } from '../../../src/collect/linux/l2/vni-map.ts'
import { linuxVxlanTable } from '../../../src/collect/linux/l2/vxlan.ts'
import { indexNexthops, nexthopSource } from '../../../src/collect/linux/l3/nexthops.ts'
import { teamSource } from '../../../src/collect/linux/link/team.ts'
import type { ExecSource } from '../../../src/tables/core/source-definitions.ts'

const floodSource = linuxVxlanTable.sources.at(-1) as ExecSource

/** Runs a script on a node with a VXLAN device and a qdisc, whose other listings print this and fail. */
function runFailing({ argv }: ExecSource, stdout: string, stderr: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'listings-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, 'vx'))
  writeFileSync(join(directory, 'vx/uevent'), 'DEVTYPE=vxlan\n')
  const program = `#!/bin/sh
case $1 in qdisc) echo 'qdisc ingress ffff: dev eth0 parent ffff:fff1' && exit ;; fdb) exit ;; esac
printf %s "$STDOUT"; echo "$STDERR" >&2; exit 1`
  for (const name of ['ip', 'bridge', 'tc']) writeFileSync(join(directory, name), program, { mode: 0o755 })
  const args = argv.slice(1).map((text) => text.replace('/sys/class/net', directory))
  const env = { PATH: `${directory}:/usr/bin:/bin`, STDOUT: stdout, STDERR: stderr }
  return execFileSync('/bin/sh', args, { env, encoding: 'utf8' })
}

describe.each([
  ['tc filter show', tcFilterSource, 'tc-filter', parseTcFilters],
  ['bridge vlan tunnelshow', vlanTunnelSource, 'vni-map', parseVlanVniRanges],
  ['bridge vni show', floodSource, 'vni-map', (text) => linuxVxlanTable.parse(['[]', '[]', '[]', text])],
  ['ip nexthop', nexthopSource, 'nexthop', (text) => [...indexNexthops([], text)]],
])('%s', (_, source, subject, parse) => {
  it.each([
    ['', 'Cannot open netlink socket: Permission denied', true],
    ['[', 'RTNETLINK answers: Operation not permitted', true],
    ['', '', true],
    ['', 'Object "nexthop" is unknown, try "ip help".', false],
    ['', 'Error: argument "fdb" is wrong: invalid id value', false],
    ['[', 'RTNETLINK answers: Operation not supported\nDump terminated', false],
    ['', 'Cannot find device "eth0"', false],
  ])('after %j and %j, is unseen: %s', (stdout, stderr, isUnseen) => {
    const output = runFailing(source, stdout, stderr)
    expect([source.findUnseen?.(output), parse(output)]).toEqual([isUnseen ? subject : undefined, []])
  })
})

it('reports a team whose teamd does not answer', () => {
  const answered = 'team team0\n{"setup": {"runner_name": "lacp"}}\n'
  const outputs = ['', answered, `${answered}team team1\n\n`]
  expect(outputs.map(teamSource.findUnseen!)).toEqual([undefined, undefined, 'team-state'])
})

it('keeps the VLAN tunnels that iproute2 4.20 prints before it aborts', () => {
  const stdout = '[{"ifname":"vx","vlans":["tunnel":[{"vlan":10,"tunid":100}]}'
  const output = runFailing(
    vlanTunnelSource,
    stdout,
    "json_writer.c:116: Assertion `self->depth == 0' failed.",
  )
  expect(vlanTunnelSource.findUnseen?.(output)).toBeUndefined()
  expect(parseVlanVniRanges(output)).toEqual([{ port: 'vx', vlan: 10, vni: 100, last: 100 }])
})
