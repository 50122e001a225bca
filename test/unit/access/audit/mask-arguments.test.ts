import { expect, it } from 'vitest'
import { maskArguments } from '../../../../src/access/audit/mask-arguments.ts'

it('hides every value whose key is not known to be public', () => {
  const keys = { webhook: 'a', url: 'b', secret: 'c', password: 123_456, api_integration_key: 'd', port: 25 }
  const body = {
    name: 'ops',
    keys,
    text: 'file content',
    identity: ['e'],
    addedLater: 'f',
    yes: true,
    json: true,
  }
  expect(maskArguments(body)).toEqual({
    name: 'ops',
    yes: true,
    'keys.port': 25,
    text: '(hidden)',
    identity: '(hidden)',
    addedLater: '(hidden)',
    'keys.webhook': '(hidden)',
    'keys.url': '(hidden)',
    'keys.secret': '(hidden)',
    'keys.password': '(hidden)',
    'keys.api_integration_key': '(hidden)',
  })
})

it.each([
  `netq_${'a'.repeat(43)}`,
  `enrol_${'a'.repeat(43)}`,
  'AGE-SECRET-KEY-1QQQQ',
  '-----BEGIN PRIVATE KEY-----',
  'https://hooks.example.net/T0/B0',
  'smtp://user:password@mail.example.net',
])('hides a secret that was pasted in place of a name: %s', (secret) => {
  expect(maskArguments({ name: secret, to: ['noc', secret], [secret]: true })).toEqual({
    name: '(hidden)',
    to: 'noc,(hidden)',
    '(hidden)': true,
  })
})

it('hides objects in lists and deep objects, and ignores a body that is no object', () => {
  expect(maskArguments({ to: [{ password: 'a' }], a: { b: { name: { password: 'b' } } } })).toEqual({
    to: '(hidden)',
    'a.b.name': '(hidden)',
  })
  for (const body of [undefined, null, 'password', ['password']]) expect(maskArguments(body)).toEqual({})
})
