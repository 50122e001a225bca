/** Leads from the commands of other tools to netq's, where running it in their place would mislead. */

import { findPlaceholderType } from '../../protocol/grammar/placeholder-types.ts'
import type { CommandPrefixTest } from '../core/command.ts'
import { CHANNEL_TYPES } from './object-forms.ts'
import { isHostLike } from './repairs.ts'

type Words = readonly string[]

/**
 * The pattern matches the first words of a command. In the commands, a placeholder is replaced if the user
 * has typed a word that fits it, and `[<hostname>]` is dropped otherwise.
 */
type Equivalent = readonly [pattern: RegExp, purpose: string, ...commands: string[]]

/** These may follow `show`, or stand alone. Each purpose continues `For`. */
const TOPICS: readonly Equivalent[] = [
  [/^(check )?(health|healthy)|^doctor|^overview|^dashboard/, 'the health of the network', 'status'],
  [
    /^((chassis|system) )?alarms?|^problems|^faults|^incidents|^why|^alert (query|list)/,
    'what is wrong now, and why',
    '[<hostname>] show alerts',
  ],
  [
    /^(logs?|logging|syslog|messages|dmesg|journalctl|tail|monitor$|terminal monitor)/,
    'what has happened',
    '[<hostname>] show events',
    '[<hostname>] show changes',
  ],
  [
    /^(config(uration)?|startup-config|run)/,
    "the configuration of a node, its recent edits, or netq's own configuration",
    '<hostname> show running-config',
    '<hostname> show changes config',
    'export',
  ],
  [/^(system commit|archive|diff)/, 'what has changed', '[<hostname>] show changes', '[<hostname>] diff 1h'],
  [/^(version|uname)/, "the nodes' software, or netq's", '[<hostname>] show inventory os', '--version'],
  [/^(system )?uptime|^targets|^up$/, 'the nodes and their uptime', '[<hostname>] show agents'],
  [
    /^(h?top|free|df|cpu|memory|proc(esses)?|system (resources|processes|storage|memory))/,
    'CPU, memory and disks',
    '[<hostname>] show resource-util',
  ],
  [
    /^(chassis )?(env(ironment)?|fans?|power|temperatures?)/,
    'fans, power supplies and temperatures',
    '[<hostname>] show sensors all',
  ],
  [/^(chassis( hardware)?|hardware|platform|modules?)/, 'hardware', '[<hostname>] show inventory brief'],
  [/^(clock|chronyc|ntpq|timedatectl)/, 'time synchronization', '[<hostname>] show ntp'],
  [/^(systemctl|ps)/, 'the services of the nodes', '[<hostname>] show services'],
  [/^(ip (link|l)|ifconfig|links?|ports?)/, 'interfaces', '[<hostname>] show interfaces'],
  [
    /^(ethtool|optics|transceivers?)/,
    'ports and their modules',
    '[<hostname>] show interfaces physical',
    '[<hostname>] show interfaces physical module',
  ],
  [
    /^(errors|drops|counters|clear counters|traffic|bandwidth|monitor interface|metrics)/,
    'the traffic and errors of the last minutes',
    '[<hostname>] show interface-stats',
    '[<hostname>] show interface-stats errors',
  ],
  [/^(cdp|lldpctl|lldpcli)/, 'the neighbor on each port', '[<hostname>] show lldp'],
  [/^(spanning-tree|mstpctl)/, 'the spanning tree', '[<hostname>] show stp topology'],
  [/^(vpc|mc-?lag|clagctl)/, 'multi-chassis link aggregation', '[<hostname>] show mlag'],
  [/^(port-channel|etherchannel|lacp|lag|bonds?)/, 'bonds', '[<hostname>] show interfaces type bond'],
  [/^(ip )?vrfs?|^route instance/, 'VRFs', '[<hostname>] show interfaces type vrf'],
  [/^(nve|vteps?|vnis?)/, 'VXLAN', '[<hostname>] show vxlan', '[<hostname>] show evpn'],
  [/^(standby|hsrp)/, 'redundant gateways', '[<hostname>] show vrrp'],
  [/^((ip )?access-lists?|acls?|firewall|iptables|nft)/, 'packet filters', '[<hostname>] show filters'],
  [/^(bridge fdb|fdb)/, 'MAC addresses', '[<hostname>] show macs'],
  [/^(arp|ip n)/, 'ARP entries', '[<hostname>] show ip neighbors'],
  [/^(ip r|netstat -rn?)/, 'routes', '[<hostname>] show ip routes'],
  [/^ip a/, 'addresses', '[<hostname>] show ip addresses'],
  [/^(ss|netstat|tcpdump|netflow|sflow)/, 'who talks to whom', '[<hostname>] show sockets', 'show flows'],
  [/^(users|accounting)/, 'who has changed what in netq', 'show audit'],
  [/^(integrations?|receivers?|contact-points?)/, 'the channels that are notified', 'show channels'],
]

