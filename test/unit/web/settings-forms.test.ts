import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { buildJsonSchema, exportDocument } from '../../../src/admin/settings/document.ts'
import { planConfiguration } from '../../../src/admin/settings/plan.ts'
import { SECTIONS } from '../../../src/admin/settings/sections.ts'
import { rejectMistakes } from '../../../src/admin/uploads/parse-worker.ts'
import { SETTING_GROUPS } from '../../../src/settings/framework/section-form.ts'
import { SECTION_FORMS } from '../../../src/settings/section-forms.ts'
import { placeErrors } from '../../../web/pages/settings/form-errors.ts'
import {
  buildValue,
  describeNameField,
  listFields,
  listSchemaFields,
  listTypes,
  splitChoices,
} from '../../../web/pages/settings/form-model.ts'
import { findGroup, listRows, listSections } from '../../../web/pages/settings/section-model.ts'
import { assessSetup } from '../../../web/pages/settings/setup-progress.ts'
import { SAMPLE_CONFIGURATION } from '../../support/sample-configuration.ts'

const schema = buildJsonSchema()
const emptyStore = Object.fromEntries(SECTIONS.map(({ hash }) => [hash, {}]))
const findSection = (key, configuration = {}) =>
  listSections(schema, configuration).find(({ form }) => form.key === key)
const listKeys = (key, draft, stored?) =>
  listFields({ section: findSection(key), name: 'x', draft, stored }, {}).map((field) => field.key)

