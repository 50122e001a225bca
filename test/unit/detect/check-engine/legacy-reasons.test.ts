import { expect, it } from 'vitest'
import { toLegacyReason } from '../../../../src/detect/check-engine/legacy-reasons.ts'

it.each([
  ['no heartbeat for 10m:0s', 'not heard for 10m:0s'],
  [
    "agent is Rotten: no heartbeat ever received, as of the last update of this server's replica",
    "its agent is Rotten: never heard, as of this server's copy",
  ],
  [
    'agent is Waiting: no heartbeat for 5m:0s, but the cluster has only been accepting writes for 3s',
    'its agent is Waiting: not heard for 5m:0s, but the servers could take data only for 3s',
  ],
  ['agent is Waiting: no history for that time', 'its agent is Waiting: nothing is known of that time'],
  [
    'cannot be read: its history is corrupt on this server',
    'cannot be read: its past is damaged on this server',
  ],
  [
    'cannot be read: history of table bgp before 2026-11-22T10:00:00Z was pruned (table retention limit)',
    'cannot be read: nothing from before 2026-11-22T10:00:00Z is kept of the table bgp, as its limit says',
  ],
  [
    'cannot be read: history of leaf01 before 2026-11-22T10:00:00Z was pruned (size limit reached; the host was among the largest)',
    'cannot be read: nothing from before 2026-11-22T10:00:00Z is kept of leaf01, as it took most of the room',
  ],
  ['release 11 (other nodes: 12 (bookworm) LTS)', 'release 11, elsewhere 12 (bookworm) LTS'],
  ['duplicate address: also on leaf02 lo', 'leaf02 has it too, on lo'],
  [
    'address family mismatch: ipv4Unicast (local only), l2VpnEvpn (peer only)',
    'only ipv4Unicast here, l2VpnEvpn at the peer',
  ],
  ['10.0.0.1 (VRF red) is also used by leaf02, leaf03', '10.0.0.1 (VRF red) is that of leaf02, leaf03, too'],
  ['backup IP 10.0.0.9 is unreachable', 'the backup IP 10.0.0.9 is not reached'],
  ['held down by clagd: bond1', 'kept down: bond1'],
  ['peerlink does not carry all VLANs of bond1', 'peerlink lacks VLANs of bond1'],
  ['singly attached: bond1', 'on this switch alone: bond1'],
  ['disk is almost full: 4% free', '4 % of the disk is free'],
  ['certificate expires on 2026-11-24', 'its certificate ends on 2026-11-24'],
  ['certificate expired on 2026-11-22', 'its certificate has ended on 2026-11-22'],
  ['clock is 9s behind the master', "its clock is 9s behind the master's"],
  [
    'notifier unresponsive for 40s: no notifications are being sent',
    'its notifier has been silent for 40s: nobody is told of anything',
  ],
  ['no backup has ever completed', 'no backup was ever made'],
  ['last backup was 5h:0m:0s ago (overdue)', 'its last backup is of 5h:0m:0s ago'],
  [
    '02:aa points to VTEP 10.0.0.1 instead of 10.0.0.2, no MACs learned from VTEP 10.0.0.3',
    '02:aa is behind 10.0.0.2, not 10.0.0.1, it knows no host behind 10.0.0.3',
  ],
  ['10.1.0.1 resolves to 02:bb (other nodes: 02:aa)', '10.1.0.1 has 02:bb, elsewhere 02:aa'],
  ['VNI has no kernel interface', 'the kernel has no interface for it'],
  ['duplicate address detected: 02:aa', 'on two VTEPs: 02:aa'],
  ['not advertised: advertise-all-vni is off', 'not announced: advertise-all-vni is off'],
  ['vni10 has MAC learning enabled alongside EVPN', 'vni10 learns addresses by itself, besides EVPN'],
  ['link flapped 5 times in the last hour', 'its link was lost 5 times within an hour'],
  ['no carrier', 'it has no link'],
  ['LACP on bond1: no partner', 'LACP of bond1: no partner'],
  ['MTU 9300 exceeds that of parent br0 (9216)', 'MTU 9300 is above that of br0, 9216'],
  ['MTU 9216 exceeds that of member swp1 (1500)', 'MTU 9216 is above that of its member swp1, 1500'],
  ['miscabled: connected to spine01 swp2', 'it leads to spine01 swp2'],
  ['no LLDP neighbor', 'nobody is heard there by LLDP'],
  ['IP subnet mismatch (10.1.0.1/24, 10.2.0.1/24)', 'no IP network in common (10.1.0.1/24, 10.2.0.1/24)'],
  [
    'bridge subnet 10.1.0.1/24 (other nodes: 10.2.0.1/24)',
    'its bridge has 10.1.0.1/24, elsewhere 10.2.0.1/24',
  ],
  ['replication list is missing VTEP 10.0.0.2', 'its replication list lacks 10.0.0.2'],
  ['MTU Mismatch (9216, 1500)', 'MTU Mismatch (9216, 1500)'],
])('translates "%s" to the wording of release 4e69027', (current, legacy) => {
  expect(toLegacyReason(current)).toBe(legacy)
})
