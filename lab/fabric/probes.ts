import type { FabricNetwork } from './network.ts'

/** From a node to an address. */
export interface Pair {
  readonly from: string
  readonly ip: string
}

/** What `netq trace ... bidir json` answers, as far as it is compared. */
interface Way {
  readonly paths: readonly Path[]
}
interface Path {
  readonly verdict: 'delivered' | 'dropped' | 'unknown'
  readonly mtu: number | null
  readonly hops: readonly {
    readonly hostname: string
    readonly inTunnel: number | null
    readonly outTunnel: number | null
    readonly inRouterIf: string | null
  }[]
}

export type ThereAndBack = Way & { readonly back: Way }

/** A pair with what follows for a ping from where netq says that packets go. */
interface Traced extends Pair {
  readonly there: Way
  /** `some`: some flows may pass, or it is not known: nothing is compared. */
  readonly answer: 'yes' | 'no' | 'some'
  /** The largest packet that passes whole there and back, in bytes; undefined: nothing follows for it. */
  readonly passes: number | undefined
}

/** Flows that are followed of each pair: they differ by a port, by which routers choose among equal ways. */
const FLOWS = 3
const PORTS = 33_434
/** What is before the bytes that ping sends, ICMP and the IP of that address. */
const headersOf = (ip: string) => (ip.includes(':') ? 48 : 28)
/** A virtual cable lets pass as much as the tag of a VLAN takes beyond its MTU. */
const BEYOND = 8
/** An answer that has to come is waited for as long as a busy machine may take, in seconds. */
const WAIT = { yes: 10, no: 1, some: 1 } as const

/**
 * Sends real packets, and compares their ways with those that netq says.
 * @param trace asks a telemetry server for the ways there and back
 * @returns the pairs of which something is different, and what
 */
export async function probe(
  fabric: FabricNetwork,
  trace: (pair: Pair) => Promise<ThereAndBack>,
  pairs: readonly Pair[],
): Promise<(Pair & { readonly why: string })[]> {
  const traced: Traced[] = []
  // netqd takes so many questions of one user at a time, and no more.
  for (const pair of pairs) traced.push(expected(pair, await trace(pair)))
  const found = [...Map.groupBy(traced, ({ from }) => from)].map(async ([from, all]) => {
    // A kernel remembers for ten minutes that a way was narrow, also one of a network that has changed since.
    await fabric.named(from).script('ip route flush cache; ip -6 route flush cache')
    // Most of it is waiting for what does not come.
    const answers = await Promise.all(all.map((one) => fabric.named(from).run('sh', '-c', scriptFor(one))))
    return all.flatMap((one, i) => {
      const what = differs(fabric, one, answers[i]!.out)
      const why = `${from} to ${one.ip}: ${what}; netq trace says ${waysOf(one.there)}`
      return what === undefined ? [] : [{ from, ip: one.ip, why }]
    })
  })
  return (await Promise.all(found)).flat()
}

function expected({ from, ip }: Pair, { back, ...there }: ThereAndBack): Traced {
  const ends = [there, back].map(({ paths }) => new Set(paths.map(({ verdict }) => verdict)))
  const isAll = (verdict: Path['verdict']) => (one: Set<string>) => one.size === 1 && one.has(verdict)
  const answer = ends.every(isAll('delivered')) ? 'yes' : ends.some(isAll('dropped')) ? 'no' : 'some'
  const paths = [...there.paths, ...back.paths]
  // What a tunnel puts around a packet is sent in pieces, if need be: nothing is known of those.
  const isPlain = paths.every(({ hops }) => hops.length > 1 && hops.every((hop) => hop.outTunnel === null))
  const passes = answer === 'yes' && isPlain ? Math.min(...paths.map(({ mtu }) => mtu ?? 0)) : undefined
  return { from, ip, there, answer, passes }
}

