import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { ChildChannel } from '../../../../../src/base/platform/channel/child-channel.ts'

function start(script: string, maxLineChars?: number) {
  const child = spawn('sh', ['-c', script])
  const channel = new ChildChannel<unknown, unknown>(child, maxLineChars)
  onTestFinished(() => channel.close())
  return { channel, child }
}

test('passes messages in order, whatever their size and characters', async () => {
  const { channel } = start('exec cat')
  const messages = [{ a: 1 }, 'ß€'.repeat(200_000), 'line\nand\u2028separator', '']
  const early = [channel.receive(), channel.receive()]
  for (const message of messages) channel.send(message)
  expect([...(await Promise.all(early)), await channel.receive(), await channel.receive()]).toEqual(messages)
})

test('delivers the complete lines of a child that has exited, and then reports the exit', async () => {
  const { channel, child } = start("printf '1\\n2\\n3'")
  await once(child, 'close')
  channel.send('to nobody')
  expect([await channel.receive(), await channel.receive()]).toEqual([1, 2])
  await expect(channel.receive()).rejects.toMatchObject({ failure: 'exit' })
})

test('loses no line of a child that writes faster than they are read', async () => {
  const { channel } = start('seq 100000')
  await delay(200)
  let sum = 0
  for (let i = 0; i < 100_000; i++) sum += (await channel.receive()) as number
  expect(sum).toBe(5_000_050_000)
})

test('closes a child that is blocked on its unread output', async () => {
  const { channel, child } = start('exec yes')
  await delay(200)
  await channel.close()
  expect(child.signalCode).toBe('SIGKILL')
})

test('a timeout kills a hung child, even one that ignores SIGTERM', async () => {
  const { channel, child } = start("trap '' TERM; exec sleep 60")
  await expect(channel.receive(200)).rejects.toMatchObject({ failure: 'timeout' })
  await once(child, 'close')
  expect(child.signalCode).toBe('SIGKILL')
})

test("times out although a dead child's own child keeps the pipe open", async () => {
  const { channel, child } = start('sleep 2 &')
  await expect(channel.receive(300)).rejects.toMatchObject({ failure: 'timeout' })
  expect(child.stdout.readableEnded).toBe(false)
})

test('a killed child fails the reader and releases the writer', async () => {
  const { channel, child } = start('exec sleep 60')
  channel.send('x'.repeat(5_000_000))
  const drained = channel.drain(1000)
  expect(await Promise.race([drained, delay(100, 'blocked')])).toBe('blocked')
  child.kill('SIGKILL')
  await expect(channel.receive()).rejects.toMatchObject({ failure: 'exit' })
  await drained
})

test.each([
  ['an endless line', 'exec cat /dev/zero'],
  ['a line that is not JSON', "printf 'secret\\n1\\n'; exec sleep 60"],
])('kills a child that sends %s, and does not quote it', async (_, script) => {
  const { channel, child } = start(script, 100_000)
  const closed = once(child, 'close')
  await expect(channel.receive()).rejects.toMatchObject({ failure: 'invalid', cause: undefined })
  await expect(channel.receive()).rejects.toMatchObject({ failure: 'invalid' })
  await closed
  expect(child.signalCode).toBe('SIGKILL')
})

test('reports a program that cannot be started', async () => {
  const channel = new ChildChannel(spawn('/nonexistent/program'))
  await expect(channel.receive()).rejects.toMatchObject({ failure: 'crash', cause: { code: 'ENOENT' } })
  await channel.close()
})

test('the child sees the end of its input', async () => {
  const { channel } = start('cat; echo true')
  channel.endInput()
  expect(await channel.receive()).toBe(true)
})
