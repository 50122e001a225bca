import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { connectTls, getPeerIssuerFingerprint } from '../../../src/base/platform/net/tls-connect.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { HttpsCertificateManager } from '../../../src/cluster/pki/https-certificate-manager.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { listServerNames } from '../../../src/cluster/pki/server-names.ts'
import { ensureHttpsCertificate } from '../../../src/cluster/pki/service-certificates.ts'
import { HttpsServer } from '../../../src/http/https-server.ts'
import { HTTPS_CERT_SUBJECT } from '../../../src/protocol/cluster/connection-stats.ts'
import { QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { TestCa } from '../../support/test-ca.ts'

/** The exit status of curl for a certificate that it does not trust. */
const UNTRUSTED = 60
const ignore = () => {}
const log = { debug: ignore, info: ignore, warning: ignore, error: ignore }

let paths: InstallPaths
let identity: ServerTlsIdentity
let address: string
let names: string[]
let nodeFingerprint: string | undefined
let manager: HttpsCertificateManager
let servers: HttpsServer[]
let now: number
beforeEach(async () => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'hc-')))
  ;[address] = freshAddresses()
  identity = loadOrCreateTlsIdentity(paths)
  // As on an upgraded server, this certificate has no address.
  nodeFingerprint = ensureHttpsCertificate(paths, identity)
  names = listServerNames('TS01.example.net', [address, '2001:db8::5'])
  manager = new HttpsCertificateManager(paths, identity, log, () => names)
  servers = [QUERY_HTTPS_PORT, CONSOLE_PORT].map((port) => {
    const servesNodes = port === QUERY_HTTPS_PORT
    return new HttpsServer({
      paths,
      address,
      port,
      servesNodes,
      log,
      listener: (_, response) => response.end(),
    })
  })
  now = Date.now()
  await reload()
})
afterEach(async () => {
  for (const server of servers) await server.close()
  rmSync(paths.root, { recursive: true })
})

async function reload(): Promise<void> {
  now += 60_000
  manager.poll(now)
  for (const server of servers) await server.reloadCertificate()
}

/** Returns curl's exit status for a request to the test server under this name. */
function curl(caPath: string, name: string, port: number, ...options: string[]): Promise<unknown> {
  const argv = ['--noproxy', '*', '--cacert', caPath, '--connect-to', `::${address}:`, ...options]
  return new Promise((resolve) =>
    execFile('curl', [...argv, `https://${name}:${port}/`], (error) => resolve(error?.code ?? 0)),
  )
}

/** Connects as nodes do, and returns what each kind compares with its pin. */
async function readNodePins(): Promise<{ issuer: unknown; leaf: unknown }> {
  const target = { host: address, port: QUERY_HTTPS_PORT }
  // Build 4e69027 and later.
  const socket = await connectTls(target, { connectMs: 60_000 })
  const issuer = getPeerIssuerFingerprint(socket, HTTPS_CERT_SUBJECT)
  socket.destroy()
  // Build f0105f5.
  const leaf = await new Promise((resolve, reject) => {
    const call = request({ ...target, agent: false, rejectUnauthorized: false }, (response) => {
      resolve((response.socket as TLSSocket).getPeerCertificate().fingerprint256)
      response.resume()
    })
    call.on('error', reject).end()
  })
  return { issuer, leaf }
}

test("curl verifies a generated certificate by the server's address and host name", async () => {
  for (const port of [QUERY_HTTPS_PORT, CONSOLE_PORT]) {
    for (const name of [address, '[2001:db8::5]', 'ts01', 'ts01.example.net', 'netq-telemetry-server'])
      expect(await curl(paths.identityCertificate, name, port), `${name}:${port}`).toBe(0)
    expect(await curl(paths.identityCertificate, address, port, '--tls-max', '1.2')).toBe(0)
    expect(await curl(paths.identityCertificate, 'ts02', port)).toBe(UNTRUSTED)
  }
})

test('a new address or host name reissues the generated certificate, and changes no pin', async () => {
  const before = manager.generated?.fingerprint
  names = listServerNames('ts01', [address])
  await reload()
  expect(manager.generated?.fingerprint).toBe(before)
  names = listServerNames('renamed', [address, '192.0.2.9'])
  await reload()
  expect(await curl(paths.identityCertificate, '192.0.2.9', QUERY_HTTPS_PORT)).toBe(0)
  expect(await curl(paths.identityCertificate, 'renamed', CONSOLE_PORT)).toBe(0)
  expect(await curl(paths.identityCertificate, 'ts01', CONSOLE_PORT)).toBe(UNTRUSTED)
  expect(await readNodePins()).toEqual({ issuer: identity.fingerprint, leaf: nodeFingerprint })
})

test('a host name cannot add names or extensions to the certificate', () => {
  expect(listServerNames('a,DNS:bank.example', [])).toEqual(['netq-telemetry-server', 'localhost'])
})

test.each(['rsa:2048', 'ec -pkeyopt ec_paramgen_curve:secp384r1'])(
  'clients get an installed certificate, and nodes the one that they pinned (%s)',
  async (keyType) => {
    const ca = new TestCa(join(paths.root, 'ca'))
    manager.installed.install(ca.issue(`DNS:*.netq.example.net,IP:${address}`, { keyType }), Date.now())
    await reload()
    for (const version of ['1.2', '1.3']) {
      const get = (caPath: string, name: string, port: number) =>
        curl(caPath, name, port, '--tls-max', version)
      expect(await get(ca.rootPath, 'a.netq.example.net', QUERY_HTTPS_PORT)).toBe(0)
      expect(await get(ca.rootPath, 'a.netq.example.net', CONSOLE_PORT)).toBe(0)
      expect(await get(ca.rootPath, address, CONSOLE_PORT)).toBe(0)
      expect(await get(ca.rootPath, address, QUERY_HTTPS_PORT)).toBe(UNTRUSTED)
      for (const name of [address, 'netq-telemetry-server'])
        expect(await get(paths.identityCertificate, name, QUERY_HTTPS_PORT)).toBe(0)
    }
    expect(await readNodePins()).toEqual({ issuer: identity.fingerprint, leaf: nodeFingerprint })

    writeFileSync(paths.installedCertificate, readFileSync(paths.installedCertificate).subarray(0, 300))
    for (const server of servers) await server.reloadCertificate()
    expect(await curl(ca.rootPath, address, CONSOLE_PORT)).toBe(0)

    manager.installed.remove()
    await reload()
    expect(await curl(paths.identityCertificate, address, CONSOLE_PORT)).toBe(0)
    expect(await curl(ca.rootPath, 'a.netq.example.net', QUERY_HTTPS_PORT)).toBe(UNTRUSTED)
  },
)
