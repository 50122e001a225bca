import { encodeElement, encodeInteger, encodeOid, encodeString } from '../lab/snmp/ber.ts'
import type { FakeVarbind } from '../lab/snmp/fake-agent.ts'

/** The rows that the synthetic switch has, by table name. */
export const SWITCH_ROWS = { link: 55, lldp: 55, bgp: 8, vlan: 10, mac: 200, neighbor: 100, route: 200 }

const MIB_2 = '1.3.6.1.2.1'
const CISCO = '1.3.6.1.4.1.9.9'
const LLDP = '1.0.8802.1.1.2.1'
const COUNTER32 = 0x41
const GAUGE = 0x42
const TICKS = 0x43
const COUNTER64 = 0x46

const encodeMac = (n: number) => encodeString(Buffer.from([2, 0, 0, 0, n >> 8, n & 0xff]))
const encodeValue = (value: number | string | Buffer) =>
  typeof value === 'number' ? encodeInteger(value) : typeof value === 'string' ? encodeString(value) : value

/**
 * Returns the objects of a synthetic leaf switch whose 55 ports are all up and have a neighbor.
 * It has Cisco's MIBs, whose profile reads the most.
 */
export function listSwitchObjects(): FakeVarbind[] {
  const objects: FakeVarbind[] = []
  const addRow = (entry: string, index: string | number, row: Record<number, number | string | Buffer>) => {
    for (const [column, value] of Object.entries(row))
      objects.push([`${entry}.${column}.${index}`, encodeValue(value)])
  }
  const count = (tag: number, value: number, ...columns: number[]) =>
    Object.fromEntries(columns.map((column) => [column, encodeInteger(value, tag)]))
  addRow(`${MIB_2}.1`, 0, {
    1: 'A switch',
    2: encodeOid('1.3.6.1.4.1.9.1'),
    ...count(TICKS, 9e6, 3),
    5: 'leaf',
  })
  addRow(`${MIB_2}.4`, 0, { 1: 1 })
  addRow(`${MIB_2}.15`, 0, { 2: 65_001 })
  for (let i = 1; i <= SWITCH_ROWS.link; i++) {
    const name = `Ethernet${i}`
    const errors = count(COUNTER32, 17, 13, 14, 19, 20)
    addRow(`${MIB_2}.2.2.1`, i, { 1: i, 2: name, 3: 6, 4: 9214, 6: encodeMac(i), 7: 1, 8: 1, ...errors })
    const traffic = count(COUNTER64, 2 ** 44 + i, 6, 7, 8, 9, 10, 11, 12, 13)
    addRow(`${MIB_2}.31.1.1.1`, i, { 1: name, ...traffic, ...count(GAUGE, 25_000, 15), 18: `to host${i}` })
    addRow(`${MIB_2}.10.7.2.1`, i, count(COUNTER32, 0, 2, 3))
    addRow(`${MIB_2}.17.1.4.1`, i, { 2: i })
    addRow(`${MIB_2}.17.7.1.4.5.1`, i, count(GAUGE, 1, 1))
    addRow(`${LLDP}.3.7.1`, i, { 2: 5, 3: name, 4: name })
    addRow(`${LLDP}.4.1.1`, `0.${i}.1`, {
      4: 4,
      5: encodeMac(100 + i),
      6: 5,
      7: 'eth1',
      8: 'uplink',
      9: `host${i}`,
    })
  }
  for (let i = 1; i <= SWITCH_ROWS.bgp; i++) {
    addRow(`${MIB_2}.4.20.1`, `10.0.${i}.1`, {
      2: i,
      3: encodeElement(0x40, Buffer.from([255, 255, 255, 0])),
    })
    addRow(`${MIB_2}.4.24.7.1`, `1.4.10.0.${i}.0.24.2.0.0.1.4.0.0.0.0`, { 7: i, 8: 3, 9: 2, 12: 0 })
    addRow(`${MIB_2}.15.3.1`, `10.0.${i}.2`, { 2: 6, 3: 2, 9: 65_000 })
  }
  const allPorts = encodeString(Buffer.from('fffffffffffffe', 'hex'))
  for (let i = 1; i <= SWITCH_ROWS.vlan; i++) {
    addRow(`${MIB_2}.17.7.1.4.2.1`, `0.${i}`, { ...count(GAUGE, i, 3), 4: allPorts })
    addRow(`${MIB_2}.17.7.1.4.3.1`, i, { 2: allPorts })
  }
  for (let i = 1; i <= SWITCH_ROWS.mac; i++)
    addRow(`${MIB_2}.17.7.1.2.2.1`, `${1 + (i % 10)}.2.0.0.0.9.${i}`, { 2: 1 + (i % 55), 3: 3 })
  for (let i = 1; i <= SWITCH_ROWS.neighbor; i++) {
    addRow(`${MIB_2}.4.22.1`, `1.10.0.1.${i + 1}`, { 2: encodeMac(1000 + i), 4: 3 })
    addRow(`${MIB_2}.4.35.1`, `1.1.4.10.0.1.${i + 1}`, { 4: encodeMac(1000 + i), 6: 3 })
  }
  for (let i = 1; i <= 8; i++) {
    addRow(`${CISCO}.13.1.3.1`, i, { 2: `Sensor ${i}`, 3: 40, 6: 1 })
    addRow(`${CISCO}.13.1.${i > 2 ? 4 : 5}.1`, i, { 2: `Part ${i}`, 3: 1 })
    addRow(`${CISCO}.23.1.2.1.1`, `${i}.1`, { 6: `host${i}`, 7: 'eth1' })
  }
  addRow(`${CISCO}.109.1.1.1.1`, 1, count(GAUGE, 20, 5, 7, 8, 12, 13))
  addRow(`${CISCO}.48.1.1.1`, 1, { 2: 'Processor', ...count(GAUGE, 1e9, 5, 6) })
  for (let i = 1; i <= SWITCH_ROWS.route; i++)
    addRow(`${MIB_2}.4.24.7.1`, `1.4.10.1.${i}.0.24.2.0.0.1.4.10.0.1.2`, { 7: 1, 8: 4, 9: 14, 12: 20 })
  return objects
}
