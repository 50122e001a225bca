import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer, type Server } from 'node:tls'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../../../src/cluster/pki/service-certificates.ts'

const directory = mkdtempSync(join(tmpdir(), 'trust-'))
const node = resolvePaths(join(directory, 'node'))
let server: Server
let fingerprint: string

async function addServer(options: string, answer?: boolean, address = '127.0.0.1') {
  let output = ''
  const append = async (text: string | Uint8Array) => {
    output += text
  }
  const line = `config add server ${address} port ${(server.address() as AddressInfo).port} ${options}`
  const io = { out: append, err: append, confirm: async () => answer }
  const status = await runCommandLine(line.trim().split(' '), { NETQ_ROOT: node.root }, io)
  return { status, output }
}
const readPins = () => [node.agentServers, node.knownServers].map((path) => readFileSync(path, 'utf8'))

beforeAll(async () => {
  const paths = resolvePaths(join(directory, 'server'))
  ensureRedisCertificate(paths, loadOrCreateTlsIdentity(paths))
  fingerprint = new X509Certificate(readFileSync(paths.identityCertificate)).fingerprint256
  server = createServer({ key: readFileSync(paths.storeKey), cert: readFileSync(paths.storeCertificate) })
  await once(server.listen(0, '127.0.0.1'), 'listening')
})
beforeEach(() => rmSync(node.root, { recursive: true, force: true }))
afterAll(() => {
  server.close()
  rmSync(directory, { recursive: true })
})

test('an enrollment token is stored only once the server is confirmed', async () => {
  for (const answer of [undefined, false]) {
    const { status, output } = await addServer('token enrol_x', answer)
    expect([status, existsSync(node.agentToken), existsSync(node.netqConfig)]).toEqual([1, false, false])
    expect(output).toContain(`127.0.0.1 presents the fingerprint ${fingerprint}`)
  }
  expect((await addServer('token enrol_x', true)).status).toBe(0)
  expect(readPins()).toEqual(Array(2).fill(`127.0.0.1 ${fingerprint}\n`))
  expect((await addServer('token enrol_y')).status).toBe(0)
  expect(readFileSync(node.agentToken, 'utf8')).toBe('enrol_y\n')
})

test('a script gives the fingerprint or yes, also for a server that is down', async () => {
  const down = '127.0.0.2'
  expect((await addServer('token enrol_x', true, down)).output).toContain('cannot read the fingerprint')
  expect((await addServer('token enrol_x fingerprint AB:CD')).output).toContain('the whole fingerprint')
  expect((await addServer('token enrol_x yes', undefined, down)).status).toBe(0)
  const given = `token enrol_x fingerprint ${fingerprint.toLowerCase()}`
  expect((await addServer(given, undefined, down)).status).toBe(0)
  expect(readPins()).toEqual(Array(2).fill(`${down} ${fingerprint}\n`))
})

test('a stored token does not follow the agent to an unknown server', async () => {
  await addServer('token enrol_x', true)
  await addServer('')
  expect(existsSync(node.agentToken)).toBe(true)
  expect((await addServer('', undefined, '127.0.0.2')).output).toContain('Removed the enrollment token')
  expect(existsSync(node.agentToken)).toBe(false)
})
