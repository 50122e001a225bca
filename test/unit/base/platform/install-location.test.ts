import { expect, test } from 'vitest'
import { chooseScratchDirectory } from '../../../../lab/demo/directory.ts'
import { findUserDemoDirectory } from '../../../../src/base/platform/install-location.ts'

const inTmp = `/tmp/netq-${process.getuid?.()}`
const long = `/tmp/${'x'.repeat(60)}`

// Nothing is created: the paths below /tmp only have to be creatable.
test.each([
  ['XDG_STATE_HOME', { XDG_STATE_HOME: '/tmp/state', HOME: '/tmp/home' }, '/tmp/state/netq'],
  ['HOME', { HOME: '/tmp/home' }, '/tmp/home/.local/state/netq'],
  [
    'a relative XDG_STATE_HOME',
    { XDG_STATE_HOME: 'state', HOME: '/tmp/home' },
    '/tmp/home/.local/state/netq',
  ],
  ['no HOME', {}, inTmp],
  ['a HOME that cannot be written', { HOME: '/dev/null' }, inTmp],
  ['a HOME too long for sockets', { HOME: long, TMPDIR: '/tmp/t' }, `/tmp/t/netq-${process.getuid?.()}`],
  ['a TMPDIR too long for sockets', { HOME: long, TMPDIR: long }, inTmp],
])('the state directory with %s', (_, env, expected) => {
  expect(findUserDemoDirectory(env)).toBe(expected)
})

test('--check leaves a checkout only if its path is too long for sockets', () => {
  expect(chooseScratchDirectory('/src/netq/.demo', 'check')).toBe('/src/netq/.demo/check')
  expect(chooseScratchDirectory(`${long}/.demo`, 'check')).toMatch(/^\/tmp\/netq-check-\w{12}$/)
  expect(chooseScratchDirectory(`${long}/.demo`, 'check')).not.toBe(
    chooseScratchDirectory(`${long}2/.demo`, 'check'),
  )
})
