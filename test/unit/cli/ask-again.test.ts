import { rmSync } from 'node:fs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { HTTP_RETRY_STATUS } from '../../../src/model/messages/problem.ts'
import { EXIT_LINE_PREFIX } from '../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'

let program: Program
beforeAll(() => {
  program = Program.make()
})
afterAll(() => program.remove())

it('a cts-auth that restarts with what it was told is asked again when it is back, and nobody has to know', async () => {
  const socket = resolvePaths(program.root).ctsAuthSocket
  let next: Daemon | undefined
  const first: Daemon = await Daemon.listen(socket, (_asked, response) => {
    response.writeHead(HTTP_RETRY_STATUS, { 'content-type': 'text/plain' }).end('cts-auth restarts\n')
    response.once('close', async () => {
      await first.close()
      rmSync(socket, { force: true })
      next = await Daemon.listen(socket, (_again, reply) => {
        reply
          .setHeader('content-type', 'text/plain')
          .end(`1 of 3 servers are configured.\n${EXIT_LINE_PREFIX}0\n`)
      })
    })
  })
  const words = 'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'.split(' ')
  expect(await program.run(words)).toEqual({ status: 0, out: '1 of 3 servers are configured.\n', err: '' })
  expect(next!.asked).toEqual(first.asked)
  await next!.close()
})

it('who may change things is not refused by a cts-auth that opens the socket for that a moment later', async () => {
  const { ctsAuthSocket, ctsAdminSocket } = resolvePaths(program.root)
  let opened: Daemon | undefined
  const everyones = await Daemon.listen(ctsAuthSocket, async (_asked, response) => {
    opened = await Daemon.listen(ctsAdminSocket, (_again, reply) => {
      reply
        .setHeader('content-type', 'text/plain')
        .end(`1 of 3 servers are configured.\n${EXIT_LINE_PREFIX}0\n`)
    })
    response.writeHead(403, { 'content-type': 'text/plain' }).end('that needs root\n')
  })
  const words = 'config ts add server 10.0.0.5 10.0.0.6 10.0.0.7'.split(' ')
  expect(await program.run(words)).toEqual({ status: 0, out: '1 of 3 servers are configured.\n', err: '' })
  expect(opened!.asked).toEqual(everyones.asked)
  await opened!.close()
  rmSync(ctsAdminSocket, { force: true })
  await everyones.close()
})
