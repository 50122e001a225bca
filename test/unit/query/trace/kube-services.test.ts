import { describe, expect, it } from 'vitest'
import { collectKubeProxy, KUBE_PROXY_MODES, readKubeProxyRules } from '../../../support/kube-proxy.ts'
import { leafSpine, traceJson } from './helpers.ts'

describe.each(KUBE_PROXY_MODES)('a trace through kube-proxy in the mode %s', (mode) => {
  const { ruleset, services } = collectKubeProxy(mode, readKubeProxyRules(mode))
  async function follow(destination: string, rows = services) {
    const network = leafSpine()
    for (const row of ruleset) network.put('ruleset', 'leaf01', row)
    for (const row of rows) network.put('kube-service', 'leaf01', row)
    return (await traceJson(network, destination, '10.1.1.101', { 'dst-port': '80' })).paths
  }

  it('names the service that a node translates', async () => {
    const text = JSON.stringify(await follow('192.0.2.12'))
    expect(text).toContain('"service":"default/local-here:http"')
    expect(text).toContain('10.244.1.17 port 8080')
  })

  it('is not verified past a node whose services have not arrived', async () => {
    expect((await follow('10.1.2.101'))[0]).toMatchObject({ verdict: 'delivered' })
    const [path] = await follow('10.1.2.101', [])
    expect(path.verdict === 'delivered' && !path.unverified).toBe(false)
  })
})
