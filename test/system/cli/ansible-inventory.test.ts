import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { formatLabels } from '../../../src/base/text/net/labels.ts'
import { parseInventoryDevices } from '../../../src/cli/settings/device-files/inventory-devices.ts'
import { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { startThresholdStore, type ThresholdStore } from '../../support/threshold-store.ts'

const SECRET = 'hunter2-of-this-test'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
  for (const host of ['leaf01', 'leaf02', 'spine01.example.net']) await store.addAgent(host)
})
afterAll(() => store.stop())

/** Ansible takes seconds for a large inventory, which several tests import. */
const outputs = new Map<string, Buffer>()

/** Runs Debian's ansible-inventory on the files. */
function listInventory(files: Record<string, string>, options: readonly string[]): Buffer {
  const { root } = store.paths
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text)
  const args = [...Object.keys(files).flatMap((name) => ['-i', name]), '--list', ...options]
  const env = { PATH: process.env.PATH, HOME: root, LC_ALL: 'C.UTF-8' }
  return execFileSync('ansible-inventory', args, { cwd: root, env, stdio: 'pipe' })
}

function importInventory(files: Record<string, string>, { options = [] as string[], map = '' } = {}) {
  const key = JSON.stringify([files, options])
  if (!outputs.has(key)) outputs.set(key, listInventory(files, options))
  const path = join(store.paths.root, 'output.json')
  writeFileSync(path, outputs.get(key)!)
  return store.netq(`import labels ${path}${map && ` map ${map}`}`)
}

async function readLabels(): Promise<string[]> {
  const agents = await new LocalStoreReader({ get: async () => store.handle }).agents()
  return agents.map(({ hostname, labels = {} }) => `${hostname} ${formatLabels(labels)}`)
}

const INI = `
[leafs]
leaf[01:02].example.net rack=12
leaf[0003:1200].example.net
[spines]
SPINE01 rack="Row A"
[site_ams:children]
leafs
spines
[all:vars]
ansible_password=${SECRET}
`

test('an INI inventory of 1,200 hosts gives labels from variables and nested groups, and no secret', async () => {
  const { out, status } = await importInventory({ hosts: INI })
  expect(out).toContain('Imported the labels of 1201 hosts')
  expect(out).toContain('Warning: replaced spaces or symbols in rack with dashes: SPINE01')
  expect(status).toBe(0)
  expect(await readLabels()).toEqual([
    'leaf01 rack=12 role=leaf site=ams',
    'leaf02 rack=12 role=leaf site=ams',
    'spine01.example.net rack=Row-A role=spine site=ams',
  ])
  expect(await store.handle.redis.hget(store.handle.keys.labels, 'text')).not.toContain(SECRET)
})

// The variables have the shape that netbox.netbox.nb_inventory gives them, with and without `plurals`.
const YAML = `
all:
  hosts:
    leaf01: { device_roles: [tor-switch], sites: [ams1], racks: [!unsafe R1], custom_fields: { pod: 3 } }
    leaf02: { role: leaf, site: '{{ dc }}', rack_role: compute, zone: b, limits: [.inf, -.inf, .nan] }
    spine01:
      role: spine
      site: !vault |
        $ANSIBLE_VAULT;1.1;AES256
        3030
    Core Router: { role: core }
  children:
    site_group_emea: { hosts: { leaf01: } }
    rack_role_compute: { hosts: { leaf02: } }
`

test("NetBox's names, constructed groups and mappings give labels, and the rest is reported", async () => {
  const constructed = 'plugin: constructed\nkeyed_groups: [{ key: zone, prefix: az }]\n'
  const map = 'pod=custom_fields.pod zone=group:az_*'
  const { out } = await importInventory({ 'hosts.yml': YAML, 'constructed.yml': constructed }, { map })
  expect(await readLabels()).toEqual([
    'leaf01 pod=3 rack=R1 role=tor-switch site=ams1',
    'leaf02 role=leaf zone=b',
    'spine01.example.net role=spine',
  ])
  expect(out).toMatch(/skipped site where it is a template.*: leaf02/)
  expect(out).toMatch(/skipped site where it is encrypted.*: spine01/)
  expect(out).toContain('skipped names that no agent can have: Core Router')
})

test.each([
  ['--export', INI, { options: ['--export'] }, 'without --export'],
  ['--yaml', INI, { options: ['--yaml'] }, 'is not the complete JSON output'],
  ['a source that failed', '[broken', {}, 'has no hosts'],
  ['a secret', INI, { map: 'x=ansible_password' }, 'may hold a secret'],
  ['a key named like a secret', INI, { map: 'x=snmp_authkey' }, 'may hold a secret'],
  ['a key that is mapped twice', INI, { map: 'site=rack site=group:leafs' }, 'site is mapped twice'],
  ['a mistyped variable', INI, { map: 'site=datacentre' }, 'has a value for site=datacentre'],
])('%s is refused, and changes nothing', async (_name, hosts, options, problem) => {
  const before = await readLabels()
  const { status, err } = await importInventory({ hosts }, options)
  expect({ status, err }).toEqual({ status: 1, err: expect.stringContaining(problem) })
  expect(err).not.toContain(SECRET)
  expect(await readLabels()).toEqual(before)
})

const DEVICE_INVENTORIES = {
  'hosts.ini': `
edge1:2222 ansible_host="192.0.2.1" # a comment
[leafs]
leaf[08:12:2]-[a:b] ansible_password='${SECRET} #x' ansible_port=22
192.0.2.7 netq_port=1161
[spines]
spine1 ansible_host=192.0.2.2
spine2 netq_credential=own
[fabric:children]
spines
leafs
[fabric:vars]
netq_credential = "fabric"
netq_port=162
[spines:vars]
netq_credential=spines
[all:vars]
netq_credential=default
`,
  'hosts.yml': `
all:
  vars: &defaults { netq_credential: default }
  hosts:
    edge1:
  children:
    fabric:
      vars: { <<: *defaults, netq_port: 162 }
      children:
        spines:
          vars: { netq_credential: spines }
          hosts:
            spine[1:2]:
              ansible_password: !vault |
                $ANSIBLE_VAULT;1.1;AES256
                3662
    a_first:
      vars: { ansible_group_priority: 5, netq_port: 163 }
      hosts: { spine1: ~ }
`,
}

test.each(Object.entries(DEVICE_INVENTORIES))(
  'the devices of %s are those that Ansible finds',
  async (name, text) => {
    const root = join(store.paths.root, 'devices')
    const files = {
      [name]: text,
      'group_vars/all.yml': 'netq_address: ""\n',
      'group_vars/leafs/main.yml': 'netq_credential: leafs\n',
      'host_vars/spine2': 'ansible_host: 192.0.2.3\n',
    }
    for (const [file, content] of Object.entries(files)) {
      mkdirSync(dirname(join(root, file)), { recursive: true })
      writeFileSync(join(root, file), content)
    }
    const env = { PATH: process.env.PATH, HOME: root, LC_ALL: 'C.UTF-8' }
    const output = execFileSync('ansible-inventory', ['-i', name, '--list'], {
      cwd: root,
      env,
      stdio: 'pipe',
    })
    const listDevices = async (content: string) => {
      const { entries, mistakes } = await parseInventoryDevices(join(root, name), content)
      expect(mistakes).toEqual([])
      return entries
        .map(({ address, name, port, credential }) => `${name} ${address} ${port} ${credential}`)
        .sort()
    }
    const devices = await listDevices(text)
    expect(devices).toContainEqual(expect.stringContaining('spine2 192.0.2.3 162'))
    expect(devices).toEqual(await listDevices(String(output)))
  },
)
