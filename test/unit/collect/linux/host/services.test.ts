import { describe, expect, it } from 'vitest'
import { linuxServicesTable } from '../../../../../src/collect/linux/host/services.ts'
import type { StoredRow } from '../../../../../src/tables/core/table.ts'
import { servicesTable } from '../../../../../src/tables/host/services.ts'
import { captured, renderRows } from '../../../../support/tables/fixtures.ts'

/**
 * Captured from Debian 12 under systemd-nspawn. chrony is enabled but cannot run in a container, lldpd was
 * disabled and killed, and ospfd was killed and not yet restarted by watchfrr.
 */
const outputs = [captured('services.txt'), captured('frr-daemons.txt')]
const rows = linuxServicesTable.parse(outputs)
const named = (name: string) => rows.find((row) => row.service === name)
const withoutPid = (line: string) => line.replace(/\| \d+ \|/, '| PID |').replace(/\| [^|]+$/, '')

function unit(values: Record<string, string>): string {
  const all = {
    Id: 'ssh.service',
    LoadState: 'loaded',
    UnitFileState: 'enabled',
    ActiveState: 'active',
    ...values,
  }
  return `${Object.entries(all)
    .map(([name, value]) => `${name}=${value}`)
    .join('\n')}\n\n`
}

describe('show services', () => {
  it('shows the configured and actual state of each service', () => {
    expect(renderRows(servicesTable.shows[0]!, rows).map(withoutPid)).toEqual([
      'bgpd | PID | default | yes | yes | yes | ok ',
      'chrony | - | default | yes | no | no | error ',
      'frr | PID | default | yes | yes | yes | ok ',
      'lldpd | - | default | no | no | no | fail ',
      'ospfd | - | default | yes | no | yes | fail ',
      'rsyslog | PID | default | yes | yes | no | ok ',
      'ssh | PID | default | yes | yes | yes | ok ',
      'staticd | PID | default | yes | yes | yes | ok ',
      'watchfrr | PID | default | yes | yes | no | ok ',
      'zebra | PID | default | yes | yes | yes | ok ',
    ])
  })

  it.each([
    [{ name: 'ssh' }, 1],
    [{ vrf: 'mgmt' }, 0],
    [{ active: true }, 7],
    [{ monitored: true }, 6],
    [{ status: true, fail: true }, 2],
    [{ status: true, error: true, name: 'chrony' }, 1],
  ])('filters by %j', (args, count) => {
    expect(renderRows(servicesTable.shows[0]!, rows, args)).toHaveLength(count)
  })

  it('computes the uptime from the start time', () => {
    const row = linuxServicesTable.parse([
      unit({ ActiveEnterTimestamp: 'Mon 2026-11-23 18:33:07 UTC' }),
      undefined,
    ])[0]!
    const stored: StoredRow = { hostname: 'leaf01', row, agentTime: 0, serverTime: 0 }
    const uptime = servicesTable.shows[0]!.columns.find(({ header }) => header === 'Uptime')!
    expect(uptime.cell(stored, Date.UTC(2026, 10, 23, 20, 34, 8))).toBe('2h:1m:1s')
  })
})

describe('services', () => {
  it.each([
    [{}, 'ok'],
    [{ ActiveState: 'activating', SubState: 'start-pre' }, 'warning'],
    [{ ActiveState: 'activating', SubState: 'auto-restart' }, 'error'],
    [{ ActiveState: 'inactive' }, 'error'],
    [{ ActiveState: 'inactive', UnitFileState: 'disabled' }, 'ok'],
    [{ ActiveState: 'failed', UnitFileState: 'disabled' }, 'fail'],
  ])('maps %j to status %s', (values, status) => {
    expect(linuxServicesTable.parse([unit(values), undefined])[0]).toMatchObject({ status })
  })

  it('uses the instance name of a template unit as the VRF', () => {
    const output = unit({ Id: 'ntp@mgmt.service', UnitFileState: 'enabled' }) + unit({ Id: 'ntp.service' })
    expect(linuxServicesTable.parse([output, undefined]).map(({ service, vrf }) => [service, vrf])).toEqual([
      ['ntp', 'default'],
      ['ntp', 'mgmt'],
    ])
  })

  it('skips missing and masked units', () => {
    const output = unit({ LoadState: 'not-found' }) + unit({ LoadState: 'masked' })
    expect(linuxServicesTable.parse([output, 'bgpd=no\n'])).toEqual([])
    expect(linuxServicesTable.parse(['', ''])).toEqual([])
  })

  it('reports an enabled FRR daemon without a PID file as error', () => {
    expect(linuxServicesTable.parse(['', 'bgpd=yes\nospfd=no\n'])).toMatchObject([
      { service: 'bgpd', status: 'error' },
    ])
  })

  it('treats a PID reused by another program as not running', () => {
    expect(named('ospfd')).toMatchObject({ pid: null, active: false, since: null })
  })

  it('throws on unexpected output', () => {
    expect(() => linuxServicesTable.parse(['Failed to connect to bus\n', ''])).toThrow(
      /^cannot parse the output of "systemctl show": expected a systemd unit/,
    )
    expect(() => linuxServicesTable.parse(['', 'what?\n'])).toThrow(
      /^cannot parse the output of the script "FRR daemons": expected a daemon entry/,
    )
  })
})
