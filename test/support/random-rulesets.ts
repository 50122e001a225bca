import type { Random } from '../../lab/faults/random.ts'

/** A client and a server, with a router between them whose interfaces are `left` and `right`. */
export const ADDRESSES = {
  4: { client: '10.1.0.2', left: '10.1.0.1', right: '10.2.0.1', server: '10.2.0.2', virtual: '10.9.0.9' },
  6: { client: 'fd01::2', left: 'fd01::1', right: 'fd02::1', server: 'fd02::2', virtual: 'fd09::9' },
} as const
export const PORTS = [53, 443, 8080]

const PREFIXES = {
  4: ['10.1.0.2', '10.2.0.2', '10.2.0.1', '10.1.0.0/24', '10.2.0.0/16', '10.9.0.9', '10.0.0.0/8'],
  6: ['fd01::2', 'fd02::2', 'fd02::1', 'fd01::/64', 'fd02::/32', 'fd09::9', 'fd00::/8'],
}
const RANGES = { 4: '10.1.0.2-10.2.0.1', 6: 'fd01::2-fd02::1' }

const repeat = <T>(count: number, create: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => create(i))

/** Returns a script for `nft -f`. */
export function createNftRuleset(random: Random, version: 4 | 6): string {
  const pick = <T>(...items: T[]) => random.pick(items)
  const ip = version === 4 ? 'ip' : 'ip6'
  const not = () => pick('', '', '!= ')
  const address = () => pick(...PREFIXES[version])
  const port = () => pick(...PORTS)
  const side = () => pick('saddr', 'daddr')
  const layer4 = () => `${pick('tcp', 'udp')} ${pick('dport', 'dport', 'sport')}`
  const { client, server, right, virtual } = ADDRESSES[version]
  const mark = () => pick(1, 2, 4, 6)
  const match = () =>
    pick(
      () =>
        `${ip} ${side()} ${not()}${pick(address(), RANGES[version], '@hosts', `{ ${client}, ${virtual} }`)}`,
      () => `${layer4()} ${not()}${pick(`${port()}`, '1-1023', '@ports', '{ 53, 8000-9000 }')}`,
      () => `${layer4()} ${pick('<', '>=')} ${port()}`,
      () => `meta l4proto ${not()}${pick('tcp', 'udp', 'icmp', 'ipv6-icmp', '{ tcp, udp }')}`,
      () => `${pick('iifname', 'oifname')} ${not()}${pick('"left"', '"right"', '"ri*"', '{ "left", "lo" }')}`,
      () => `meta length ${pick('> 500', '<= 84', '60-200', '!= 1200')}`,
      () => `ct state ${pick('new', 'established,related', '!= new', 'invalid', '{ new, invalid }')}`,
      () => `${version === 4 ? 'icmp' : 'icmpv6'} type ${not()}${pick('echo-request', 'echo-reply')}`,
      () => `${ip} daddr . tcp dport ${not()}{ ${server} . 443, ${right} . 53 }`,
      () => `tcp flags ${pick('syn', '& (syn | ack) == syn', '& (fin | syn | rst | ack) != syn')}`,
      () => pick('ct status dnat', 'ct status snat', 'ct direction reply', 'ct state untracked', 'counter'),
      () =>
        `${pick('meta', 'meta', 'ct')} mark ${pick(`${not()}${mark()}`, `& ${mark()} != 0`, `& 3 == ${pick(1, 2)}`, '{ 1, 6 }')}`,
      () => `ct ${pick('original', 'reply')} ${ip} ${side()} ${not()}${pick(client, server, right, virtual)}`,
      () => `meta l4proto tcp ct ${pick('original proto-dst', 'reply proto-src')} ${not()}${port()}`,
      () => pick('counter', `numgen random mod ${pick(2, 1000)} < 1`),
    )()
  // nft refuses a rule that needs two protocols, and merges two matches of one field.
  const matches = () => {
    const first = match()
    const second = match()
    const isBoth = (pattern: RegExp) => pattern.test(first) && pattern.test(second)
    return isBoth(/tcp|udp|icmp/) || isBoth(/addr/) || isBoth(/mark/) || random.next() < 0.3
      ? first
      : `${first} ${second}`
  }
  const verdict = (level: number) =>
    pick(
      'accept',
      'drop',
      'drop',
      'return',
      ...repeat(2 - level, (i) => `${pick('jump', 'goto')} c${level + i + 1}`),
    )
  const setMark = () =>
    pick(
      `meta mark set ${mark()}`,
      `meta mark set meta mark ${pick('|', '^', '&')} ${mark()}`,
      `ct mark set ${pick(`${mark()}`, 'meta mark')}`,
      'meta mark set ct mark',
      `meta mark set ${ip} daddr map { ${server} : ${mark()}, ${client} : ${mark()} }`,
    )
  const ending = (level: number) =>
    pick(
      ...repeat(5, () => verdict(level)),
      `ct state vmap { new : ${verdict(level)}, established : ${verdict(level)} }`,
      `${ip} ${side()} vmap @verdicts`,
      ...repeat(2, () => `${setMark()} ${pick('', '', verdict(level), `meta mark ${mark()} drop`)}`),
    )
  const rules = (level: number) =>
    repeat(random.between(0, 3), () => `${matches()} ${ending(level)}`).join('\n')
  const sets = () => `
    set hosts { type ipv${version}_addr; flags interval; elements = { ${address()} }; }
    set ports { type inet_service; elements = { ${port()}, 22 }; }`
  const table = (name: string) => `table ${pick(ip, 'inet')} ${name} {
    ${sets()}
    map verdicts { type ipv${version}_addr : verdict; elements = { ${pick(client, server)} : ${pick('accept', 'drop')} }; }
    chain c2 {\n${rules(2)}\n}
    chain c1 {\n${rules(1)}\n}
    ${repeat(random.between(1, 3), (i) => {
      const hook = pick('prerouting', 'forward', 'forward', 'input', 'output', 'postrouting')
      return `chain base${i} { type filter hook ${hook} priority ${pick(-150, 0, 10, 150)}; policy ${pick('accept', 'accept', 'accept', 'drop')};\n${rules(0)}\n}`
    }).join('\n')}
  }\n`
  const target = version === 4 ? server : `[${server}]`
  const nat = `table ${ip} translation {
    chain before { type nat hook prerouting priority dstnat;
      ${pick('', `tcp dport 443 dnat to ${target}:8080`, 'udp dport 53 redirect to :443')}
      ${ip} daddr ${virtual} dnat to ${pick(server, server, `numgen inc mod 2 map { 0 : ${server}, 1 : ${right} }`)}
    }
    chain after { type nat hook postrouting priority srcnat;
      ${pick('', 'oifname "right" masquerade', `${ip} saddr ${address()} snat to ${right}`)}
    }
  }\n`
  const special = `table inet special {${sets()}
    chain early { type filter hook ${pick('prerouting', 'output')} priority raw; ${pick('', `${layer4()} ${port()} notrack`, `${ip} ${side()} ${address()} notrack`)}
    }
    chain marks { type ${pick('filter hook prerouting', 'filter hook prerouting', 'route hook output')} priority mangle;
      ${repeat(random.between(1, 3), () => `${pick('', matches())} ${setMark()}`).join('\n')}
    }
    chain refusals { type filter hook ${pick('input', 'forward')} priority 20;
      ${pick('', 'fib saddr . iif oif missing drop', `${layer4()} ${port()} reject ${pick('', 'with icmp port-unreachable', 'with icmpv6 no-route', 'with icmpx admin-prohibited')}`)}
    }
  }\n`
  return table('first') + pick('', table('second')) + pick('', nat) + pick('', special, special)
}