/** These stand alone. Each purpose continues `To`. */
const ACTIONS: readonly Equivalent[] = [
  [
    /^(ping6?|traceroute6?|tracert|tracepath|mtr)/,
    'follow a packet through the model, or see the results of real probes',
    'trace <ip> from <hostname>',
    'show probes',
  ],
  [
    /^(find|search|locate|lookup|where(is)?|whois|grep|nslookup|dig)/,
    'find the node and interface that have an IP or MAC address',
    'resolve <addresses>',
  ],
  [
    /^(unmute|unsnooze|silence (expire|del(ete)?)|del(ete)? silences?$)/,
    'end a silence',
    'unsilence <hostname>',
  ],
  [/^silence (list|query|show)/, 'list the silences', 'show silences'],
  [
    /^(mute|snooze|suppress|downtime|maintenance|silence add|(add|create) silences?$)/,
    'silence the notifications about a node',
    'silence <hostname> for <span>',
  ],
  [/^acknowledge( alert)?/, 'acknowledge an alert', 'ack alert <alert-id>'],
  [/^approve( (agent|node|host))?/, 'approve a node', 'show enrollment', 'accept agent <hostname>'],
  [
    new RegExp(`^(add|create) (integration|receiver|contact-point|${CHANNEL_TYPES.join('|')})`),
    'add a channel',
    'add channel --help',
  ],
  [
    /^(configure|conf t(erm(inal)?)?$|commit|rollback|write|copy run\S*|reload|reboot)/,
    "verify a change (netq never configures a node), or to edit netq's own settings",
    'change begin <change-name>',
    'export',
  ],
]

const hasType = (name: string) => (word: string) =>
  /^[\w.:,]{1,100}$/.test(word) && findPlaceholderType(name)!.accepts(word)

const VALUE_TESTS: Readonly<Record<string, (word: string) => boolean>> = {
  hostname: isHostLike,
  ip: (word) => hasType('ip')(word) || isHostLike(word),
  addresses: hasType('addresses'),
  span: hasType('span'),
  'alert-id': hasType('alert-id'),
}

interface Advice {
  /** The start of a sentence: `For bonds`, `To end a silence`. */
  readonly purpose: string
  /** Complete command lines, with `netq`. */
  readonly commands: Words
}

export function adviseOnOtherTool(words: Words, isCommandPrefix: CommandPrefixTest): Advice | undefined {
  const [first = '', ...rest] = words
  if (words.length === 1 && hasType('addresses')(first)) return findAdvice(['find', first], isCommandPrefix)
  const mayBeHost = /^\w[\w.-]{0,252}$/.test(first) && !isCommandPrefix([first])
  // `monitor show bgpp` is a typo in a query about the host `monitor`.
  const isQuery = mayBeHost && /^(show|check|trace|diff)$/.test(rest[0] ?? '')
  const direct = isQuery ? undefined : findAdvice(words, isCommandPrefix)
  return direct ?? (mayBeHost ? findAdvice(rest, isCommandPrefix, first) : undefined)
}

function findAdvice(words: Words, isCommandPrefix: CommandPrefixTest, host?: string): Advice | undefined {
  const isShow = /^(sh(ow?)?|get|list|display)$/.test(words[0] ?? '')
  const subject = words.slice(isShow ? 1 : 0)
  for (const equivalent of isShow ? TOPICS : [...ACTIONS, ...TOPICS]) {
    const [pattern, purpose, ...commands] = equivalent
    const count = countMatchedWords(pattern, subject)
    // `config` and `diff` are netq's own words, with errors of their own.
    if (count === 0 || (!isShow && isCommandPrefix(subject.slice(0, count)))) continue
    return {
      purpose: `${ACTIONS.includes(equivalent) ? 'To' : 'For'} ${purpose}`,
      commands: commands.map((line) => `netq ${fillValues(line, subject.slice(count), host)}`),
    }
  }
  return undefined
}

/** Returns 0 unless the pattern matches whole words. */
function countMatchedWords(pattern: RegExp, words: Words): number {
  const whole = new RegExp(`(?:${pattern.source})(?= |$)`)
  return whole.exec(words.join(' '))?.[0].split(' ').length ?? 0
}

/** Each typed word fills one placeholder at most. */
function fillValues(line: string, typed: Words, host: string | undefined): string {
  const unused = [...typed]
  const takeValue = (name: string) => {
    if (name === 'hostname' && host !== undefined) return host
    const index = unused.findIndex((word) => VALUE_TESTS[name]?.(word))
    return index < 0 ? undefined : unused.splice(index, 1)[0]
  }
  return line
    .replace(/\[?<([\w-]+)>\]?/g, (placeholder, name) => takeValue(name) ?? placeholder)
    .replace('[<hostname>] ', '')
}
