import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { fastify } from 'fastify'
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { registerBaselineRoutes } from '../../../../src/admin/alerts/baseline.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import type { BaselineEditReply } from '../../../../src/protocol/checks/baseline.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { errorToProblem } from '../../../../src/protocol/messages/error-http.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'

/* The real CLI, routes and Redis of a single server. netqd and the control loop are fakes. */

let store: Awaited<ReturnType<typeof startStore>>
const report = { ip: '10.0.0.5', protocol: PROTOCOL_VERSION }
const fakeNetqd = vi.fn<(args: unknown) => BaselineEditReply>()
const servers = [fastify({ forceCloseConnections: true }), fastify({ forceCloseConnections: true })] as const
const LOSS = { id: '3fa9c1', hostname: 'leaf01', reason: 'No route to 10.1.0.0/24' }

const getKey = () => buildStoreKeys(store.secrets.prefix).baseline
const readRevision = () => store.admin.hget(getKey(), 'revision')
const getAcceptancesKey = () => buildStoreKeys(store.secrets.prefix).control('acceptances')
const toReply = (basedOn: string, accepted = [LOSS]): BaselineEditReply => ({
  edit: { basedOn, rows: [['revision', '{"n":2}']] },
  accepted,
  destinations: 4,
})

async function netq(line: string) {
  let text = ''
  const append = async (chunk: string | Uint8Array) => {
    text += Buffer.from(chunk).toString()
  }
  const io = { out: append, err: append, confirm: async () => undefined }
  const status = await runCommandLine(line.split(' '), { NETQ_ROOT: store.paths.root }, io)
  return { status, text }
}

beforeAll(async () => {
  store = await startStore()
  const { paths, admin } = store
  const [api, netqd] = servers
  api.setErrorHandler(async (error, _request, reply) => {
    const problem = errorToProblem(error)
    return reply.code(problem.status).type('application/problem+json').send(problem)
  })
  registerBaselineRoutes(api, {
    self: report.ip,
    paths,
    log: { info: () => {} },
    resolvePerson: () => 'alice',
    view: async () => ({ self: report.ip, formed: false, servers: [] }),
    controller: { secrets: store.secrets, report: async () => report, pollPeers: async () => new Map() },
    local: { redis: async () => admin, redisWithLongTimeout: async () => admin },
    flusher: { commit: async () => {} },
  } as unknown as Parameters<typeof registerBaselineRoutes>[1])
  netqd.post<{ Body: { args: unknown } }>('/v1/show', async ({ body }) => fakeNetqd(body.args))
  for (const [i, path] of [paths.ctsAdminSocket, paths.netqdSocket].entries()) {
    mkdirSync(dirname(path), { recursive: true })
    await servers[i]!.listen({ path })
  }
})
beforeEach(async () => {
  fakeNetqd.mockReset()
  report.protocol = PROTOCOL_VERSION
  await store.admin.del(getAcceptancesKey())
  await store.admin.hset(getKey(), 'revision', '{"n":1}')
})
afterAll(async () => {
  await Promise.all(servers.map((server) => server.close()))
  await store.stop()
})

test('accepting a loss asks again for an edit that was stale, and prints the loss', async () => {
  fakeNetqd.mockReturnValueOnce(toReply('')).mockReturnValueOnce(toReply('{"n":1}'))
  expect(await netq('accept loss 3FA9C1')).toEqual({
    status: 0,
    text: expect.stringMatching(
      /^Accepted loss 3fa9c1 of leaf01: No route to 10.1.0.0\/24\nAccepted 1 loss\./,
    ),
  })
  const command = { accept: '3fa9c1', name: 'loss-3fa9c1' }
  expect(fakeNetqd.mock.calls).toEqual([[command], [command]])
  expect(await store.admin.hkeys(getAcceptancesKey())).toEqual([command.name])
  expect(await readRevision()).toBe('{"n":2}')
})

test('learning saves the edit, and reports the size of the baseline', async () => {
  fakeNetqd.mockReturnValue(toReply('{"n":1}', []))
  const { text } = await netq('learn baseline json')
  expect(
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([{ code: 'baseline-learned', facts: { destinations: 4 } }, { exit: 0 }])
  expect(fakeNetqd.mock.calls).toEqual([[{ learn: true }]])
  expect(await readRevision()).toBe('{"n":2}')
})

test('a command that changes nothing says why', async () => {
  const expectUnchanged = async (line: string, status: number, reason: RegExp) => {
    const result = await netq(line)
    expect(result, line).toEqual({ status, text: expect.stringMatching(reason) })
    expect(result.text).toContain('Nothing was changed')
    expect(await readRevision()).toBe('{"n":1}')
    expect(await store.admin.hkeys(getAcceptancesKey())).toEqual([])
  }
  fakeNetqd.mockReturnValue(toReply('{"n":1}', []))
  await expectUnchanged('accept loss leaf01', 1, /6 hexadecimal digits.*netq check reachability/)
  await expectUnchanged('accept loss 000000', 1, /No current loss has the ID 000000.*netq check reachability/)
  await expectUnchanged('accept loss all', 0, /no loss to accept.*netq check reachability/)
  fakeNetqd.mockReturnValue(toReply(''))
  await expectUnchanged('accept loss all', 3, /kept changing/)
  fakeNetqd.mockReturnValue({ problem: 'it is from a later release', accepted: [], destinations: 4 })
  await expectUnchanged('accept loss all', 3, /from a later release/)
  fakeNetqd.mockImplementation(() => {
    throw new Error('out of memory')
  })
  await expectUnchanged('learn baseline', 3, /netqd on the master gave no result/)
})
