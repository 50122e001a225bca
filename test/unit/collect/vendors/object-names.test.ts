import { expect, it } from 'vitest'
import { VENDORS } from '../../../../src/collect/vendor-list.ts'

it.each([
  'ip community-list auth permit 65000:1',
  'ip access-list standard secret permit any',
  'redistribute static route-map radius-auth metric 5',
  'class-map type qos match-any VOICE-KEY dscp 46',
  'service-policy input AUTH no-stats',
  'ip nat pool GUEST-PASS prefix-length 24',
  'set policy-options policy-statement pre-auth then accept',
  'monitor session token source Ethernet1',
  'logging vrf secret host 10.0.0.1',
  'set protocols bgp group auth neighbor 10.0.0.1',
  'role name AUTH rule 1',
])('keeps the name in %s', (line) => {
  for (const vendor of Object.values(VENDORS)) expect(vendor.maskSecrets(line)).toBe(line)
})

it.each([
  'neighbor vrf password hunter2',
  'neighbor AUTH password hunter2',
  'username neighbor auth hunter2',
  'server term psk hunter2',
  'ftp user password hunter2',
  'tunnel profile AUTH key hunter2',
  'description vrf AUTH hunter2',
  'export TOKEN hunter2',
  'license feature hunter2',
  'service unsupported-transceiver lab hunter2',
])('masks the secret in %s', (line) => {
  expect(VENDORS.eos.maskSecrets(line)).not.toContain('hunter2')
})
