import { describe, expect, it } from 'vitest'
import { toSourceKey } from '../../../../src/agent/collect/source-poll-state.ts'
import { linuxTables } from '../../../../src/collect/linux/index.ts'
import { formatRowKey } from '../../../../src/tables/core/table.ts'
import { findTable, tables } from '../../../../src/tables/index.ts'
import { captured, getLinuxTable, handwritten } from '../../../support/tables/fixtures.ts'

/** The source outputs of each table, in declared order. */
const outputs = {
  link: [captured('addr'), '[]'],
  address: [captured('addr')],
  route: [captured('route4'), captured('route6'), captured('addr')],
  neighbor: [captured('neigh'), captured('addr')],
  mac: [captured('fdb'), captured('addr')],
  lldp: [captured('lldp')],
}

describe.each(Object.entries(outputs))('table %s', (name, texts) => {
  const table = getLinuxTable(name)
  const rows = table.parse(texts)

  it('builds rows with exactly the declared fields, in order', () => {
    expect(rows.length).toBeGreaterThan(0)
    for (const row of rows) expect(Object.keys(row)).toEqual(table.fields)
  })

  it('builds one row per key', () => {
    expect(new Set(rows.map((row) => formatRowKey(table, row))).size).toBe(rows.length)
  })

  it('does not depend on the order of the input', () => {
    const reversed = texts.map((text) =>
      name === 'lldp' ? text : JSON.stringify(JSON.parse(text).reverse()),
    )
    expect(JSON.stringify(table.parse(reversed))).toBe(JSON.stringify(rows))
  })

  it('returns no rows if the commands are not installed', () => {
    expect(table.parse(texts.map(() => undefined))).toEqual([])
  })

  it.each(texts.map((_, index) => index))('throws on unexpected output of source %i', (index) => {
    for (const wrong of ['', 'Cannot open netlink socket\n', '"text"', '[1]', '{"error": 1}', '[{"a": 1}]']) {
      const broken = texts.map((text, i) => (i === index ? wrong : text))
      expect(() => table.parse(broken)).toThrow(/^cannot parse the output of "(ip|bridge|lldpcli) .*": .+$/)
    }
  })

  it('ignores counters and timers', () => {
    const later = texts.map((text) =>
      text
        .replace(/("(?:gc_timer|forward_delay_timer|valid_life_time|preferred_life_time)": ?)[\d.]+/g, '$177')
        .replace(/0 day, [\d:]+/g, '3 days, 01:02:03')
        .replaceAll('"REACHABLE"', '"STALE"'),
    )
    expect(later).not.toEqual(texts)
    expect(table.parse(later)).toEqual(rows)
  })
})

describe('all tables', () => {
  it('declare the same triggers for a shared source', () => {
    const triggers = new Map<string, string>()
    const all = linuxTables.flatMap(({ sources }) => sources)
    for (const source of all) {
      const command = toSourceKey(source)
      const own = source.triggers
      expect(triggers.get(command) ?? String(own)).toBe(String(own))
      triggers.set(command, String(own))
    }
    expect(triggers.size).toBeLessThan(all.length)
  })

  it('are each collected on Linux, in the same order', () => {
    // The prober, the socket summary, the poller and the comparison of cables fill these themselves.
    const others = ['probe', 'flow-probe', 'socket', 'retransmission', 'link-details', 'cable-balance']
    const collected = tables.map(({ name }) => name).filter((name) => !others.includes(name))
    expect(linuxTables.map(({ name }) => name)).toEqual(collected)
  })

  it('are marked as large exactly if they are incremental, apart from the services of kube-proxy', () => {
    const others = linuxTables.filter(
      (table) => (table.isLarge === true) !== (table.incremental !== undefined),
    )
    expect(others).toMatchObject([{ name: 'kube-service', isLarge: true }])
  })

  it('have valid names and keys', () => {
    for (const table of tables) {
      expect(table.name).toMatch(/^[a-z][a-z0-9-]*$/)
      for (const key of table.keys) expect(table.fields).toContain(key)
    }
    expect(findTable('nonsense')).toBeUndefined()
  })
})

describe('VRFs', () => {
  it('come from the master of an interface and the table of a route', () => {
    const vrf = Object.fromEntries(
      getLinuxTable('link')
        .parse([handwritten('addr'), '[]'])
        .map((row) => [row.interface, row.vrf]),
    )
    expect(vrf).toMatchObject({
      eth0: 'mgmt',
      mgmt: 'mgmt',
      'bridge.13': 'red',
      bond01: 'default',
      swp1: 'default',
    })
    const routes = getLinuxTable('route').parse([handwritten('route4'), '[]', handwritten('addr')])
    expect(routes.map(({ vrf, prefix, type }) => `${vrf} ${prefix} ${type}`).sort()).toEqual([
      'default 10.0.0.21/32 unicast',
      'mgmt 0.0.0.0/0 unicast',
      'mgmt 0.0.0.0/0 unreachable',
      'red 10.1.13.1/32 local',
      'table-220 10.50.0.0/16 unicast',
    ])
  })
})

describe('a bridge without VLAN filtering', () => {
  it('omits VLAN settings that have no effect', () => {
    const vlans = JSON.stringify([{ ifname: 'swp1', vlans: [{ vlan: 1, flags: ['PVID'] }] }])
    const swp1 = getLinuxTable('link')
      .parse([captured('addr'), vlans])
      .find((row) => row.interface === 'swp1')
    expect(swp1).toMatchObject({ vlans: [], pvid: null })
  })
})

describe('LLDP', () => {
  it('returns no rows without neighbors', () => {
    expect(getLinuxTable('lldp').parse([captured('lldp-none')])).toEqual([])
  })

  it('falls back to the chassis ID and prefers the port ID to the description', () => {
    const lldpOutput = (chassis: object, port: object) =>
      JSON.stringify({ lldp: [{ interface: [{ name: 'swp7', chassis: [chassis], port: [port] }] }] })
    const chassis = { id: [{ type: 'mac', value: '02:00:00:00:00:01' }] }
    const port = { id: [{ type: 'ifname', value: 'swp3' }], descr: [{ value: 'to the rack' }] }
    expect(getLinuxTable('lldp').parse([lldpOutput(chassis, port)])).toEqual([
      {
        interface: 'swp7',
        peerHostname: '02:00:00:00:00:01',
        peerInterface: 'swp3',
        peerPortId: 'swp3',
        peerPortDescription: 'to the rack',
        peerChassisId: '02:00:00:00:00:01',
      },
    ])
  })
})

it('a policy rule keeps a selector that is not known', () => {
  const rule = { priority: 5, src: 'all', iif: 'swp9', iif_detached: null, color: 7, table: '100' }
  expect(getLinuxTable('rule').parse([JSON.stringify([rule])])).toMatchObject([
    { packets: 'from all iif swp9 color 7' },
  ])
})

it('sensors are read below `device`, and the unset limit of an NVMe drive is ignored', () => {
  const files = ['name:nvme', 'temp1_input:43850', 'temp1_max:65261850'].map(
    (file) => `hwmon/hwmon0/device/${file}\n`,
  )
  expect(getLinuxTable('sensors').parse([files.join('')])).toMatchObject([
    { name: 'nvme-temp1', message: null },
  ])
})
