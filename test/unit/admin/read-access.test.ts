import { expect, it } from 'vitest'
import { createAdminApi } from '../../../src/admin/admin-server.ts'
import { registerScalarSettingRoutes } from '../../../src/admin/settings/scalar-settings.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { ServerReport } from '../../../src/protocol/cluster/server-report.ts'
import { A, asMaster, B, C, D, following, member } from '../../support/server/model/reports.ts'

/** The admin API of a master, over a fake store that cannot be written. */
function createClusterApi(
  readAccess: string | null,
  local: Partial<ServerReport> = {},
  auditState = {},
  recipients: readonly object[] = [],
) {
  const reports = [B, C].map((ip) => member(ip, { redis: following(A) }))
  const fields: Record<string, string | null> = {
    id: 'c',
    format: '2',
    'read-access': readAccess,
  }
  const store = {
    hget: async (_key: string, field: string) => fields[field] ?? null,
    xrange: async () => [],
    async hgetall(key: string) {
      if (key.endsWith('recipients')) return { ...recipients.map((record) => JSON.stringify(record)) }
      return key.includes('audit') ? auditState : {}
    },
    hvals: async () => [],
    call: async () => '',
  }
  const deps = {
    self: A,
    paths: resolvePaths('/nonexistent'),
    log: createLog('test', 'error'),
    controller: {
      secrets: { prefix: '' },
      report: async () => member(A, { redis: asMaster(), ...local }),
      pollPeers: async () => new Map(reports.map((report) => [report.ip, { report }])),
    },
    local: { redis: async () => store },
  } as never
  const api = createAdminApi(deps)
  registerScalarSettingRoutes(api, deps)
  return async (url: string, payload: object = {}) => {
    const origin = await api.listen({ host: '127.0.0.1', port: 0 })
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(payload),
    }
    return fetch(origin + url, request)
      .then((response) => response.text())
      .finally(() => api.close())
  }
}

it('the security report covers backups, certificates and the cluster key', async () => {
  const api = createClusterApi('enrolled', {
    installedCertificate: { validFrom: 0, validUntil: 1000 },
    clusterKey: {
      id: 'k',
      serial: 0,
      acceptsPrevious: false,
      exposedTo: [D],
      isRequested: false,
      unapplied: [],
    },
  })
  expect(JSON.parse(await api('/v1/security/show', { json: true })).findings).toEqual(
    expect.arrayContaining(
      [
        { code: 'backups-not-encrypted' },
        { code: 'generated-certificate', facts: { servers: [B, C] } },
        { code: 'certificate-expiry', facts: { server: A, validUntil: 1, hasExpired: true } },
        { code: 'cluster-key-exposed', facts: { formerMembers: [D] }, fix: 'netq config ts rotate key' },
      ].map((finding) => expect.objectContaining(finding)),
    ),
  )
})

it.each([
  ['has some', { history: { last: 1 }, unencryptedHistory: 1 }, true],
  ['has none', { history: { last: 1 }, unencryptedHistory: 0 }, false],
])(
  'the security report covers unencrypted history backups on a server that %s',
  async (_, status, isWeak) => {
    const recipient = 'age1xsvr93nvusnthtahz9jk3gr36gcygvx72n7exdjw5ce0gxfae5ksgaxhw3'
    const backups = { every: 1, since: 0, unencrypted: 0, ...status }
    const api = createClusterApi('enrolled', { backups }, {}, [
      { name: 'a', recipient, created: 1, by: 'root' },
    ])
    expect((await api('/v1/security/show')).includes(`history backups remain on ${A},`)).toBe(isWeak)
  },
)

it.each([
  [{}, ['audit-not-forwarded']],
  [{ syslog: '{"protocol":"tls","host":"10.0.0.9","port":6514}' }, []],
  [
    { syslog: '{"protocol":"udp","host":"10.0.0.9","port":514}', problem: 'refused' },
    ['audit-forwarding-fails', 'audit-forwarded-in-clear'],
  ],
])('the security report covers the forwarding of the audit log: %j', async (auditState, codes) => {
  const report = await createClusterApi('enrolled', {}, auditState)('/v1/security/show', { json: true })
  expect(report.match(/(?<="code":")audit-[\w-]+/g) ?? []).toEqual(codes)
})

it('the security report names an unfinished key rotation, and a Redis that has not restarted', async () => {
  const clusterKey = {
    id: 'a',
    serial: 1,
    acceptsPrevious: true,
    exposedTo: [],
    isRequested: false,
    unapplied: [],
  }
  const report = (local: Partial<ServerReport>) => createClusterApi(null, local)('/v1/security/show')
  expect(await report({})).not.toMatch(/has not finished|earlier settings/)
  expect(await report({ clusterKey })).toContain('WEAK: A rotation of the cluster key has not finished.')
  expect(await report({ outdated: ['redis'] })).toContain(`still runs with earlier settings on ${A}.`)
})
