import { describe, expect, it } from 'vitest'
import { nxosVendor } from '../../../../src/collect/nxos/nxos.ts'

const { maskSecrets } = nxosVendor

describe('the secrets of NX-OS', () => {
  // `|` is where the mask starts.
  it.each([
    'username pass password |5 $5$salt$hash  role network-admin',
    'username ops sshkey |ssh-rsa AAAA',
    'enable secret |5 $5$salt$hash priv-lvl 15',
    'snmp-server user ops network-admin auth |md5 0x0a1b priv aes-128 0x2c3d localizedkey',
    'snmp-server community |hunter2 group network-operator',
    'snmp-server mib community-map |hunter2 context red',
    'snmp-server host 192.0.2.1 traps version 2c |hunter2 udp-port 162',
    'snmp-server host 192.0.2.1 |hunter2',
    'rmon event 1 log trap |hunter2 description FATAL',
    'tacacs-server key |7 "two words"',
    'radius-server host 192.0.2.1 key |7 "abc" authentication accounting',
    'tacacs-server host 192.0.2.1 test username probe password |hunter2',
    'ldap-server host 192.0.2.1 rootDN "cn=a" password |7 abc',
    'ntp authentication-key 1 md5 |abc 7',
    'vtp password |hunter2',
    'ip msdp password 192.0.2.1 |3 0a1b',
    'cts device-id a password |7 abc',
    'cli alias name backup |copy run ftp://a:b@192.0.2.1/',
    '  action 1.0 cli |run bash tool -p hunter2',
    '    password |3 0a1b2c3d4e5f6071',
    '  ip ospf authentication-key |3 0a1b',
    '  ip ospf message-digest-key 1 md5 |3 0a1b',
    '  ospfv3 authentication ipsec spi 256 |sha1 3 0a1b',
    '  ip pim hello-authentication ah-md5 |3 0a1b',
    '  bfd authentication Keyed-SHA1 key-id 1 |hex-key 0a1b',
    '    authentication |text hunter2',
    '    key-string |7 0207165218120e',
    '    key-octet-string |7 0a1b cryptographic-algorithm AES_128_CMAC',
    '    sap pmk |0a1b',
    'crypto ca import a pkcs12 bootflash:a.p12 |hunter2',
    'future command |3 0a1b2c3d4e5f6071',
  ])('masks %s', (line) => {
    expect(maskSecrets(line.replace('|', ''))).toBe(`${line.split('|')[0]}<masked>`)
  })

  it.each([
    'no password strength-check',
    'aaa authentication login default group tacacs',
    'snmp-server host 192.0.2.1 use-vrf management',
    'ntp server 192.0.2.1 use-vrf management key 1',
    '  ip ospf authentication message-digest',
    '  ip port access-group KEY in',
    '      send-community extended',
    '      prefix-list PASSWORD in',
    'ip community-list standard AUTH seq 5 permit 65000:1',
    'logging server 192.0.2.1 5 use-vrf AUTH facility local1',
    'key chain ospf',
    '  key 1',
    '  ip ospf authentication key-chain ospf',
  ])('keeps %s', (line) => {
    expect(maskSecrets(line)).toBe(line)
  })

  it('drops banners and the commands of jobs', () => {
    const text = 'banner motd ^\nhunter2\n^\nbanner exec #hi#\nscheduler job name a\ncopy x\nend-job\nvlan 1'
    expect(maskSecrets(text)).toBe(
      'banner motd <masked>\nbanner exec <masked>\nscheduler job name a <masked>\nvlan 1',
    )
  })
})
