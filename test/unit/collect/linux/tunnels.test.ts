import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { linuxTunnelTable } from '../../../../src/collect/linux/l3/tunnel.ts'
import { createLinuxWireguardTable } from '../../../../src/collect/linux/l3/wireguard.ts'
import { tunnelTable } from '../../../../src/tables/l3/tunnel.ts'
import { wireguardTable } from '../../../../src/tables/l3/wireguard.ts'

it('GRE and IPIP endpoints are read from recorded output, without the unused fallback interfaces', () => {
  const output = readFileSync(
    new URL('../../../fixtures/captured/leaf-6.1/addr.json', import.meta.url),
    'utf8',
  )
  const rows = linuxTunnelTable.parse([output])
  const common = { state: 'shutdown', local: '10.0.0.11', ttl: null, underlay: null }
  expect(rows).toEqual(
    expect.arrayContaining([
      { ...common, interface: 'gre1', type: 'gre', remote: '192.0.2.10', inKey: 7, outKey: 7 },
      { ...common, interface: 'ipip1', type: 'ipip', remote: '192.0.2.12', inKey: null, outKey: null },
    ]),
  )
  expect(rows.filter(({ remote }) => remote === null)).toEqual([])
  const before = rows.find((row) => row.interface === 'gre1')!
  expect(tunnelTable.toEvent!({ hostname: 'a', before, after: { ...before, remote: null } })?.message).toBe(
    'TUNNEL: a gre1: endpoints are now 10.0.0.11 to any; they were 10.0.0.11 to 192.0.2.10',
  )
})

describe('the state of a WireGuard peer', () => {
  const START_S = 1_700_000_000
  type Counters = readonly [handshakeS: number | undefined, received: number, sent: number]

  /** Polls made-up counters every 5 s for 20 minutes, and lists when the row changes. */
  function listChanges(getCounters: (seconds: number) => Counters, keepalive = 'off'): string[] {
    const table = createLinuxWireguardTable()
    const changes = []
    for (let s = 0, last = ''; s <= 1200; s += 5) {
      const [handshake, received, sent] = getCounters(s)
      const counters = `${handshake === undefined ? 0 : START_S + handshake}\t${received}\t${sent}\t${keepalive}`
      const output = `interface wg0 A= 51820 off\npeer wg0 B= (none) [fd00::2]:51820 10.2.0.0/24 ${counters}\n`
      const [row] = table.parse([output], (START_S + s) * 1000)
      if (JSON.stringify(row) !== last) changes.push(`${s} ${row!.state}`)
      last = JSON.stringify(row)
    }
    return changes
  }
  const rekey = (s: number) => s - (s % 120)

  it('does not change with each handshake, nor for unanswered keepalives', () => {
    expect(listChanges((s) => [rekey(s), s * 100, s * 100])).toEqual(['0 up'])
    expect(listChanges((s) => [rekey(s), rekey(s), s * 32 + rekey(s) * 1.25], '1')).toEqual(['0 up'])
  })

  it('is idle without traffic', () => {
    expect(listChanges((s) => [0, 100, s < 10 ? 100 : 132])).toEqual(['0 up', '300 idle'])
    expect(listChanges(() => [undefined, 0, 0])).toEqual(['0 idle'])
  })

  it('is down from 20 s without a response, until there is one or the attempts have long ended', () => {
    const outage = (s: number): Counters => (s < 100 ? [0, 0, s * 100] : [rekey(s - 100) + 100, s, s * 100])
    expect(listChanges(outage)).toEqual(['0 up', '25 down', '100 up'])
    expect(listChanges((s) => [0, 0, Math.min(s, 90) * 100])).toEqual(['0 up', '25 down', '395 idle'])
  })

  it('is down if both ends only send initiations', () => {
    expect(listChanges((s) => [undefined, s * 30, s * 30], '25')).toEqual(['0 idle', '30 down'])
  })

  it('raises an error only for a peer with a network behind it', () => {
    const getSeverity = (allowed: string) => {
      const before = { interface: 'wg0', peer: 'b', state: 'up', allowedIps: [allowed] }
      return wireguardTable.toEvent!({ hostname: 'a', before, after: { ...before, state: 'down' } })?.severity
    }
    expect(['10.2.0.0/24', '10.2.0.9/32'].map(getSeverity)).toEqual(['ERROR', 'INFO'])
  })

  it('is not guessed from malformed output, which the error does not quote', () => {
    expect(() => createLinuxWireguardTable().parse(['peer wg0 SECRET\n'])).toThrow(
      /^(?!.*SECRET).*expected an/,
    )
  })
})
