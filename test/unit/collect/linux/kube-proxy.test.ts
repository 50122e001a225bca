import { describe, expect, it } from 'vitest'
import { hasRulesetChange } from '../../../../src/agent/sources/netlink-decode.ts'
import { createLinuxConfigTables } from '../../../../src/collect/linux/config/config.ts'
import { condenseKubeRules } from '../../../../src/collect/linux/filter/kube-proxy/output.ts'
import { legacyIptablesSource } from '../../../../src/collect/linux/filter/netfilter.ts'
import { rulesetSource } from '../../../../src/collect/linux/filter/ruleset.ts'
import { parseIptablesRule } from '../../../../src/network/filtering/iptables-parser.ts'
import { PLACEHOLDER_RULE } from '../../../../src/tables/l3/kube-proxy/service-rules.ts'
import {
  collectKubeProxy,
  KUBE_PROXY_MODES,
  printKubeProxyRules,
  readKubeProxyRules,
} from '../../../support/kube-proxy.ts'

describe.each(KUBE_PROXY_MODES)('the rules of kube-proxy in the mode %s', (mode) => {
  const rules = readKubeProxyRules(mode)
  const { ruleset, services } = collectKubeProxy(mode, rules)
  const find = (address: string) => services.find((row) => row.address === address)

  it.each(['ip', 'ip6'] as const)('become rows for every kind of service, in the family %s', (family) => {
    const rows = collectKubeProxy(mode, readKubeProxyRules(mode, family))
    expect(rows.services).toHaveLength(36)
    expect(rows.services.filter(({ shape }) => shape === null)).toEqual([])
    expect(JSON.stringify(rows.ruleset)).not.toMatch(/KUBE-(SVC|SEP)-|(service|endpoint)-[A-Z2-7]{8}-/)
    expect(rows.services.find(({ name }) => name === 'default/single')).toMatchObject({
      ...{ type: 'cluster-ip', family, protocol: 'tcp', port: 80, mode },
      endpoints: [family === 'ip' ? '10.244.2.12:8080' : '[fd00:244:2::12]:8080'],
    })
  })

  it('tell a service without endpoints from one without any on the node', () => {
    expect(find('192.0.2.15')).toMatchObject({
      name: 'default/empty:http',
      endpoints: [],
      trafficPolicy: null,
    })
    expect(find('192.0.2.13')).toMatchObject({
      ...{ name: 'default/local-away:http', endpoints: ['10.244.2.18:8080'] },
      ...{ trafficPolicy: 'local', localEndpoints: [] },
    })
  })

  it('give the same rows without the comments that a large cluster omits', () => {
    const large = rules
      .replace(/(?<=-A KUBE-SEP-.*)-m comment --comment "[^"]*" /g, '')
      .replace(/-m comment --comment "[^"]* -> [^"]*" /g, '')
    expect(collectKubeProxy(mode, large)).toEqual({ ruleset, services })
  })

  it('change only the rows of a service whose port changes', () => {
    const changed = collectKubeProxy(mode, rules.replaceAll(/(?<=dport |tcp \. )31134/g, '31135'))
    expect(changed.ruleset).toEqual(ruleset)
    expect(
      changed.services.filter((row, i) => JSON.stringify(row) !== JSON.stringify(services[i])),
    ).toMatchObject([{ name: 'default/nodeport:http', port: 31135 }])
  })

  it('stay rules if two services claim one address and port', () => {
    const contested = collectKubeProxy(mode, rules.replaceAll('192.0.2.50', '192.0.2.10'))
    const names = contested.services.flatMap(({ name, shape }) => (shape === null ? name : []))
    expect(new Set(names)).toEqual(new Set(['default/external:http', 'default/web:http']))
  })

  it("are in the configuration without the services' chains", () => {
    const [listing, legacy] = printKubeProxyRules(mode, rules).map(condenseKubeRules)
    const [table] = createLinuxConfigTables()
    const outputs = table!.sources.map((one) =>
      one === rulesetSource ? listing : one === legacyIptablesSource ? legacy : undefined,
    )
    const text = JSON.stringify(table!.parse(outputs))
    expect(text).toMatch(/masquerade/i)
    expect(text).not.toMatch(/default\/web|netq-kube-services/)
  })
})

it('sends nothing when kube-proxy shuffles its health checks, unless one of them drops', () => {
  const swap = (text: string) => text.replace(/(.*health check node port.*\n)(.*\n)/, '$2$1')
  const collect = (text: string) => collectKubeProxy('iptables', text)
  const rules = readKubeProxyRules('iptables')
  expect(collect(swap(rules))).toEqual(collect(rules))
  const edited = rules.replace(/(?<=health check node port.*)ACCEPT/, 'DROP')
  expect(collect(swap(edited))).not.toEqual(collect(edited))
})

it('keeps the rules behind one that someone inserted among the services', () => {
  const edited = readKubeProxyRules('iptables').replace(
    /^.*-A KUBE-SERVICES .*"default\/cluster:http cluster IP"/m,
    '[0:0] -A KUBE-SERVICES -j RETURN\n$&',
  )
  const { ruleset } = collectKubeProxy('iptables', edited)
  const { entries } = ruleset.find(({ tableName, name }) => tableName === 'nat' && name === 'KUBE-SERVICES')!
  const rules = entries as string[]
  expect(rules[0]).toBe(PLACEHOLDER_RULE)
  expect(rules[rules.indexOf('-j RETURN') + 1]).toContain('default/cluster:http cluster IP')
})

it('fails if iptables cannot print the table that nft did not list', () => {
  const output = "# iptables-nft-save\n# Table `nat' is incompatible, use 'nft' tool.\n# kube-proxy ip:nat\n"
  expect(() => condenseKubeRules(output)).toThrow("iptables-nft-save cannot print kube-proxy's table nat")
})

it('leaves a rule that a server without the table cannot decide', () => {
  const rules = parseIptablesRule(
    PLACEHOLDER_RULE,
    () => false,
    () => undefined,
  )
  expect(rules).toMatchObject([{ conditions: [], action: { type: 'opaque' } }])
})

it.each([
  ['kube-proxy', true],
  ['kube-proxy2', false],
])('takes a new element of the table %s for a change: %s', (table, isChange) => {
  const newSetElement = 12
  const message = Buffer.concat([Buffer.alloc(24), Buffer.from(`${table}\0`), Buffer.alloc(8)])
  message.writeUInt32LE(message.length)
  message.writeUInt16LE(newSetElement, 4)
  expect(hasRulesetChange(message)).toBe(isChange)
})