/** Returns a script for `nft -f`, with chains that see frames, and so ARP too. */
export function createFrameRuleset(random: Random, version: 4 | 6, node: string): string {
  const pick = <T>(...items: T[]) => random.pick(items)
  const [family, hook] =
    node === 'switch'
      ? ['bridge', pick('prerouting', 'forward', 'forward', 'postrouting')]
      : pick(['arp', pick('input', 'output')], ['netdev', 'ingress device "right"'])
  const ip = version === 4 ? 'ip' : 'ip6'
  const arpMatches = [`arp operation ${pick('request', 'reply')}`, `arp saddr ip ${pick(...PREFIXES[4])}`]
  const match = () =>
    pick(
      ...arpMatches,
      `${pick('iifname', 'oifname')} "${pick('left', 'right')}"`,
      ...(family === 'arp'
        ? []
        : [
            `${pick('ether type', 'meta protocol')} ${pick('arp', ip, `!= ${ip}`)}`,
            `${ip} ${pick('saddr', 'daddr')} ${pick(...PREFIXES[version])}`,
            `${pick('tcp', 'udp')} dport ${pick(...PORTS)}`,
            'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }',
          ]),
    )
  const rules = repeat(random.between(1, 3), () => `${match()} ${pick('accept', 'drop')}`)
  const policy = pick('accept', 'accept', 'drop')
  return `table ${family} frames {\nchain c { type filter hook ${hook} priority 0; policy ${policy};\n${rules.join('\n')}\n}\n}\n`
}

/** Returns input for `ipset restore -exist`, with the sets that `createIptablesRuleset` names. */
export function createIpsets(random: Random, version: 4 | 6): string {
  const { client, server } = ADDRESSES[version]
  const [wide, other] = random.shuffle(PREFIXES[version])
  const sets = {
    [`nets${version} hash:net`]: [wide, `${other}${random.pick(['', ' nomatch'])}`],
    [`services${version} hash:ip,port`]: [
      `${random.pick([client, server])},${random.pick(['tcp', 'udp'])}:${random.pick(PORTS)}`,
    ],
  }
  return Object.entries(sets)
    .flatMap(([declaration, elements]) => {
      const [name] = declaration.split(' ')
      const adds = elements.map((element) => `add ${name} ${element}\n`)
      return [`create ${declaration} family inet${version === 6 ? 6 : ''}\nflush ${name}\n`, ...adds]
    })
    .join('')
}

