import { describe, expect, it } from 'vitest'
import { parseCablingBlueprint } from '../../../../../src/admin/uploads/blueprint/parse.ts'
import { parseDeviceFile } from '../../../../../src/cli/settings/device-files/device-file.ts'
import { parseInventoryDevices } from '../../../../../src/cli/settings/device-files/inventory-devices.ts'

const parseInventory = (text: string, group = 'leaf') =>
  parseInventoryDevices('/nonexistent/hosts', text, group)

it.each([
  [
    'NetBox',
    'Name,Status,IP Address,Platform,IPv4 Address\nsw1,Active,10.0.0.1,Arista EOS,10.0.0.1\nPanel 1,Active,,,\nsw9,Planned,10.0.0.9,,',
    2,
  ],
  [
    "NetBox's API",
    JSON.stringify({
      next: 'page2',
      results: [{ name: 'sw1', primary_ip: { address: '10.0.0.1' }, platform: { name: 'eos' } }],
    }),
    1,
  ],
  [
    'Nautobot',
    'name,status__name,platform__name,primary_ip4__host,primary_ip6__host\nsw1,Active,arista_eos,10.0.0.1,NoObject',
    0,
  ],
  [
    'LibreNMS',
    JSON.stringify({
      devices: [
        { device_id: 1, hostname: '10.0.0.1', sysName: 'sw1', os: 'arista_eos', community: 'hunter2' },
      ],
    }),
    0,
  ],
  ['Oxidized', 'sw1:10.0.0.1:eos:admin:hunter2\n', 0],
  ["Oxidized's API", JSON.stringify([{ name: 'sw1', full_name: 'dc/sw1', ip: '10.0.0.1', model: 'EOS' }]), 0],
  ['Nornir', 'sw1:\n  hostname: 10.0.0.1\n  platform: eos\n  password: hunter2\n', 0],
])('reads the devices of %s, and none of its secrets', async (_, text, warnings) => {
  const list = await parseDeviceFile(text)
  expect(list).toMatchObject({
    entries: [{ name: 'sw1', address: '10.0.0.1', networkOs: 'eos' }],
    mistakes: [],
  })
  expect(list.warnings).toHaveLength(warnings)
  expect(JSON.stringify(list)).not.toContain('hunter2')
})

it.each(['sw1;cisco;up\nsw2;juniper;down\n', '- targets: [sw1]\n  labels: { site: a }\n'])(
  'reads %j',
  async (text) => {
    expect((await parseDeviceFile(text)).entries).toMatchObject([{ address: 'sw1' }])
  },
)

it('refuses an address that is in doubt', async () => {
  expect((await parseDeviceFile('name,status,ip,mgmt ip\nsw1,,10.0.0.1,10.0.0.2')).mistakes).toMatchObject([
    { line: 2 },
  ])
})

describe('an Ansible inventory', () => {
  it.each([
    ["'-o ProxyJump=ops@gw:2200'", 'ops@gw:2200', 0],
    ['-J gw -o StrictHostKeyChecking=no', 'gw', 1],
    [`'-o ProxyCommand="ssh -W %h:%p -q -p 2200 ops@gw"'`, 'ops@gw:2200', 0],
    ['-o ProxyCommand="ssh -i key -l ops gw nc %h %p"', 'ops@gw', 1],
    ['-J first,second', undefined, 1],
    ['-o ProxyCommand="corkscrew proxy 80 %h %p"', undefined, 1],
  ])('with %s', async (value, jump, ignored) => {
    const [{ settings }] = (
      await parseInventory(`[leaf]\nsw1\n[leaf:vars]\nansible_ssh_common_args=${value}`)
    ).entries
    expect([settings[0].jump, settings.filter(({ transport }) => !transport).length]).toEqual([jump, ignored])
  })

  it('excludes a range despite a mistake beside it, and needs no pattern to ignore a server', async () => {
    expect((await parseInventory('[sw]\nsw[1:3]\n[lab]\nsw[2:3] x = 1', 'sw,!lab')).entries).toMatchObject([
      { name: 'sw1' },
    ])
    const list = await parseInventoryDevices(
      '/nonexistent/hosts',
      'sw1 netq_credential=a\nweb a = b\nsw2 netq_credential = a',
    )
    expect(list.mistakes).toMatchObject([{ line: 3 }])
  })

  it("does not take NETCONF's port for SSH, and names a secret without its value", async () => {
    const [{ settings }] = (
      await parseInventory('[leaf]\nsw1 ansible_port=830 ansible_connection=netconf ansible_password=x')
    ).entries
    expect(settings).toEqual(['port', 'connection', 'password'].map((name) => ({ name: `ansible_${name}` })))
  })

  it.each([
    '[leaf]\nsw1\n[other]\nweb[9:1]\ndb a = b',
    'leaf: { hosts: { sw1: } }\nother: { hosts: { db: text } }',
    JSON.stringify({
      _meta: { hostvars: { 'Panel [A]': { ansible_host: [], netq_port: {} } } },
      leaf: { hosts: ['sw1'] },
      other: { hosts: ['Panel [A]'] },
    }),
  ])('has mistakes only in the hosts that are selected: %#', async (text) => {
    expect(await parseInventory(text)).toMatchObject({ entries: [{ name: 'sw1' }], mistakes: [] })
    expect((await parseInventory(text, 'other')).mistakes).not.toEqual([])
  })
})

