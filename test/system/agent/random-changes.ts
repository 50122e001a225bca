/** `ip -batch` lines that prepare a namespace for the random changes. */
export const SETUP_COMMANDS: readonly string[] = [
  'link set lo up',
  ...[1, 2].flatMap((i) => [
    `link add swp${i} type veth peer name peer${i}`,
    `link set peer${i} up`,
    `link set swp${i} up`,
    `addr add 10.200.${i}.1/24 dev swp${i}`,
    `addr add 2001:db8:${i}::1/64 dev swp${i} nodad`,
  ]),
  'link add br0 type bridge',
  'link add swp3 type veth peer name peer3',
  'link set swp3 master br0',
  'link set swp3 up',
  'link set br0 up',
  'link add vni10 type vxlan id 10 dstport 4789 local 10.200.1.1 nolearning',
  'link set vni10 master br0',
  'link set vni10 up',
]

/** A deterministic generator of integers in [0, below). */
export function createRandom(seed: number): (below: number) => number {
  let state = seed
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return (state >>> 8) % below
  }
}

/**
 * Generates random route, neighbor and FDB changes, plus some address and link changes, as `ip -batch` and
 * `bridge -batch` lines. Few prefixes and addresses are used, so that the changes collide.
 */
export function generateChanges(below: (below: number) => number, size: number) {
  const pick = <T>(...choices: readonly T[]): T => choices[below(choices.length)]!
  const route = (): string => {
    const verb = pick('add', 'replace', 'replace', 'append', 'prepend', 'del')
    const i = pick(1, 2)
    const via = `via 10.200.${i}.${2 + below(3)}`
    const via6 = `via 2001:db8:${i}::${2 + below(3)}`
    const metric = pick('', 'metric 7')
    const prefix = `10.${below(9)}.0.0/16`
    const prefix6 = `2001:db8:f${below(5)}::/48`
    return pick(
      `route ${verb} ${prefix} ${via} ${metric}`,
      `route ${verb} ${prefix} ${via} proto ${pick('bgp', 'static', '77')}`,
      `route ${verb} ${prefix} ${via} mtu ${pick('1400', 'lock 1300')}`,
      `route ${verb} ${prefix} nexthop ${via} weight ${1 + below(3)} nexthop via 10.200.1.9`,
      `route ${verb} ${pick('blackhole', 'unreachable')} ${prefix}`,
      `route ${verb} 10.${below(9)}.1.1 ${via} table ${pick('100', 'main')}`,
      `-6 route ${verb} ${prefix6} ${via6} ${metric}`,
      `-6 route ${verb} ${prefix6} nexthop ${via6} nexthop via 2001:db8:1::9`,
      `-6 route ${verb} default ${via6}`,
    )
  }
  const rare = (): string => {
    const mac = `02:00:00:00:00:0${below(9)}`
    return pick(
      `neigh ${pick('replace', 'del')} 10.200.1.${2 + below(5)} lladdr ${mac} dev swp1`,
      `neigh ${pick('replace', 'del')} 2001:db8:2::${2 + below(5)} lladdr ${mac} dev swp2`,
      `addr ${pick('add', 'del')} 10.200.2.${pick(1, 9)}/24 dev swp2`,
      `addr ${pick('add', 'del')} 2001:db8:2::${below(3)}:1/64 dev swp${pick(1, 2)} nodad`,
      `link set swp${pick(1, 2)} ${pick('up', 'up', 'down')}`,
    )
  }
  const entry = () => {
    const behind = `dev vni10 dst 192.0.2.${1 + below(3)} self`
    const where = pick(
      ...['dev swp2 self', 'dev swp3 self', 'dev swp3 master static', 'dev vni10 master static'],
      ...[behind, `${behind} master extern_learn`],
    )
    return `fdb ${pick('add', 'replace', 'del')} 02:00:00:00:01:0${below(9)} ${where}`
  }
  const repeat = (make: () => string, count: number) => Array.from({ length: count }, make)
  return { ip: [...repeat(route, size), ...repeat(rare, size / 5)], bridge: repeat(entry, size / 5) }
}