/** Returns input for `iptables-restore`. */
export function createIptablesRuleset(random: Random, version: 4 | 6): string {
  const pick = <T>(...items: T[]) => random.pick(items)
  const not = () => pick('', '', '! ')
  const { server, virtual } = ADDRESSES[version]
  const mark = () => pick('1', '6', '2/2', '4/5', '0/4')
  const matches = [
    () => `${not()}${pick('-s', '-d')} ${pick(...PREFIXES[version])}`,
    () =>
      pick(
        `-p ${pick('tcp', 'udp')} ${not()}${pick('--dport', '--sport')} ${pick('53', '443', '1:1023')}`,
        `-p ${pick('tcp', 'udp')} -m multiport ${not()}${pick('--dports', '--ports')} 53,8000:9000`,
        `-p tcp ${not()}--syn`,
        `${not()}-p udp`,
        version === 4 ? '-p icmp --icmp-type echo-request' : '-p icmpv6 --icmpv6-type echo-reply',
      ),
    () =>
      `-m conntrack ${not()}--ctstate ${pick('NEW', 'RELATED,ESTABLISHED', 'DNAT', 'INVALID', 'UNTRACKED')}`,
    () => `-m length ${not()}--length ${pick('500:65535', '0:84')}`,
    () => `-m iprange ${not()}${pick('--src-range', '--dst-range')} ${RANGES[version]}`,
    () => `-m addrtype ${not()}--dst-type LOCAL`,
    () =>
      pick(
        '-m comment --comment "-j DROP"',
        '-m statistic --mode random --probability 0.5',
        ...(version === 6 ? ['-m rt --rt-type 0'] : []),
      ),
    () => `-m ${pick('mark', 'mark', 'connmark')} ${not()}--mark ${mark()}`,
    () =>
      `-m set ${not()}--match-set ${pick(`nets${version} ${pick('src', 'dst')}`, `services${version} ${pick('dst,dst', 'src,src')}`)}`,
    () =>
      `-m conntrack ${pick(`${not()}--ctorigdst ${pick(server, virtual)}`, `${not()}--ctreplsrc ${server}`, `--ctproto tcp ${not()}--ctorigdstport 443`, `--ctdir ${pick('ORIGINAL', 'REPLY')}`)}`,
  ]
  const rules = (chain: string, targets: readonly string[]) =>
    repeat(random.between(0, 3), () => {
      const port =
        chain === 'FORWARD' && random.next() < 0.3
          ? `${not()}${pick('-i', '-o')} ${pick('left', 'ri+')} `
          : ''
      const chosen = random.shuffle(matches).slice(0, random.between(1, 2))
      return `-A ${chain} ${port}${chosen.map((create) => create()).join(' ')} ${pick(...targets)}`
    })
  const verdicts = ['-j ACCEPT', '-j DROP', '-j RETURN', '-j REJECT']
  const marks = () => [
    ...repeat(3, () => `-j MARK --${pick('set-xmark', 'set-mark')} ${mark()}`),
    `-j CONNMARK ${pick(`--set-xmark ${mark()}`, '--save-mark', '--restore-mark', '--restore-mark --nfmask 3 --ctmask 3')}`,
  ]
  const bases = ['INPUT', 'FORWARD', 'OUTPUT']
  return [
    '*filter',
    ...bases.map((chain) => `:${chain} ${pick('ACCEPT', 'ACCEPT', 'DROP')}`),
    ':custom -',
    ...bases.flatMap((chain) => rules(chain, [...verdicts, '-j custom', '-g custom'])),
    ...rules('custom', [...verdicts, ...marks()]),
    'COMMIT',
    '*mangle',
    ...['PREROUTING', 'OUTPUT'].flatMap((chain) => rules(chain, marks())),
    'COMMIT',
    '*raw',
    ...pick(
      [],
      [
        `-A PREROUTING -p ${pick('tcp', 'udp')} ${pick('--dport', '--sport')} ${pick(...PORTS)} -j ${pick('NOTRACK', 'CT --notrack')}`,
      ],
    ),
    ...pick([], ['-A PREROUTING -m rpfilter --invert -j DROP']),
    'COMMIT',
    '*nat',
    ...pick([], [`-A PREROUTING -d ${virtual} -j DNAT --to-destination ${server}`]),
    ...pick([], ['-A POSTROUTING -o right -j MASQUERADE']),
    'COMMIT\n',
  ].join('\n')
}