describe("NetBox's cables", () => {
  const end = (device: string, name: string, type = 'interface') => [
    { object_type: `dcim.${type}`, object: { name, device: { name: device } } },
  ]
  const results = [
    { a_terminations: end('a', 'e1'), b_terminations: end('b', 'e2') },
    { a_terminations: end('a', 'e2'), b_terminations: end('c', '1', 'frontport') },
  ]
  const toPage = (i: number, count = 2) =>
    JSON.stringify({ count, [i ? 'previous' : 'next']: '"}', results: [{ id: i, ...results[i] }] })

  it.each([
    'ID,Termination A,Termination B,Status,Device A,Device B\n1,e1 (uplink),e2,Connected,a,b\n2,e3,e3,Planned,a,b',
    'ID;Side A;Termination A;Side B;Termination B\n1;a;e1;b;e2\n2;a;PSU1;pdu;4',
    'side_a_device,side_a_type,side_a_name,side_b_device,side_b_type,side_b_name\na,dcim.interface,e1,b,dcim.interface,e2\na,dcim.consoleport,0,c,dcim.consoleserverport,1',
    'Label,Device A,Termination A,Device B,Termination B\n# x,a,e9,b,e9\n#12,a,e1,b,e2\n#13,a,aux,b,1',
    JSON.stringify({ results }),
    'ID,Abschlusspunkt A,Abschlusspunkt B,Status,Gerät A,Gerät B\n1,e1,e2,Verbunden,a,b\n2,e3,e3,Geplant,a,b',
    'ID,终端,本端A,对端B,状态,设备A,设备B\n1,,e1,e2,已连接,a,b\n2,,e3,e3,已规划,a,b',
    toPage(0) + toPage(1),
    `[${toPage(1)},\n${toPage(0)}]`,
  ])('are a blueprint, without those that LLDP cannot confirm: %#', async (text) => {
    expect(await parseCablingBlueprint('cables', text)).toMatchObject({
      cables: [['a', 'e1', 'b', 'e2']],
      warnings: [expect.stringContaining('skipped 1 cable')],
    })
  })

  it.each([
    ['dispatch01', 2],
    ['cpanel', 2],
    ['rack1-patch-2', 1],
    ['CopperPatchPanel', 1],
  ])('with one to %s are %i links', async (device, count) => {
    const text = `Device A,Termination A,Device B,Termination B\na,e1,b,e1\na,e2,${device},e1`
    expect((await parseCablingBlueprint('cables', text)).cables).toHaveLength(count)
  })

  it.each([
    ['ID,Termination A,Termination B\n1,e1,e2', 'All Data'],
    [
      'Device A,Termination A,Device B,Termination B\na,e1,b,e1\na,e2,b',
      'line 3: the file ends in the middle',
    ],
    [
      'Device A,Termination A,Device B,Termination B\na,e1,b,"e1\na,e2,b,e2\n',
      'line 2: a quote is not closed',
    ],
    [JSON.stringify({ next: 'page2', results }), 'one page'],
    [toPage(0, 3) + toPage(0, 3) + toPage(1, 3), 'put all pages into the file'],
  ])('are refused if incomplete: %#', async (text, message) => {
    await expect(parseCablingBlueprint('cables', text)).rejects.toThrow(message)
  })
})
