import { describe, expect, it } from 'vitest'
import { eosVendor } from '../../../../src/collect/eos/eos.ts'

const { maskSecrets } = eosVendor

describe('the secrets of EOS', () => {
  // `|` is where the mask starts.
  it.each([
    'username pass privilege 15 role admin secret |sha512 $6$salt$hash',
    'username ops ssh-key |ssh-ed25519 AAAA',
    'enable password |sha512 $6$salt$hash',
    'aaa root secret |5 $1$salt$hash',
    'boot secret |5 $1$salt$hash',
    'tacacs-server host 192.0.2.1 vrf MGMT key |7 0207165218120E',
    'radius-server key |0 two words',
    'snmp-server community |hunter2 ro',
    'snmp-server host 192.0.2.1 |hunter2',
    'snmp-server host 192.0.2.1 vrf MGMT informs version 2c |hunter2 udp-port 162',
    'snmp-server user ops all v3 |localized f5717f auth sha 0a1b priv aes 2c3d',
    'ntp authentication-key 1 sha1 |7 0207165218120E',
    '   neighbor 192.0.2.1 password |7 aGVsbG8gdGhlcmU=',
    '   neighbor KEY password |0 hunter2',
    '   ip ospf authentication-key |7 aGVsbG8=',
    '   ip ospf message-digest-key 1 sha256 |7 aGVsbG8=',
    '   ospfv3 encryption ipsec spi 1 |esp aes-128-cbc 0 0a1b sha1 0 2c3d',
    '   area 0.0.0.0 authentication ipsec spi 1 |sha1 0a1b',
    '   isis authentication key-id 1 algorithm sha-256 key |0 hunter2',
    '   isis authentication |key 0 hunter2 level-2',
    '   vrrp 1 peer authentication |text hunter2',
    '      key 0abc |7 0207165218120E fallback',
    '      secret 1 |0 hunter2 infinite',
    '      shared-key |hunter2',
    '   exec /usr/bin/TerminAttr |-ingestauth=key,hunter2',
    '   option login value |hunter2',
    '   environment |LOGIN=hunter2',
    '   action bash |curl -u ops:hunter2 example.net',
    'alias backup |bash sshpass -p hunter2 scp a b',
    'ip ftp client password |hunter2',
    'boot system ftp:/|ops:hunter2@192.0.2.1/EOS.swi',
    '   url scp:|ops:hunter2@192.0.2.1/list',
    '   encryption ipsec spi 1 |esp null sha1 0a1b',
    'tacacs-server host 192.0.2.1 vrf AUTH key |0 vrf hunter2',
    '   neighbor standard password |0 hunter2',
    '   exec /bin/tool |-p hunter2 ftp:/a:b@c',
    '   description vrf password |hunter2',
    'future-command |7 0207165218120E',
    'future-command |8a $1$abc$def',
  ])('masks %s', (line) => {
    expect(maskSecrets(line.replace('|', ''))).toBe(`${line.split('|')[0]}<masked>`)
  })

  it.each([
    'aaa authorization exec default local',
    'route-map PASS permit 10',
    '   neighbor AUTH route-map KEY in',
    '   ip access-group AUTH in',
    '   vxlan vrf secret vni 100',
    '   ip ospf authentication message-digest',
    'ntp server 192.0.2.1 key 1',
    'ntp server vrf AUTH 192.0.2.1',
    '   neighbor 192.0.2.1 prefix-list PASSWORD in',
    'ip community-list AUTH permit 65000:1',
    'environment fan-speed override 50',
  ])('keeps %s', (line) => expect(maskSecrets(line)).toBe(line))

  it('masks a private key, even without its end', () => {
    const start = '-----BEGIN EC PRIVATE KEY-----\nhunter2\n'
    expect(maskSecrets(`${start}-----END EC PRIVATE KEY-----\nvlan 1\n${start}`)).toBe(
      '<masked>\nvlan 1\n<masked>',
    )
  })

  it('cuts an overlong line between words', () => {
    expect(maskSecrets(`url ${'://'.repeat(1_000_000)}\nvlan 1`)).toBe('url <masked>\nvlan 1')
  })

  it('masks banners and scripts up to their end', () => {
    const text =
      'banner login\nhunter2\nEOF\nevent-handler a\n   action bash\n      hunter2\n      EOF\nip routing'
    expect(maskSecrets(text)).toBe(
      'banner login <masked>\nevent-handler a\n   action bash <masked>\nip routing',
    )
  })
})
