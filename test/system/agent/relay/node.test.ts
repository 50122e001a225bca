import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, it } from 'vitest'
import {
  admitLabReader,
  LAB_READER_HEADERS,
  writeLabReaderIdentity,
} from '../../../../lab/cluster/lab-reader.ts'
import { LabServer } from '../../../../lab/cluster/server.ts'
import {
  createChildProcessSupervisor,
  type ServiceSupervisor,
} from '../../../../src/base/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../../src/http/client/rpc-client.ts'
import { QUERY_HTTPS_PORT } from '../../../../src/protocol/cluster/local-api.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { until } from '../../../support/until.ts'

const program = join(import.meta.dirname, '../../../../dist/netq.cjs')

let directory: string
let servers: LabServer[]
let node: InstallPaths
let nodeServices: ServiceSupervisor
const addresses = freshAddresses()
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'no-'))
  // Start only two of the node's three configured servers; the first is down.
  servers = addresses
    .slice(1)
    .map((address, i) => new LabServer(`ts0${i + 2}`, address, join(directory, `ts0${i + 2}`)))
  node = resolvePaths(join(directory, 'node'))
  nodeServices = createChildProcessSupervisor(node)
  await Promise.all(servers.map((server) => server.start()))
  // This node runs no agent. test/cluster/server/read-access.test.ts covers the other modes.
  await Promise.all(servers.map(admitLabReader))
  writeLabReaderIdentity(node)
})
afterEach(async () => {
  await nodeServices.stop('netqd')
  await Promise.all(servers.map((server) => server.stop()))
  rmSync(directory, { recursive: true, force: true })
})

/** Runs `netq` on the node. */
function netq(...args: string[]): Promise<{ status: number; out: string; err: string }> {
  const env = { ...process.env, NETQ_ROOT: node.root, NETQ_DEMO: '' }
  return new Promise((resolve) => {
    execFile(process.execPath, [program, ...args], { env }, (error, out, err) => {
      resolve({ status: error ? Number(error.code ?? 1) : 0, out, err })
    })
  })
}

/** POSTs to a server over HTTPS without verifying its certificate. */
function post(host: string, path: string, body: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = {
      host,
      port: QUERY_HTTPS_PORT,
      path,
      method: 'POST',
      headers: LAB_READER_HEADERS,
      rejectUnauthorized: false,
      agent: false,
    }
    const httpRequest = request(options, async (response) =>
      resolve(`${response.statusCode} ${await text(response)}`),
    )
    httpRequest.on('error', reject)
    httpRequest.end(body)
  })
}

it('netq on a node queries the configured servers and cannot change them', async () => {
  await nodeServices.start('netqd')
  await until('netqd responds', async () => !(await netq('show', 'agents')).err.includes('not running'))
  expect(await netq('show', 'agents')).toEqual({
    status: 3,
    out: '',
    err: 'No telemetry server is configured on this node. Run: sudo netq config add server <ip> (for a cluster, list all three addresses).\n',
  })

  // The node pins the first server it reaches and stays with the first that responds; make them the same.
  for (const { name, paths } of servers)
    await until(`${name} is healthy`, async () => {
      const request = { question: 'interfaces', args: { json: true } }
      const { notes } = await callDaemon<{ notes: { code: string }[] }>(
        paths.netqdSocket,
        '/v1/show',
        request,
      )
      return notes.map(({ code }) => code).join() === 'no-agents'
    })

  // This output matches the NetQ guide.
  expect(await netq('config', 'add', 'server', ...addresses)).toEqual({
    status: 0,
    out: 'Restarting netqd... Success!\n',
    err: '',
  })
  await until('a server responds through the relay', async () => (await netq('show', 'agents')).status === 0)
  expect(await netq('show', 'agents')).toMatchObject({ status: 0, out: 'No matching agents records found\n' })
  expect(JSON.parse((await netq('show', 'interfaces', 'json')).out)).toEqual({
    notes: [{ code: 'no-agents', facts: {}, sentence: expect.stringContaining('NO AGENTS: ') }],
    link: [],
    truncatedResult: false,
  })

  // An unknown host is reported in a warning and in the exit status.
  expect(await netq('leaf9', 'show', 'interfaces')).toEqual({
    status: 1,
    out: 'No matching link records found\n',
    err: 'UNKNOWN: no agent named leaf9 has ever reported to these servers.\n',
  })

  // The pinned fingerprint is the one that `show server <ip>` prints on the server.
  const [line = ''] = readFileSync(node.knownServers, 'utf8').split('\n')
  const [pinnedAddress = '', fingerprint = ''] = line.split(' ')
  expect(addresses.slice(1)).toContain(pinnedAddress)
  const pinnedServer = servers.find(({ address }) => address === pinnedAddress)!
  const { out } = await new Promise<{ out: string }>((resolve) => {
    const env = { ...process.env, NETQ_ROOT: pinnedServer.paths.root, NETQ_DEMO: '' }
    execFile(
      process.execPath,
      [program, 'config', 'ts', 'show', 'server', pinnedAddress],
      { env },
      (_, text) => resolve({ out: text }),
    )
  })
  expect(out).toContain(fingerprint)

  // When that server stops, the node uses the other one and prints a warning.
  await pinnedServer.stop()
  const after = await netq('show', 'agents')
  expect(after).toMatchObject({ status: 0, out: 'No matching agents records found\n' })
  expect(after.err).toContain(`Query to ${pinnedAddress} failed: netqd is not running on that server.\n`)

  const { status, err } = await netq('config', 'ts', 'add', 'server', ...addresses)
  expect(status).toBe(3)
  expect(err).toContain('netq: cts-auth on this server is not responding (not running: ')
  expect(err).toContain('Nothing was changed.\nRun this command on a telemetry server')
})

it('a server accepts only queries over the network, and presents its current certificate', async () => {
  const [server] = servers as [LabServer, LabServer]
  const send = (path: string, body: string) => post(server.address, path, body)
  await until('the server responds', async () => (await send('/v1/alive', '')).startsWith('200'))
  expect(await send('/v1/servers', '{"addresses":[]}')).toBe('404 Unknown path. Send queries to /v1/show.\n')
  expect(await send('/v1/show', 'x')).toBe('400 The query is malformed.\n')
  expect(await send('/v1/show', '{"question":"interfaces","args":{"state":{}}}')).toContain('400 ')
  expect(await send('/v1/show', '{"question":"../x","args":{}}')).toContain(
    '404 This server does not support the query',
  )
  expect(await send('/v1/show', `{"table":"${'x'.repeat(70_000)}"`)).toBe('413 The query is too large.\n')

  // A replaced certificate is presented without a restart.
  const fingerprint = () => fetchFingerprint(server.address)
  const before = await fingerprint()
  const other = servers[1]!.paths
  await until('the second certificate exists', () => existsSync(other.httpsCertificate))
  // Servers that start together sometimes write their files with the same mtime.
  execFileSync('touch', ['--reference', server.paths.httpsCertificate, other.httpsCertificate])
  renameSync(other.httpsCertificate, server.paths.httpsCertificate)
  await until('the new certificate is presented', async () => (await fingerprint()) !== before)
})

function fetchFingerprint(host: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const httpRequest = request(
      { host, port: QUERY_HTTPS_PORT, rejectUnauthorized: false, agent: false },
      (response) => {
        const { socket } = response as unknown as { socket: import('node:tls').TLSSocket }
        resolve(socket.getPeerCertificate().fingerprint256)
        response.resume()
      },
    )
    httpRequest.on('error', reject)
    httpRequest.end()
  })
}
