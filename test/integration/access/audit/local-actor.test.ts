import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { identifyLocalActor } from '../../../../src/access/audit/local-actor.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'

const SSH_SESSION = 'UID=1000\nUSER=alice\nREMOTE=1\nREMOTE_HOST=192.0.2.7\nSERVICE=sshd\n'

/** Identifies a process in a fake /proc, with a fake session file of systemd-logind. */
function identify(uid: number, loginuid?: string, session?: string) {
  const root = mkdtempSync(join(tmpdir(), 'actor-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const files = {
    'etc/passwd': 'root:x:0:0::/:\nalice:x:1000:1000::/:\nbob:x:1001:1001::/:\n',
    'proc/42/loginuid': loginuid,
    'proc/42/sessionid': '7',
    'run/systemd/sessions/7': session,
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    if (text !== undefined) writeFileSync(join(root, name), text)
  }
  return identifyLocalActor({ pid: 42, uid }, resolvePaths(root), join(root, 'proc'))
}

it('names the login user behind sudo, and the address of the SSH client', () => {
  const alice = { user: 'alice', source: 'ssh', address: '192.0.2.7' }
  expect(identify(0, '1000', SSH_SESSION)).toEqual({ ...alice, runAs: 'root' })
  expect(identify(1000, '1000', SSH_SESSION)).toEqual(alice)
  expect(identify(0, '1000')).toEqual({ user: 'alice', runAs: 'root', source: 'local' })
})

it('takes the name of a directory account from its session', () => {
  const session = 'UID=5000\nUSER=carol\nSERVICE=login\n'
  expect(identify(0, '5000', session)).toEqual({ user: 'carol', runAs: 'root', source: 'local' })
})

it('ignores a login UID that an unprivileged process may have chosen', () => {
  expect(identify(1001, '1000')).toEqual({ user: 'bob', source: 'local' })
})

it('falls back to the account of the process', () => {
  expect(identify(0, '4294967295')).toEqual({ user: 'root', source: 'local' })
  expect(identify(2000)).toEqual({ user: 'uid 2000', source: 'local' })
})
