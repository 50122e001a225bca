import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { fastify } from 'fastify'
import {
  type DeviceTestRequest,
  type DeviceTestResult,
  deviceTestRequestSchema,
} from '../../src/settings/devices/poller-api.ts'
import { pollerTestRoute } from '../../src/settings/devices/poller-routes.ts'

/** A fake of netq-poller's socket. It contacts nothing, and answers from `results`, by address. */
export async function startFakePoller(socket: string) {
  const results = new Map<string, DeviceTestResult>()
  const requests: DeviceTestRequest[] = []
  const server = fastify({ forceCloseConnections: true })
  server.post(pollerTestRoute.path, async ({ body }): Promise<DeviceTestResult> => {
    const request = deviceTestRequestSchema.parse(body)
    requests.push(request)
    return results.get(request.endpoint.address) ?? { state: 'unreachable', reason: 'no answer within 6 s' }
  })
  mkdirSync(dirname(socket), { recursive: true })
  await server.listen({ path: socket })
  return {
    results,
    requests,
    answer: (address: string, systemName?: string) =>
      results.set(address, {
        state: 'ok',
        ...(systemName !== undefined && { systemName }),
        description: 'Example OS 1.0',
        rows: { interfaces: 52, lldp: 2 },
        unreadable: { routes: 'the answer is too long' },
        notProvided: ['bgp', 'ospf'],
      }),
    stop: () => server.close(),
  }
}

export type FakePoller = Awaited<ReturnType<typeof startFakePoller>>
