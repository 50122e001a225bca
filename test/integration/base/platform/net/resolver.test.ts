import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { skip } from '../../../../setup/skip.ts'
import { PrivateSystem } from '../../../../support/private-system.ts'
import type { Scenario } from '../../../../support/silent-names-child.ts'

const CHILD = join(import.meta.dirname, '../../../../support/silent-names-child.ts')

async function play(scenario: Scenario) {
  if (spawnSync('unshare', ['--mount', '--net', 'true']).status !== 0) skip('needs root and namespaces')
  const system = new PrivateSystem()
  onTestFinished(() => system.stop())
  await system.start()
  // resolv.conf may be a link to a directory that the private system shares with this machine.
  return JSON.parse(await system.run(`rm -f /etc/resolv.conf; '${process.execPath}' '${CHILD}' ${scenario}`))
}

test('200 names that hang fail in time, hold 128 processes at most, and delay nothing else', async () => {
  const { processes, ...findings } = await play('playManyHangingNames')
  expect(findings).toEqual({
    addresses: ['127.0.0.1', '127.0.0.9', '127.0.0.7', '127.0.0.7', 'ENOTFOUND'],
    file: expect.stringContaining('pager'),
    sent: {
      http: { outcome: 'accepted' },
      forwarded: { outcome: 'accepted' },
      tunneled: expect.objectContaining({ problem: expect.stringContaining('returned HTTP 403 to CONNECT') }),
      email: { accepted: 1 },
      udp: { accepted: 1 },
      tcp: { accepted: 1 },
    },
    failures: ['EAI_AGAIN'],
    wasPagerAsked: false,
  })
  expect(processes).toBeLessThanOrEqual(128)
})

test('a name keeps its address while its server is silent, and follows the system otherwise', async () => {
  expect(await play('playOutage')).toEqual({
    answered: ['127.0.0.7'],
    silent: ['127.0.0.7'],
    listed: '127.0.0.8',
    dnsOnly: '127.0.0.9',
    removed: 'ENOTFOUND',
    invalid: ['ENOTFOUND', 'ENOTFOUND', 'ENOTFOUND'],
  })
})

test("devices whose names hang do not hold up the other devices' traps", async () => {
  expect(await play('playTraps')).toEqual({ senders: ['127.0.0.9', '127.0.0.1'], isDone: false })
})

test('a directory that hangs delays neither a switch of user nor a local administrator', async () => {
  expect(await play('playHangingDirectory')).toEqual({
    uid: '65534\n',
    roles: ['administrator', 'administrator'],
    askedForLocal: [],
    helpers: 1,
  })
})
