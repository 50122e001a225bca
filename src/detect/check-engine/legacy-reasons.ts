/**
 * A suppression can select failures by their reason, and stored ones may quote release 0.1.0. These rules
 * translate a current reason back to that wording, so that such suppressions keep matching. Add a rule
 * whenever the reason for a failure is reworded.
 */
const LEGACY_WORDING: readonly (readonly [current: RegExp, legacy: string])[] = [
  [
    /^agent is (\w+): current state unknown: .*/,
    "its agent is $1: this server's copy is behind or the servers cannot take data, so nothing is known of the agent since then",
  ],
  [/^agent is (\w+): no history for that time$/, 'its agent is $1: nothing is known of that time'],
  [/^agent is /, 'its agent is '],
  [/no heartbeat for /, 'not heard for '],
  [/no heartbeat ever received/, 'never heard'],
  [/, as of the last update of this server's replica$/, ", as of this server's copy"],
  [
    /, but the cluster has only been accepting writes for (\S+)$/,
    ', but the servers could take data only for $1',
  ],
  [/: its history is corrupt on this server$/, ': its past is damaged on this server'],
  [
    /: history of (table \S+) before (\S+) was pruned .*/,
    ': nothing from before $2 is kept of the $1, as its limit says',
  ],
  [
    /: history of (\S+) before (\S+) was pruned .*/,
    ': nothing from before $2 is kept of $1, as it took most of the room',
  ],
  [/^duplicate address: also on (\S+) /, '$1 has it too, on '],
  [/^(probes [a-z ]+) through this node, between /, '$1 for all hosts behind this node: '],
  [/^administratively down$/, 'shut down by configuration'],
  [/^address family mismatch: /, 'only '],
  [/ \(local only\)/g, ' here'],
  [/ \(peer only\)/g, ' at the peer'],
  [/ is also used by (.*)/, ' is that of $1, too'],
  [/^backup IP (\S+) is unreachable$/, 'the backup IP $1 is not reached'],
  [/^held down by clagd: /, 'kept down: '],
  [/ does not carry all VLANs of /, ' lacks VLANs of '],
  [/^singly attached: /, 'on this switch alone: '],
  [/^(\w+) is almost full: (\d+)% free$/, '$2 % of the $1 is free'],
  [/^certificate expires /, 'its certificate ends '],
  [/^certificate expired /, 'its certificate has ended '],
  [/^clock is (.*) the master$/, "its clock is $1 the master's"],
  [/^notifier unresponsive for (\S+): .*/, 'its notifier has been silent for $1: nobody is told of anything'],
  [/ has ever completed$/, ' was ever made'],
  [/^last (.*) was (\S+) ago \(overdue\)$/, 'its last $1 is of $2 ago'],
  [/ points to VTEP (\S+) instead of ([^\s,]+)/g, ' is behind $2, not $1'],
  [/no MACs learned from VTEP /g, 'it knows no host behind '],
  [/ resolves to /g, ' has '],
  [/ \(other nodes: ((?:[^()]|\([^()]*\))*)\)/g, ', elsewhere $1'],
  [/^VNI has no kernel interface$/, 'the kernel has no interface for it'],
  [/^duplicate address detected: /, 'on two VTEPs: '],
  [/^not advertised: /, 'not announced: '],
  [/ has MAC learning enabled alongside EVPN$/, ' learns addresses by itself, besides EVPN'],
  [/^link flapped (\d+) times in the last hour$/, 'its link was lost $1 times within an hour'],
  [/^no carrier$/, 'it has no link'],
  [/^LACP on /, 'LACP of '],
  [/ exceeds that of parent (\S+) \((\d+)\)$/, ' is above that of $1, $2'],
  [/ exceeds that of member (\S+) \((\d+)\)$/, ' is above that of its member $1, $2'],
  [/^miscabled: connected to /, 'it leads to '],
  [/^no LLDP neighbor$/, 'nobody is heard there by LLDP'],
  [/^IP subnet mismatch /, 'no IP network in common '],
  [/^bridge subnet /, 'its bridge has '],
  [/^replication list is missing VTEP /, 'its replication list lacks '],
]

export const toLegacyReason = (reason: string): string =>
  LEGACY_WORDING.reduce((text, [current, legacy]) => text.replace(current, legacy), reason)
