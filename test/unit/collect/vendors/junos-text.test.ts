import { describe, expect, it } from 'vitest'
import { junosVendor } from '../../../../src/collect/junos/junos.ts'

const { maskSecrets, classifyError, decodeJson } = junosVendor

describe('the secrets of Junos', () => {
  // The text between the bars is masked.
  it.each([
    'encrypted-password |"$6$salt$hash"|; ## SECRET-DATA',
    '    secret |"$9$abc"|;',
    '    authentication-key |1 type md5 value "$9$abc"|; ## SECRET-DATA',
    '    inactive: hello-authentication-key |"$9$abc"|;',
    '    md5 |1 key "$9$abc"|;',
    '    simple-password |"two; words"|;',
    '    pre-shared-key |ascii-text "$9$abc"|;',
    '    privacy-key |"$8$aes256-gcm$abc"|;',
    '    cak |0a1b2c|;',
    '    community-name |hunter2|;',
    '    ssh-ed25519 |"ssh-ed25519 AAAA"|;',
    '    plain-text-password-value |hunter2|;',
    '    "|-----BEGIN RSA PRIVATE KEY-----\\nAAAA\\n-----END RSA PRIVATE KEY-----|\\n";',
    'arguments {\n    login |hunter2|;\n}\nmtu 9000;',
    'key-chain bgp {\n    key 0 {\n        secret |hunter2|;',
    'vrf-import [ PASSWORD KEY ];\ncommunity AUTH members 65000:1;\nkey |12|;',
    'set snmp trap-group |hunter2 targets 192.0.2.1|',
    'set groups a snmp v3 snmp-community |a community-name hunter2|',
    'set system login message |"hunter2"|',
    '    future |hunter2|; ## SECRET-DATA',
    '    future |"$sha1$1$abc"|;',
    '    "scp://|ops:hunter2|@example.net";',
  ])('masks %s', (line) => {
    const [before, secret, after] = line.split('|')
    expect(maskSecrets(`${before}${secret}${after}`)).toBe(`${before}<masked>${after}`)
  })

  it('masks the communities of SNMP, and keeps those of BGP', () => {
    const toConfig = (secret: string) => `snmp {
    community ${secret} {
        authorization read-only;
    }
    inactive: community ${secret};
    trap-group ${secret} {
    }
}
policy-options {
    community blue members 65000:1;
}
system {
    authentication-order [ tacplus password ];
}`
    expect(maskSecrets(toConfig('hunter2'))).toBe(toConfig('<masked>'))
  })

  it('masks a secret of several lines', () => {
    expect(maskSecrets('certificate "one\ntwo\nthree";\nmtu 9000;')).toBe('certificate <masked>\nmtu 9000;')
  })
})

describe('the errors of Junos', () => {
  it.each([
    ['\nerror: syntax error, expecting <command>: evpn\n', 'unsupported'],
    ['        ^\nunknown command.\n', 'unsupported'],
    ['error: command is not valid on the mx204\n', 'unsupported'],
    ['warning: lacp subsystem not running - not needed by configuration.\n', 'unsupported'],
    ['{"error": [{"message": [{"data": "the l2-learning subsystem is not running"}]}]}', 'unsupported'],
    ['/usr/bin/ntpq: read: Connection refused\n', 'unsupported'],
    ['error: the routing subsystem is not running\n', 'failed'],
    ['error: permission denied: configuration\n', 'failed'],
    ['{"xnm:error": [{"message": [{"data": "timeout communicating with routing daemon"}]}]}', 'failed'],
    ['warning: a license is needed\n{"bgp-information": [{}]}', undefined],
    ['{"output": [{"data": "BGP is not running"}]}', undefined],
  ])('classifies %j', (text, kind) => {
    expect(classifyError!(text)).toBe(kind)
  })
})

describe('the JSON of Junos', () => {
  it.each([
    ['{"a": [{"b": [1], },\n], }', { a: [{ b: [1] }] }],
    ['{"a": [{"b": 1}], "c": "::", "a": [{"b": 2}]}', { a: [{ b: 1 }, { b: 2 }], c: '::' }],
    ['{"a": {"b": 1}, "a": {"b": 2}}', { a: [{ b: 1 }, { b: 2 }] }],
    ['{"a": "x\ty\u0001, ] \\": \\u0041"}', { a: 'x\ty\u0001, ] ": A' }],
    ['warning: a license is needed\n{"a": [null]}\n\n{master:0}\n', { a: [null] }],
    ['\n', {}],
  ])('decodes %j', (text, value) => {
    expect(decodeJson!(text)).toEqual(value)
  })

  it.each(['{"a": [{"b": 1}', '{"a": [{"b": "c', '{"a": [1}}', '{"a": 1} error', '{1}'])(
    'rejects %s',
    (text) => {
      expect(() => decodeJson!(text)).toThrow()
    },
  )
})
