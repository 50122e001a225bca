import dns from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LookupProcesses } from '../../../../../src/base/platform/net/lookup-processes.ts'
import { installResolver, resolveName } from '../../../../../src/base/platform/net/resolver.ts'

test('sockets share one lookup of a name, and need none for an address', async () => {
  const { lookup } = dns
  onTestFinished(() => void Object.assign(dns, { lookup }))
  installResolver()
  const lookUp = vi.spyOn(LookupProcesses.prototype, 'lookUp')
  onTestFinished(() => lookUp.mockRestore())
  const server = createServer((socket) => socket.end())
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const sockets = ['LocalHost', 'LocalHost', '127.0.0.1'].map((host) => connect({ host, port }).resume())
  await Promise.all(sockets.map((socket) => once(socket, 'close')))
  expect(lookUp.mock.calls).toEqual([['LocalHost']])
})

test('an answer that comes too late serves the next callers, for a day', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const late = Promise.withResolvers<string[]>()
  const lookUp = vi.spyOn(LookupProcesses.prototype, 'lookUp').mockReturnValue(new Promise(() => {}))
  onTestFinished(() => lookUp.mockRestore())
  lookUp.mockReturnValueOnce(late.promise)
  const resolveWithin = async (ms: number) => {
    const result = resolveName('slow.example.test').catch(({ code }) => code)
    await vi.advanceTimersByTimeAsync(ms + 1)
    return result
  }
  expect(await resolveWithin(8000)).toBe('EAI_AGAIN')
  late.resolve(['192.0.2.1'])
  await vi.advanceTimersByTimeAsync(1)
  expect(await resolveWithin(1000)).toEqual(['192.0.2.1'])
  await vi.advanceTimersByTimeAsync(24 * 3_600_000)
  expect(await resolveWithin(8000)).toBe('EAI_AGAIN')
})
