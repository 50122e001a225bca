import fc from 'fast-check'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { parseIntentFile } from '../../../../src/admin/uploads/intent-file.ts'
import { formatIntentFile } from '../../../../src/settings/intent/format.ts'
import type { IntentRule } from '../../../../src/settings/intent/schema.ts'

const read = async (text: string) => (await parseIntentFile('intent.yml', text)).rules
const readTargets = async (value: string) =>
  (await read(`rules:\n  a:\n    from: leaf01\n    reach: ${value}\n`))[0]!.targets

it('reads each kind of rule', async () => {
  const text = `
rules:
  web-to-db:
    from: role=web+site=ams
    reach: [role=db, DB-Backup.]
  guests:
    from: 10.9.0.0/16
    never:
      - 10.0.0.0/8
      - FD00:0::/8
    vrf: red
  dns: {anycast: 10.0.0.53/32}
`
  expect(await read(text)).toEqual([
    { name: 'web-to-db', kind: 'reach', sources: ['role=web+site=ams'], targets: ['role=db', 'db-backup'] },
    {
      name: 'guests',
      kind: 'never',
      sources: ['10.9.0.0/16'],
      targets: ['10.0.0.0/8', 'fd00::/8'],
      vrf: 'red',
    },
    { name: 'dns', kind: 'anycast', sources: [], targets: ['10.0.0.53'] },
  ])
})

it.each([
  ['leaf01, leaf02 leaf01', ['leaf01', 'leaf02']],
  ['10.1.0.0 255.255.0.0', ['10.1.0.0/16']],
  ['10.0.0.1 10.0.0.2', ['10.0.0.1', '10.0.0.2']],
  ['::/0', ['::/0']],
  ["'*'", ['*']],
  ['leaf0[1-4]', ['leaf0[1-4]']],
  ['007', ['007']],
])('reads the targets %s', async (value, targets) => {
  expect(await readTargets(value)).toEqual(targets)
})

it.each([
  ['10.0.0.1/24', 'write 10.0.0.1 for the address, or 10.0.0.0/24 for the prefix'],
  ['10.0.0.256', 'is not an address or prefix'],
  ['10.0.0.*', 'is not an address or prefix'],
  ['10.0.0.1:443', 'Remove the port'],
  ['fe80::1%swp1', 'is not an address or prefix'],
  ['role=leaf,site=ams', 'role=leaf+site=ams for nodes with both labels'],
  ['role=', 'is not a label selector'],
  ["'!leaf01'", 'is not a hostname'],
  ["''", 'is not a hostname'],
  ['[]', '`reach` must be a hostname'],
  ['{role: db}', '`reach` must be a hostname'],
])('refuses the target %s, with its line', async (value, message) => {
  await expect(readTargets(value)).rejects.toMatchObject({
    issues: [{ line: 4, message: expect.stringContaining(message) }],
  })
})

it.each([
  ['', 1, 'expected `rules:`'],
  ['rules:\n  - from: a\n    reach: b', 1, 'named rules'],
  ['rules:\n  a:\n    from: a', 2, 'needs `reach`, `never` or `anycast`'],
  ['rules:\n  a:\n    never: b', 2, 'needs `from`'],
  ['rules:\n  a:\n    from: a\n    reach: b\n    never: c', 5, 'write two rules'],
  ['rules:\n  a:\n    from: a\n    reach: b\n    vxlan: 443', 5, 'unknown key `vxlan`'],
  ['rules:\n  a:\n    from: a\n    anycast: 10.0.0.1', 3, 'has no `from`'],
  ['rules:\n  a:\n    anycast:\n      - 10.0.0.1\n      - leaf01', 5, '`leaf01` is not an address'],
  ['rules:\n  a: {anycast: 10.0.0.1}\n  a: {anycast: 10.0.0.2}', 3, 'already set above'],
  ['rules:\n  a b: {anycast: 10.0.0.1}', 2, 'a rule name must be'],
  ['rules:\n  __proto__: {anycast: 10.0.0.1}', 2, 'a rule name must be'],
])('refuses %j', async (text, line, message) => {
  await expect(read(text)).rejects.toMatchObject({
    issues: [{ line, message: expect.stringContaining(message) }],
  })
})

it('reads back what it prints, as does a plain YAML parser', async () => {
  const words = ['null', 'no', '007', '1e3', 'leaf01', 'a-very-long-hostname.ams.example.net']
  const others = ['*', 'leaf0[1-4]', 'role!=leaf+site=a*', 'rack=a:1', '::/0', 'fd00::', '10.0.0.0/8']
  const list = fc.uniqueArray(fc.constantFrom(...words, ...others), { minLength: 1 })
  const word = fc.constantFrom(...words)
  const kind = fc.constantFrom('reach', 'never')
  const rule = fc.record({ name: word, kind, sources: list, targets: list, vrf: word })
  await fc.assert(
    fc.asyncProperty(fc.uniqueArray(rule, { selector: ({ name }) => name }), async (rules: IntentRule[]) => {
      const text = await formatIntentFile(rules)
      expect(await read(text)).toEqual(rules)
      for (const { name, sources } of rules) expect([parse(text).rules[name].from].flat()).toEqual(sources)
    }),
    { numRuns: 50 },
  )
})