describe('the declarations', () => {
  it('give each section a form, and its old URL a group', () => {
    const keys = SECTIONS.map(({ key }) => key)
    expect(SECTION_FORMS.map(({ key }) => key).sort()).toEqual(keys.toSorted())
    expect(keys.filter((key) => key in SETTING_GROUPS || !findGroup(key))).toEqual([])
  })

  it.each(SECTIONS.map(({ key }) => key))('label every field of %s, and no other', (key) => {
    const { form, schema: sectionSchema, fixedFields } = findSection(key)
    const types = listTypes(sectionSchema)
    for (const type of types.length > 0 ? types : [undefined]) {
      const keys = fixedFields
        ? Object.keys(sectionSchema.properties)
        : listSchemaFields(sectionSchema, '', type).map((field) => field.key)
      const fields = form.describeFields({ type }, keys)
      expect(Object.keys(fields).sort()).toEqual(keys.toSorted())
      for (const { label, help } of Object.values(fields)) {
        expect(label).toMatch(/^[A-Z][^_`]+$/)
        expect(`${label} ${help}`).not.toMatch(/integration|notifier/i)
      }
    }
    expect(form.describeRow === undefined).toBe(fixedFields !== undefined)
  })

  it('offer the values that the schema lists as choices, and fold no required field away', () => {
    const fields = listSections(schema, {}).flatMap((section) =>
      [undefined, ...listTypes(section.schema)].flatMap((type) =>
        [...(section.fixedFields?.keys() ?? ['x'])].flatMap((name) =>
          type === undefined && listTypes(section.schema).length > 0
            ? []
            : listFields({ section, name, draft: { type }, stored: undefined }, {}),
        ),
      ),
    )
    const unoffered = fields.flatMap(({ key, schema: { enum: values, examples }, choices }) =>
      (values ?? examples ?? []).filter((value) => !choices?.has(value)).map((value) => `${key} ${value}`),
    )
    expect(unoffered).toEqual([])
    expect(fields.filter(({ isRequired, form }) => isRequired && form.isRare)).toEqual([])
    for (const { choices = new Map() } of fields) expect(new Set(choices.values()).size).toBe(choices.size)
  })
})

describe('a form', () => {
  it('has one URL for Slack, unless a file has set the relay', () => {
    expect(listKeys('channels', { type: 'slack' })).not.toContain('url')
    expect(listKeys('channels', {}, { type: 'slack', url: 'https://relay' })).toContain('url')
  })

  it('saves every object as it is stored, if no field is touched', () => {
    const configuration = parse(SAMPLE_CONFIGURATION)
    for (const section of listSections(schema, configuration))
      for (const [name, stored] of section.objects) {
        const object = { section, name, stored, draft: {} }
        expect(buildValue(listFields(object, configuration), object), name).toEqual(stored)
      }
  })

  it('drops the fields that another value rules out', () => {
    const stored = { every: '5m', trace: { from: 'a', to: 'b' } }
    const object = { section: findSection('validations'), name: 'x', stored, draft: { check: 'bgp' } }
    expect(buildValue(listFields(object, {}), object)).toEqual({ check: 'bgp', every: '5m' })
    expect(listKeys('thresholds', { event: 'TCA_DISK_READ_ONLY' })).not.toContain('threshold')
  })

  it('keeps the regular expression of a filter whole when a choice is added to it', () => {
    const texts = ['Fan|PSU', '(Fan|PSU|Link).*|Temp', 'Temp|B.*', 'a\\|b|Fan']
    expect(texts.map((text) => splitChoices(text, { label: '', separator: '|' }))).toEqual([
      ['Fan', 'PSU'],
      ['(Fan|PSU|Link).*', 'Temp'],
      ['Temp', 'B.*'],
      ['a\\|b', 'Fan'],
    ])
  })

  it('offers the stored channels as the outputs of a filter', () => {
    const object = { section: findSection('filters'), name: 'x', stored: undefined, draft: {} }
    const output = listFields(object, { channels: [{ name: 'chat' }] }).find(({ key }) => key === 'output')
    expect([...output.choices.keys()]).toEqual(['ALL', 'None', 'chat'])
  })
})

describe("the server's errors", () => {
  async function submit(what, name, draft) {
    const section = findSection(what)
    const object = { section, name, draft, stored: undefined }
    const fields = listFields(object, {})
    const request = { do: 'add', what, name, value: buildValue(fields, object) }
    const inputs = { stored: emptyStore, agentHosts: [], by: 'root', now: 0, isAdministrator: true }
    const { message, reason } = await planConfiguration(request, inputs)
      .catch(rejectMistakes)
      .catch((error) => error)
    const shown = [describeNameField(section), ...fields]
    return placeErrors({ message, facts: reason.facts }, shown, `${what} ${name}`)
  }
  const cpu = { event: 'TCA_CPU_UTILIZATION_UPPER', threshold: '90' }
  const mail = { type: 'email', server: 'localhost', from: 'a@b', to: 'c@d' }

  it.each([
    ['channels', 'a b', { type: 'slack', webhook: 'http://127.0.0.1:9/' }, 'name'],
    ['channels', 'x', { ...mail, to: 'c@d, nobody' }, 'to'],
    ['channels', 'x', { ...mail, user: 'me' }, 'user'],
    ['filters', 'default', {}, 'name'],
    ['filters', 'x', { 'rule.hostname': '(' }, 'rule.hostname'],
    ['filters', 'x', { output: 'ALL, None' }, 'output'],
    ['thresholds', 'a b', cpu, 'name'],
    ['thresholds', 'x', { ...cpu, threshold: '101' }, 'threshold'],
    ['thresholds', 'x', { ...cpu, recovery: '95' }, 'recovery'],
    ['thresholds', 'x', { ...cpu, scope: 'a,b' }, 'scope'],
    ['thresholds', 'x', { ...cpu, duration: 'long' }, 'duration'],
    ['validations', 'x', { check: 'bgp', every: '5s' }, 'every'],
    ['validations', 'x', { every: '5m', 'trace.from': 'a', 'trace.to': '!' }, 'trace.to'],
    ['suppressions', 'x', { check: 'bgp', about: '/(/' }, 'about'],
    ['suppressions', 'x', { check: 'bgp', until: 'soon' }, 'until'],
    ['intent', 'x', { from: 'a', reach: '10.0.0.300' }, 'reach'],
    ['credentials', 'x', { type: 'password', user: 'a b', password: 'c' }, 'user'],
    ['devices', 'x', { address: '1.2.3', credential: 'c' }, 'address'],
    ['devices', 'x', { address: '127.0.0.1', credential: 'c' }, 'credential'],
    ['devices', 'x', { address: '127.0.0.1', port: '0', credential: 'c' }, 'port'],
    ['labels', 'Leaf 1', { '': 'role=leaf' }, 'name'],
    ['labels', 'leaf01', { '': 'role' }, ''],
    ['limits', 'hosts', { '': '0' }, ''],
    ['notifier', 'console_url', { '': 'netq' }, ''],
    ['blueprint', 'a:swp1', { '': 'b' }, ''],
    ['profiles', 'x', { match: '1.3.6', cpu: '[{' }, 'cpu'],
  ])('of %s %s %j are beside the field "%s"', async (what, name, draft, field) => {
    const { byField, general } = await submit(what, name, draft)
    expect([[...byField.keys()], general]).toEqual([[field], []])
  })

  it('name fields by their labels, and stay visible if they concern none', async () => {
    expect((await submit('intent', 'x', { from: 'a' })).general).toEqual([
      'The rule needs "Must reach", "Must never reach" or "Anycast addresses".',
    ])
    expect(placeErrors({ message: 'No master.', facts: undefined }, [], '').general).toEqual(['No master.'])
  })
})

it('words each row as a sentence', () => {
  const { thresholds } = exportDocument(emptyStore)
  const sample = parse(SAMPLE_CONFIGURATION)
  const rows = listSections(schema, { ...sample, thresholds }).flatMap(listRows)
  expect(Object.fromEntries(rows.map(({ name, text, value }) => [name, value ?? text]))).toMatchObject({
    'flow-learning': 'On',
    hosts: '5,000 (default)',
    'history-days:route': '7',
    'web-to-db': 'role=leaf must reach 10.0.0.9, db* port 5432.',
    sw2: 'Arista EOS at 127.0.0.1:16102, with the credential login.',
    mail: 'Email to noc@example.net, for INFO and above.',
    20: 'Notifications of type Fan are dropped.',
    peering: 'Shows the bgp check every 5m.',
    TCA_DISK_READ_ONLY_DEFAULT: 'WARNING when a filesystem is read-only on any node.',
    TCA_RX_ERRORS_UPPER_DEFAULT: 'WARNING when RX errors are above 60 per minute for 5m on any node.',
  })
  expect(rows.map(({ title }) => title)).toContain('Interface: RX errors too high (default)')
})

describe('the setup', () => {
  const fresh = { status: 'Fresh' }
  const done = {
    configuration: { channels: [{ name: 'chat' }], settings: { probes: 'on', 'flow-learning': 'on' } },
    agents: [fresh, fresh, fresh, fresh],
    cluster: { formed: true, state: 'in order', servers: [{}, {}, {}] },
  }
  const listStates = (changes) =>
    Object.values(assessSetup({ ...done, ...changes }))
      .map(({ state }) => state)
      .join(' ')

  it('marks what is done', () => {
    expect(listStates({})).toBe('done done done done done')
    const cluster = { formed: false, state: 'in order', servers: [{}] }
    expect(listStates({ configuration: {}, agents: [fresh], cluster })).toBe('open open open open open')
  })

  it('marks nothing that is unknown or broken as done', () => {
    expect(listStates({ agents: undefined, cluster: undefined })).toBe('unknown done done done unknown')
    const agents = [...done.agents, { status: 'Rotten' }]
    expect(listStates({ agents, cluster: { ...done.cluster, state: 'degraded' } })).toBe(
      'impaired done done done impaired',
    )
  })
})