function scriptFor({ ip, there, answer, passes }: Traced): string {
  const ping = (what: string, bytes?: number) => {
    const size = bytes === undefined ? '' : `-Mdo -s${bytes - headersOf(ip)}`
    return `ping -n -c1 -W${WAIT[answer]} ${size} ${ip} >/dev/null 2>&1; echo "${what} $?"`
  }
  const flows = Array.from({ length: FLOWS }, (_, flow) => PORTS + flow)
  // One hop more than the ways have: who goes further is seen there.
  const hops = Math.max(1, ...there.paths.map((path) => path.hops.length))
  // From another port than they go to: two nodes that probe each other would take a probe for an answer.
  const follow = (port: number) =>
    `traceroute -n -q1 -w1 -m${hops} -U -p${port} --sport=${port + FLOWS} ${ip} 2>&1`
  return [
    ping('answered'),
    ...(passes === undefined ? [] : [ping('whole', passes), `${ping('larger', passes + BEYOND)}`]),
    // Side by side: where packets get lost, each waits for answers that do not come.
    ...flows.map((port) => `{ out=$(${follow(port)}); printf 'flow\\n%s\\n' "$out"; } &`),
    'wait',
  ].join('\n')
}

/** What is different of a pair, in a few words, by what its script has printed. */
function differs(
  fabric: FabricNetwork,
  { from, there, answer, passes }: Traced,
  output: string,
): string | undefined {
  const isAnswered = output.includes('answered 0')
  if (answer !== 'some' && isAnswered !== (answer === 'yes'))
    return `a ping is ${isAnswered ? 'answered' : 'not answered'}`
  if (passes !== undefined && !output.includes('whole 0')) return `${passes} bytes do not pass`
  const isNarrow = there.paths.every(({ mtu }) => mtu === passes)
  if (isNarrow && output.includes('larger 0')) return `more than ${passes} bytes pass`
  // Of ways that are not known to their end no others can be excluded.
  if (there.paths.some(({ verdict }) => verdict === 'unknown')) return undefined
  const real = output
    .split('flow\n')
    .slice(1)
    .map((flow) => routersIn(fabric, flow, from))
  const strange = real.find((way) => !there.paths.some((path) => isAlong(way, routersOf(path))))
  return strange && `packets go by ${strange.join(' ')}`
}

const waysOf = ({ paths }: Way) =>
  paths.map((path) => `${path.verdict} by ${routersOf(path).join(' ')}`).join(', ')

/** The routers that a packet sees: not those of the network below a tunnel, nor who only bridges it. */
function routersOf({ hops }: Path): string[] {
  let isBelow = false
  return hops.flatMap(({ hostname, inTunnel, outTunnel, inRouterIf }, i) => {
    if (inTunnel !== null) isBelow = false
    const isSeen = !isBelow && i > 0 && inRouterIf !== null
    if (outTunnel !== null) isBelow = true
    return isSeen ? [hostname] : []
  })
}

/**
 * One that does not answer, `*`, may be anybody. A router that can send to nobody says so up to 3 s late,
 * because it looks for the neighbour first; traceroute has gone on meanwhile, and counts more hops (`* *
 * leaf01 !H` beside leaf01, seen).
 */
const isAlong = (real: readonly string[], routers: readonly string[]) =>
  real.every((name, i) => name === '*' || name === routers[i] || routers.some((one) => name === `${one} !`))

/**
 * Who answered traceroute for the packets of a flow, as far as anybody did: `leaf01`, or `leaf01 !` who says
 * that it cannot send them on. Who sends answers itself where it finds nobody to send to.
 */
function routersIn(fabric: FabricNetwork, output: string, from: string): string[] {
  const names = [...output.matchAll(/^ *\d+ +(\S+)(.*)/gm)].map(([, address = '', rest = '']) => {
    const name = ownerOf(fabric, address)
    if (name === from || name === '*') return '*'
    return / !\w/.test(rest) ? `${name} !` : name
  })
  return names.slice(0, names.findLastIndex((name) => name !== '*') + 1)
}

/** The one node that has an address; `*` if several have it. */
function ownerOf({ configured }: FabricNetwork, address: string): string {
  const owners = configured.filter(({ configuration: { ip } }) =>
    ip.some((line) => line.startsWith(`addr add ${address}/`)),
  )
  return owners.length === 1 ? owners[0]!.node.name : '*'
}
