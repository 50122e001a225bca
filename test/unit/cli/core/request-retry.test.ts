import { rmSync } from 'node:fs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { EXIT_LINE_PREFIX } from '../../../../src/protocol/cluster/local-api.ts'
import { HTTP_RETRY_STATUS } from '../../../../src/protocol/messages/problem.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'

let checkout: TestCheckout
beforeAll(() => {
  checkout = TestCheckout.create()
})
afterAll(() => checkout.remove())

it('retries transparently while cts-auth restarts', async () => {
  const socket = resolvePaths(checkout.root).ctsAuthSocket
  let next: FakeDaemon | undefined
  const first: FakeDaemon = await FakeDaemon.listen(socket, (_recorded, response) => {
    response.writeHead(HTTP_RETRY_STATUS, { 'content-type': 'text/plain' }).end('cts-auth restarts\n')
    response.once('close', async () => {
      await first.close()
      rmSync(socket, { force: true })
      next = await FakeDaemon.listen(socket, (_retried, reply) => {
        reply
          .setHeader('content-type', 'text/plain')
          .end(`1 of 3 servers are configured.\n${EXIT_LINE_PREFIX}0\n`)
      })
    })
  })
  const words = 'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'.split(' ')
  expect(await checkout.run(words)).toEqual({ status: 0, out: '1 of 3 servers are configured.\n', err: '' })
  expect(next!.requests).toEqual(first.requests)
  await next!.close()
})

it('an administrator is not rejected if cts-auth opens its admin socket late', async () => {
  const { ctsAuthSocket, ctsAdminSocket } = resolvePaths(checkout.root)
  let opened: FakeDaemon | undefined
  const publicDaemon = await FakeDaemon.listen(ctsAuthSocket, async (_recorded, response) => {
    opened = await FakeDaemon.listen(ctsAdminSocket, (_retried, reply) => {
      reply
        .setHeader('content-type', 'text/plain')
        .end(`1 of 3 servers are configured.\n${EXIT_LINE_PREFIX}0\n`)
    })
    response.writeHead(403, { 'content-type': 'text/plain' }).end('that needs root\n')
  })
  const words = 'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'.split(' ')
  expect(await checkout.run(words)).toEqual({ status: 0, out: '1 of 3 servers are configured.\n', err: '' })
  expect(opened!.requests).toEqual(publicDaemon.requests)
  await opened!.close()
  rmSync(ctsAdminSocket, { force: true })
  await publicDaemon.close()
})
