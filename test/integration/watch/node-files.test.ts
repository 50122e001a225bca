import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readVtySource } from '../../../src/agent/sources/frr-vty.ts'
import { LOCAL_NODE } from '../../../src/agent/sources/node-access.ts'
import { defineVtySource } from '../../../src/tables/core/source-definitions.ts'
import { NodeFiles } from '../../../src/watch/nodes/node-files.ts'
import { loadSystemCalls } from '../../../src/watch/nodes/system-calls.ts'
import { createTempDir } from '../../support/agent/helpers.ts'

/** A node's root directory, and a directory beside it that stands for the rest of this machine. */
async function createNode() {
  const directory = createTempDir()
  const root = join(directory, 'root')
  const outside = join(directory, 'outside')
  for (const path of [join(root, 'etc'), join(root, 'run'), outside]) mkdirSync(path, { recursive: true })
  return { root, outside, files: new NodeFiles(await loadSystemCalls(), root) }
}

/** Answers every command with `reply`. */
async function startDaemon(path: string, reply: string) {
  mkdirSync(dirname(path), { recursive: true })
  const daemon = { connections: 0 }
  const server = createServer((socket) => {
    daemon.connections++
    socket.on('error', () => {}).on('data', () => socket.write(`${reply}\0\0\0\0`))
  })
  await new Promise<void>((resolve) => server.listen(path, resolve))
  onTestFinished(() => void server.close())
  return daemon
}

function askBgpd(files: NodeFiles, runDir = '/run/frr') {
  return readVtySource(defineVtySource('bgpd', 'show version'), 5000, new AbortController().signal, runDir, {
    enter: LOCAL_NODE.enter,
    listDirectory: async (path) => files.listDirectory(path),
    connect: (path, signal) => files.connect(path, signal),
    maxResponseBytes: 1 << 20,
  })
}

const NOT_RUNNING = { kind: 'output', text: 'no bgpd\n' }

it('resolves symbolic links inside the node', async () => {
  const { root, outside, files } = await createNode()
  writeFileSync(join(outside, 'names'), 'of the machine')
  writeFileSync(join(root, 'names'), 'of the node')
  symlinkSync(join(outside, 'names'), join(root, 'etc/absolute'))
  symlinkSync('../../outside/names', join(root, 'etc/relative'))
  symlinkSync('/names', join(root, 'etc/own'))
  const contents = ['absolute', 'relative', 'own'].map((name) => files.readFile(`/etc/${name}`))
  expect(contents).toEqual([undefined, undefined, 'of the node'])
})

it('does not open a FIFO, and reads only the start of a large file', async () => {
  const { root, files } = await createNode()
  execFileSync('mkfifo', [join(root, 'etc/fifo')])
  writeFileSync(join(root, 'etc/large'), 'x'.repeat(1 << 20))
  expect(files.readFile('/etc/fifo')).toBeUndefined()
  expect(() => files.listDirectory('/etc/fifo')).toThrow('ENOTDIR')
  expect(files.readFile('/etc/large')).toHaveLength(64 << 10)
})

it.each([
  ['socket', 'run/frr/bgpd.vty', 'bgpd.vty'],
  ['directory', 'run/frr', ''],
])('does not follow a link from a vty %s to this machine', async (_, link, target) => {
  const { root, outside, files } = await createNode()
  const daemon = await startDaemon(join(outside, 'bgpd.vty'), 'of the machine')
  mkdirSync(dirname(join(root, link)), { recursive: true })
  symlinkSync(join(outside, target), join(root, link))
  expect(await askBgpd(files)).toEqual(NOT_RUNNING)
  expect(daemon.connections).toBe(0)
})

it('finds a daemon below /var/run', async () => {
  const { root, files } = await createNode()
  await startDaemon(join(root, 'var/run/frr/bgpd.vty'), 'of the node')
  expect(await askBgpd(files)).toEqual({ kind: 'output', text: 'of the node\n' })
})

it("ignores this machine's daemons in a node that shares its files", async () => {
  const { outside } = await createNode()
  const daemon = await startDaemon(join(outside, 'bgpd.vty'), 'of the machine')
  expect(await askBgpd(new NodeFiles(await loadSystemCalls(), '/'), outside)).toEqual(NOT_RUNNING)
  expect(daemon.connections).toBe(0)
})

it('fails on a response or a directory that is too large', async () => {
  const { root, files } = await createNode()
  await startDaemon(join(root, 'run/frr/bgpd.vty'), 'x'.repeat(2 << 20))
  expect(await askBgpd(files)).toMatchObject({ kind: 'failed', message: expect.stringContaining('1 MB') })
  for (let i = 0; i < 256; i++) writeFileSync(join(root, `run/frr/${i}`), '')
  expect(await askBgpd(files)).toMatchObject({ kind: 'failed', message: expect.stringContaining('entries') })
})
