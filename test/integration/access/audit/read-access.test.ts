import { once } from 'node:events'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { loadPeerAccountReader } from '../../../../src/base/platform/native/ffi.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { runEmbeddedCli } from '../../../../src/cli/console-cli.ts'
import { READ_ONLY_USER_PREFIX } from '../../../../src/protocol/cluster/local-api.ts'
import { AuditAccessPolicy } from '../../../../src/query/service/audit-access.ts'
import { needsUsers, runAs, type User } from '../../../support/user.ts'

const ADMINISTRATORS = 61_235

it.each<[string, User, string, boolean]>([
  ['root', { uid: 0 }, 'root', true],
  ['a member of the netq group', { uid: 61_236, groups: [61_237, ADMINISTRATORS] }, 'alice', true],
  ['another local user', { uid: 61_234, groups: [61_237] }, 'bob', false],
  ['a read-only console user', { uid: 0 }, `${READ_ONLY_USER_PREFIX}bob`, false],
])('only administrators may read the audit log on the unix socket: %s', async (_, user, bearer, mayRead) => {
  needsUsers(user, process.execPath)
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'audit-')))
  for (const path of [tmpdir(), paths.root]) chmodSync(path, 0o711)
  mkdirSync(dirname(paths.groups))
  writeFileSync(paths.groups, `netq:x:${ADMINISTRATORS}:\n`)
  const policy = new AuditAccessPolicy(paths, await loadPeerAccountReader())
  const server = createServer((socket) =>
    socket.end(`${policy.listLocalScopes(bearer, socket).includes('audit')}`),
  )
  onTestFinished(() => {
    server.close()
    rmSync(paths.root, { recursive: true })
  })
  const path = join(paths.root, 'socket')
  await once(server.listen({ path, writableAll: true }), 'listening')
  const code = `require('node:net').connect('${path}').pipe(process.stdout)`
  expect((await runAs(user, [process.execPath, '-e', code], {})).out).toBe(`${mayRead}`)
})

it("refuses show audit to a read-only user of the console's terminal", async () => {
  let printed = ''
  const print = async (text: string | Uint8Array) => {
    printed += text
  }
  const caller = { root: '/nonexistent', session: 'a', address: '192.0.2.7', administers: false }
  const status = await runEmbeddedCli(['sh', 'au'], caller, {
    out: print,
    err: print,
    confirm: async () => undefined,
  })
  expect({ status, printed }).toEqual({
    status: 1,
    printed: expect.stringContaining('Only administrators may read'),
  })
})

it('a client that is not known to be a local administrator cannot run the internal queries', () => {
  const policy = new AuditAccessPolicy(resolvePaths('/nonexistent'), () => undefined)
  for (const question of [
    'continuous-checks',
    'edit-baseline',
    'evaluate-change',
    'declared-addresses',
    'outage-cause',
  ])
    expect(() => policy.requireAccess({ question, args: {} }, new Socket()), question).toThrow(question)
})
