import { expect, test } from 'vitest'
import { MAX_INTENT_RULES, parseFileRules, parseTraceRules } from '../../../../src/settings/intent/schema.ts'
import { toScheduledTrace, toTraceRule } from '../../../../src/settings/validations/saved-trace.ts'
import { scheduledTraceMigration } from '../../../../src/store/migrations/scheduled-traces.ts'
import { listNumbers } from '../../../support/limits.ts'
import { listFlows } from '../../../support/query/flows.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const BASE = { name: 'web', created: 7, by: 'alice on 10.0.0.5', every: 300_000 }
const MAC = { mac: '02:00:00:00:99:01', vlan: true, '1-4096': '10' }
const toValidation = (args: object) => ({ ...BASE, check: 'trace', args: { source: 'server01', ...args } })

function migrate(args: object, intent = {}, validations = {}) {
  const web = JSON.stringify(toValidation(args))
  return scheduledTraceMigration.migrate({ validations: { ...validations, web }, intent })
}

test.each([
  [
    { ip: '10.0.0.9', bidir: true },
    { targets: ['10.0.0.9'], protocol: 'icmp', trace: { isOneWay: false } },
  ],
  [
    { target: 'db01', vrf: 'red', 'dst-port': '443', 'src-port': '99', 'packet-size': '1400' },
    { targets: ['db01'], vrf: 'red', protocol: 'tcp', ports: ['443'], trace: { sourcePort: 99, size: 1400 } },
  ],
  [{ ip: '10.0.0.9', 'ip-protocol': 'UDP' }, { protocol: 'udp' }],
  [MAC, { targets: [MAC.mac], vlan: 10, trace: { isOneWay: true } }],
  [{ target: 'default/web:http' }, { targets: ['default/web:http'] }],
])('the trace %j becomes the rule that the command declares', (args, expected) => {
  const { validations, intent } = migrate(args)
  const [rule] = parseTraceRules(intent)
  expect(validations).toEqual({})
  expect(rule).toMatchObject({ name: 'trace/web', sources: ['server01'], since: 7, ...expected })
  expect(rule).toEqual(toTraceRule(toValidation(args)))
  expect(toScheduledTrace(rule)).toEqual(toValidation(args))
})

test('a full intent with a rule of the same name, and the other validations, stay as they are', () => {
  const names = ['web', ...listNumbers(MAX_INTENT_RULES - 1).map(String)]
  const rules = names.map((name) => ({ name, kind: 'reach', sources: ['a'], targets: ['b'] }))
  const peering = JSON.stringify({ ...BASE, name: 'peering', check: 'bgp', args: {} })
  const migrated = migrate(MAC, { rules: JSON.stringify(rules) }, { peering })
  expect(migrated.validations).toEqual({ peering })
  expect(parseFileRules(migrated.intent)).toEqual(rules)
  expect(parseTraceRules(migrated.intent)).toMatchObject([{ name: 'trace/web' }])
  expect(scheduledTraceMigration.migrate(migrated)).toEqual(migrated)
})

test.each([
  { ...MAC, 'dst-port': '80' },
  { mac: MAC.mac },
  { ip: '10.1.2.101', 'ip-protocol': 'sctp' },
  { ip: '10.1.2.101', 'dst-port': 'https' },
])('the trace %j, which could never run, is kept and stays unknown', async (args) => {
  const rules = parseTraceRules(migrate(args).intent)
  expect(rules.map(toScheduledTrace)).toEqual([toValidation(args)])
  expect(await listFlows(leafSpine(), rules)).toEqual([expect.stringMatching(/^trace\/web unknown: /)])
})
