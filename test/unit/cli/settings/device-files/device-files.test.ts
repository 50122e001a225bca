import { expect, test } from 'vitest'
import { parseDeviceFile } from '../../../../../src/cli/settings/device-files/device-file.ts'
import type { DeviceList } from '../../../../../src/cli/settings/device-files/device-list.ts'
import { parseInventoryDevices } from '../../../../../src/cli/settings/device-files/inventory-devices.ts'

const SECRET = 'Tr0ub4dor'
const parseInventory = (text: string, pattern?: string) =>
  parseInventoryDevices('/nonexistent/hosts', text, pattern)
const listMistakes = ({ mistakes }: DeviceList) => mistakes.map(({ line, problem }) => `${line}: ${problem}`)

test.each([
  'address,name,port\n10.1.0.1,007,1161\n',
  'sep=;\nSwitches;;\n\n"Host Name";Site;IP Address;SNMP Port\n007;"a;\n""b""";10.1.0.1;1161,0\n;;;\n',
  '# exported\nPort\tIP\tName\n1161\t 10.1.0.1 \t007',
  'host,name,port,role\n10.1.0.1,007,1161,host\nhost,name,port,role\n',
  'host,ip,port\n007,10.1.0.1,1161\n',
  '- { host: 10.1.0.1, name: "007", port: 1161 }\n',
  'port: 1161\ndevices:\n  - IP: 10.1.0.1\n    name: 007\n',
  'base: &base { port: 1161 }\ndevices:\n  - { <<: *base, address: 10.1.0.1, name: "007" }\n',
  '[{"address": "10.1.0.1", "name": "007", "port": 1161, "credential": null}]',
])('reads the device of %j', async (text) => {
  expect(await parseDeviceFile(text)).toEqual({
    entries: [{ line: expect.any(Number), address: '10.1.0.1', name: '007', port: '1161' }],
    mistakes: [],
  })
})

test("reads Netmiko's columns", async () => {
  const { entries } = await parseDeviceFile('device_type,host,username\ncisco_nxos,198.18.0.21,ops\n')
  expect(entries).toEqual([{ line: 2, address: '198.18.0.21', networkOs: expect.stringMatching(/nxos/) }])
})

test('reads a plain list of addresses, with their lines', async () => {
  expect((await parseDeviceFile('# core\n10.1.0.1 # first\n\nsw2.example.net\n')).entries).toEqual([
    { line: 2, address: '10.1.0.1' },
    { line: 4, address: 'sw2.example.net' },
  ])
})

test.each([
  ['', 'the file lists no devices'],
  ['address,credentail\n10.1.0.1,a\n', '1: unknown column `credentail`. Did you mean credential?'],
  ['ip,address\n', '1: two columns give the address'],
  ['address,note\n10.1.0.1,"a\nb"\n10.1.0.2,a,b\n', '4: the row does not fit the header'],
  [`address,note\n\n10.1.0.1,"${SECRET}\n10.1.0.2,b\n`, '3: a quote is not closed'],
  [`10.1.0.1,${SECRET}\n`, '1: expected a CSV header'],
  [`[all]\nsw1 ansible_password=${SECRET}\n`, 'use `netq add devices inventory`'],
  [`devices:\n  - address: a\n    password: ${SECRET}\n`, '2: secrets do not belong'],
  [`devices:\n  - { address: a } ${SECRET}\n`, '2: not valid YAML: '],
  [`community: ${SECRET}\ndevices: []\n`, '1: only credential, driver, port and devices'],
])('explains %j without quoting a secret', async (text, mistake) => {
  const list = await parseDeviceFile(text)
  expect(listMistakes(list).join('\n')).toContain(mistake)
  expect(JSON.stringify(list)).not.toContain(SECRET)
})

const INVENTORY = `[core]
sw[1:3] ansible_password=${SECRET}
[lab]
sw3
web1
[core:vars]
ansible_network_os=eos
`

test.each([
  [undefined, 'sw1 sw2 sw3'],
  ['core,!lab', 'sw1 sw2'],
  ['core:&lab', 'sw3'],
  ['web*,sw1', 'sw1 web1'],
  ['!core', 'web1'],
])('the pattern %s selects %s from an inventory', async (pattern, names) => {
  const list = await parseInventory(INVENTORY, pattern)
  expect(list.entries.map(({ name }) => name).join(' ')).toBe(names)
  expect(JSON.stringify(list)).not.toContain(SECRET)
})

test.each([
  [INVENTORY, 'core,!lba', 'no host matches lba. The groups are all, core, lab'],
  ['web1\n', undefined, 'no host has ansible_network_os or netq_credential'],
  [`sw1 ansible_password= ${SECRET}\n`, 'all', '1: expected a host, then'],
  [`[a]\nansible_password=${SECRET}\n`, 'all', '2: expected a host, then'],
  [`[a:vars]\n${SECRET}\n`, 'all', '2: expected `variable=value`'],
  ['sw[1:999999999]\n', 'all', '1: a range of hosts is'],
  ['sw1 ansible_host="{{ ip }}"\n', 'all', '1: ansible_host of sw1 is a template'],
  [`all:\n  hosts:\n    sw1: { a: "${SECRET}\\q" }\n`, 'all', '3: not valid YAML'],
  [`all:\n  hosts:\n    sw1:\n    ansible_password: ${SECRET}\n`, 'all', '4: expected `host:`'],
  [`sw1 ansible_password=${SECRET}\nsw2 ansible_network_os=“eos”\n`, 'all', '2: this has curly quotes'],
  ['[a]\nsw1 \u200bansible_host=10.0.0.1\n', 'all', '2: this has curly quotes'],
  [
    'all:\n  hosts:\n    sw1:\n    \u00a0\u00a0ansible_host:\n',
    'all',
    '4: this has curly quotes, a no-break',
  ],
  ['all:\n  hosts:\n    sw1:\n  vars:\n    netq_port:\u00a0443\n', 'all', '5: this has curly quotes'],
  ['core:\n  sw1:\n', 'all', '2: a group can only have hosts, vars and children'],
  ['plugin: netbox.netbox.nb_inventory\n', 'all', 'ansible-inventory --list'],
])('explains the inventory %j without quoting a secret', async (text, pattern, mistake) => {
  const list = await parseInventory(text, pattern)
  expect(listMistakes(list).join('\n')).toContain(mistake)
  expect(JSON.stringify(list)).not.toContain(SECRET)
})
