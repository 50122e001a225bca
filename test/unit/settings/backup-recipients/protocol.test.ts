import { fastify } from 'fastify'
import { expect, test } from 'vitest'
import { PROTOCOL_VERSIONS } from '../../../../src/base/protocol/version.ts'
import { registerNamedSettingRoutes } from '../../../../src/settings/framework/server/named-settings.ts'
import { A, B, member } from '../../../support/server/model/reports.ts'

test('a backup recipient is refused while a server would ignore it', async () => {
  const older = member(B, { protocol: PROTOCOL_VERSIONS.localAdministration })
  const fakeController = {
    report: async () => member(A, { protocol: PROTOCOL_VERSIONS.accessControl }),
    pollPeers: async () => new Map([[B, { report: older }]]),
  }
  const api = fastify()
  registerNamedSettingRoutes(api, { self: A, controller: fakeController, resolveUser: () => 'root' } as never)
  const body = { name: 'vault', recipient: 'age1xsvr93nvusnthtahz9jk3gr36gcygvx72n7exdjw5ce0gxfae5ksgaxhw3' }
  const response = await api.inject({ method: 'POST', url: '/v1/recipients/add', body })
  expect(response.json().message).toMatch(new RegExp(`${B}.*Nothing was changed`))
})
