import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { scrapeStore } from '../../../../src/query/metrics/scrape.ts'
import { writeRecords } from '../../../support/setting-edits.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
})
beforeEach(async () => {
  await store.clear()
  for (const host of ['leaf01', 'leaf02.example.net', 'spine01']) await store.addAgent(host)
})
afterAll(() => store.stop())

const netq = (line: string) => store.netq(line)
const readJson = async (line: string) => JSON.parse((await netq(`${line} json`)).out)
const listLabels = async (selector = ''): Promise<string[]> =>
  (await readJson(`${selector} show labels`.trim())).labels.map((label: object) =>
    Object.values(label).join(' ').trim(),
  )
const select = async (selector: string): Promise<string[]> =>
  (await readJson(`${selector} show agents`)).agents.map(({ hostname }: { hostname: string }) => hostname)

function importLabels(hostvars: object) {
  const file = join(store.paths.root, 'inventory.json')
  writeFileSync(file, JSON.stringify({ _meta: { hostvars } }))
  return netq(`import labels ${file}`)
}

test('the CLI overrides an import, which overrides the node, and deleting uncovers the next source', async () => {
  const agent = await store.addAgent('leaf01')
  await agent.report({ labels: { role: 'own', rack: 'r1', 'Bad Key': 'x', site: 'a\nb', pod: 7 } })
  await importLabels({ 'leaf01.example.net': { role: 'imported' } })
  await netq('add label leaf01 role=typed')
  expect(await listLabels()).toEqual([
    'leaf01 rack r1 netq.yml true',
    'leaf01 role typed cli true imported (ansible), own (netq.yml)',
  ])
  expect(await select('role=typed+rack=r1')).toEqual(['leaf01'])
  await netq('del label leaf01 role')
  expect(await select('role=imported')).toEqual(['leaf01'])
  expect(await netq('del label leaf01 role')).toMatchObject({ status: 1 })
  await netq('del imported-labels')
  expect(await select('role=own')).toEqual(['leaf01'])
})

test('a label waits for its agent, and applies to neither of two that its name could mean', async () => {
  expect((await netq('add label leaf03 role=leaf')).out).toContain('No agent has reported yet for leaf03')
  expect(await listLabels('role=leaf')).toEqual(['leaf03 role leaf cli false'])
  await store.addAgent('leaf03.ams.example.net')
  expect(await select('role=leaf')).toEqual(['leaf03.ams.example.net'])
  await store.addAgent('leaf03.fra.example.net')
  expect(await listLabels()).toEqual(['leaf03 role leaf cli false'])
  expect((await netq('add label leaf03 site=ams')).out).toContain('ambiguous')
})

test('a label replaces one that was set under another spelling of the name', async () => {
  await netq('add label leaf01 role=leaf rack=r1')
  await netq('add label leaf01.example.net role=border')
  expect(await listLabels()).toEqual(['leaf01 rack r1 cli true', 'leaf01 role border cli true'])
})

test('an import of 2,000 hosts replaces the previous one, and reports the difference', async () => {
  const others = Object.fromEntries(Array.from({ length: 1998 }, (_, i) => [`h${i}`, { site: 'ams' }]))
  await importLabels({ ...others, leaf01: { role: 'leaf', rack: 'r1' }, spine01: { role: 'spine' } })
  const { out } = await importLabels({ ...others, leaf01: { role: 'border' }, LEAF02: { role: 'leaf' } })
  expect(out).toContain('2000 hosts (site: 1998, role: 2): 1 added, 1 changed, 2 removed')
  expect(out).toContain('The inventory has no labels for spine01.')
  expect(await select('role=*')).toEqual(['leaf01', 'leaf02.example.net'])
  expect(await importLabels({})).toMatchObject({ status: 1 })
  expect((await readJson('show labels count')).count).toBe(2000)
})

test('concurrent edits are all kept, and the master refuses one that is based on outdated labels', async () => {
  await Promise.all(['a', 'b', 'c'].map((key) => netq(`add label leaf* ${key}=1`)))
  const outdated = await writeRecords(
    store.handle.redis,
    { hash: 'labels', field: 'text', text: '{"cli":{},"ansible":{}}' },
    { hash: 'labels', field: 'revision', text: 'next', requires: { is: 'unchanged', previous: '' } },
  )
  expect(outdated.outcome).toBe('TAKEN')
  expect(await select('a=1+b=1+c=1')).toEqual(['leaf01', 'leaf02.example.net'])
})

test('selectors work in checks, SQL, threshold rules, suppressions and metrics', async () => {
  await netq('add label leaf* role=leaf')
  expect((await readJson('check agents hostnames role=leaf')).summary.checkedNodeCount).toBe(2)
  const query = await readJson(
    'role=leaf query select\thostname,value\tfrom\tlabels\tjoin\tagents\tusing(hostname)',
  )
  expect(JSON.stringify(query)).toContain('{"hostname":"leaf02.example.net","value":"leaf"}')

  for (const host of ['leaf01', 'spine01'])
    await (await store.addAgent(host)).send('resources', Date.now(), {
      cpuPercent: 5,
      disks: [],
      services: [],
    })
  const added = await netq(
    'add tca event_id TCA_CPU_UTILIZATION_UPPER tca_name cpu scope role=leaf threshold 90',
  )
  expect(added.out).toContain('role=leaf now matches 2 of 3 nodes.')
  expect((await readJson('show tca tca_id cpu')).tca[0].matches).toBe(1)

  for (const host of ['leaf01', 'spine01']) await (await store.addAgent(host)).setSeen(1)
  await netq('add suppression leaves check agents hostname role=leaf for 1h')
  expect((await readJson('check agents')).failedNodes).toMatchObject([{ hostname: 'spine01' }])

  const scrape = (hostname: string) =>
    scrapeStore(store.handle, { collectors: ['hosts'], hostname, isMasterOnly: false })
  const metrics = gunzipSync(await scrape('role=leaf')).toString()
  expect(metrics).toContain('netq_host_label{hostname="leaf01",key="role",value="leaf"} 1')
  expect(metrics).not.toContain('spine01')
  await expect(scrape('role=leef')).rejects.toThrow('No node matches role=leef')
})

test('a selector that matches no node never looks like a good result', async () => {
  for (const command of ['show bgp', 'show alerts', 'show notifications', 'check agents', 'show labels'])
    expect(await netq(`role=leef ${command}`), command).toMatchObject({
      out: '',
      err: expect.stringContaining('No node matches role=leef'),
    })
  expect((await readJson('check agents hostnames leaf01,role=leef')).verdict).not.toBe('passed')
  expect((await netq('add suppression s check bgp hostname role=leef for 1h')).out).toContain(
    'Warning: no node',
  )
  expect(await netq('add label leef* role=leaf')).toMatchObject({ status: 1 })
})
