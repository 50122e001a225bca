import type { FabricNetwork } from './network.ts'

/** From a node to an address. */
export interface ProbePair {
  readonly from: string
  readonly ip: string
}

/** What `netq trace ... bidir json` answers, as far as it is compared. */
interface TraceDirection {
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

export type BidirectionalTrace = TraceDirection & { readonly back: TraceDirection }

/** A pair with what follows for a ping from where netq says that packets go. */
interface TracedPair extends ProbePair {
  readonly forward: TraceDirection
  /** `some`: some flows may pass, or it is not known: nothing is compared. */
  readonly expectedReply: 'yes' | 'no' | 'some'
  /** The largest packet that passes whole there and back, in bytes; undefined: nothing follows for it. */
  readonly pathMtu: number | undefined
}

/** Flows that are followed of each pair: they differ by a port, by which routers choose among equal ways. */
const FLOWS = 3
const BASE_PORT = 33_434
/** What is before the bytes that ping sends, ICMP and the IP of that address. */
const headerBytes = (ip: string) => (ip.includes(':') ? 48 : 28)
/** A virtual cable lets pass as much as the tag of a VLAN takes beyond its MTU. */
const OVERSIZE_BYTES = 8
/** An answer that has to come is waited for as long as a busy machine may take, in seconds. */
const PING_TIMEOUT_S = { yes: 10, no: 1, some: 1 } as const

/**
 * Sends real packets, and compares their ways with those that netq says.
 * @param trace asks a telemetry server for the ways there and back
 * @returns the pairs of which something is different, and what
 */
export async function probePairs(
  fabric: FabricNetwork,
  trace: (pair: ProbePair) => Promise<BidirectionalTrace>,
  pairs: readonly ProbePair[],
): Promise<(ProbePair & { readonly reason: string })[]> {
  const traced: TracedPair[] = []
  // netqd takes so many questions of one user at a time, and no more.
  for (const pair of pairs) traced.push(predictOutcome(pair, await trace(pair)))
  const found = [...Map.groupBy(traced, ({ from }) => from)].map(async ([from, all]) => {
    // A kernel remembers for ten minutes that a way was narrow, also one of a network that has changed since.
    await fabric.getNode(from).script('ip route flush cache; ip -6 route flush cache')
    // Most of it is waiting for what does not come.
    const outputs = await Promise.all(
      all.map((one) => fabric.getNode(from).run('sh', '-c', buildProbeScript(one))),
    )
    return all.flatMap((one, i) => {
      const mismatch = findMismatch(fabric, one, outputs[i]!.out)
      const reason = `${from} to ${one.ip}: ${mismatch}; netq trace says ${formatPaths(one.forward)}`
      return mismatch === undefined ? [] : [{ from, ip: one.ip, why: reason }]
    })
  })
  return (await Promise.all(found)).flat()
}

function predictOutcome({ from, ip }: ProbePair, { back, ...forward }: BidirectionalTrace): TracedPair {
  const ends = [forward, back].map(({ paths }) => new Set(paths.map(({ verdict }) => verdict)))
  const isAll = (verdict: Path['verdict']) => (one: Set<string>) => one.size === 1 && one.has(verdict)
  const answer = ends.every(isAll('delivered')) ? 'yes' : ends.some(isAll('dropped')) ? 'no' : 'some'
  const paths = [...forward.paths, ...back.paths]
  // What a tunnel puts around a packet is sent in pieces, if need be: nothing is known of those.
  const isUntunneled = paths.every(
    ({ hops }) => hops.length > 1 && hops.every((hop) => hop.outTunnel === null),
  )
  const passes = answer === 'yes' && isUntunneled ? Math.min(...paths.map(({ mtu }) => mtu ?? 0)) : undefined
  return { from, ip, forward, expectedReply: answer, pathMtu: passes }
}

function buildProbeScript({ ip, forward, expectedReply, pathMtu }: TracedPair): string {
  const ping = (mismatch: string, bytes?: number) => {
    const size = bytes === undefined ? '' : `-Mdo -s${bytes - headerBytes(ip)}`
    return `ping -n -c1 -W${PING_TIMEOUT_S[expectedReply]} ${size} ${ip} >/dev/null 2>&1; echo "${mismatch} $?"`
  }
  const flows = Array.from({ length: FLOWS }, (_, flow) => BASE_PORT + flow)
  // One hop more than the ways have: who goes further is seen there.
  const hops = Math.max(1, ...forward.paths.map((path) => path.hops.length))
  // From another port than they go to: two nodes that probe each other would take a probe for an answer.
  const follow = (port: number) =>
    `traceroute -n -q1 -w1 -m${hops} -U -p${port} --sport=${port + FLOWS} ${ip} 2>&1`
  return [
    ping('answered'),
    ...(pathMtu === undefined ? [] : [ping('whole', pathMtu), `${ping('larger', pathMtu + OVERSIZE_BYTES)}`]),
    // Side by side: where packets get lost, each waits for answers that do not come.
    ...flows.map((port) => `{ out=$(${follow(port)}); printf 'flow\\n%s\\n' "$out"; } &`),
    'wait',
  ].join('\n')
}

/** What is different of a pair, in a few words, by what its script has printed. */
function findMismatch(
  fabric: FabricNetwork,
  { from, forward, expectedReply, pathMtu }: TracedPair,
  output: string,
): string | undefined {
  const isAnswered = output.includes('answered 0')
  if (expectedReply !== 'some' && isAnswered !== (expectedReply === 'yes'))
    return `a ping is ${isAnswered ? 'answered' : 'not answered'}`
  if (pathMtu !== undefined && !output.includes('whole 0')) return `${pathMtu} bytes do not pass`
  const isBottleneck = forward.paths.every(({ mtu }) => mtu === pathMtu)
  if (isBottleneck && output.includes('larger 0')) return `more than ${pathMtu} bytes pass`
  // Of ways that are not known to their end no others can be excluded.
  if (forward.paths.some(({ verdict }) => verdict === 'unknown')) return undefined
  const real = output
    .split('flow\n')
    .slice(1)
    .map((flow) => parseTraceroute(fabric, flow, from))
  const unexpected = real.find((way) => !forward.paths.some((path) => matchesPath(way, listRouters(path))))
  return unexpected && `packets go by ${unexpected.join(' ')}`
}

const formatPaths = ({ paths }: TraceDirection) =>
  paths.map((path) => `${path.verdict} by ${listRouters(path).join(' ')}`).join(', ')

/** The routers that a packet sees: not those of the network below a tunnel, nor who only bridges it. */
function listRouters({ hops }: Path): string[] {
  let inUnderlay = false
  return hops.flatMap(({ hostname, inTunnel, outTunnel, inRouterIf }, i) => {
    if (inTunnel !== null) inUnderlay = false
    const isSeen = !inUnderlay && i > 0 && inRouterIf !== null
    if (outTunnel !== null) inUnderlay = true
    return isSeen ? [hostname] : []
  })
}

/**
 * One that does not answer, `*`, may be anybody. A router that can send to nobody says so up to 3 s late,
 * because it looks for the neighbour first; traceroute has gone on meanwhile, and counts more hops (`* *
 * leaf01 !H` beside leaf01, seen).
 */
const matchesPath = (real: readonly string[], routers: readonly string[]) =>
  real.every((name, i) => name === '*' || name === routers[i] || routers.some((one) => name === `${one} !`))

/**
 * Who answered traceroute for the packets of a flow, as far as anybody did: `leaf01`, or `leaf01 !` who says
 * that it cannot send them on. Who sends answers itself where it finds nobody to send to.
 */
function parseTraceroute(fabric: FabricNetwork, output: string, from: string): string[] {
  const names = [...output.matchAll(/^ *\d+ +(\S+)(.*)/gm)].map(([, address = '', rest = '']) => {
    const name = findOwner(fabric, address)
    if (name === from || name === '*') return '*'
    return / !\w/.test(rest) ? `${name} !` : name
  })
  return names.slice(0, names.findLastIndex((name) => name !== '*') + 1)
}

/** The one node that has an address; `*` if several have it. */
function findOwner({ configured }: FabricNetwork, address: string): string {
  const owners = configured.filter(({ configuration: { ip } }) =>
    ip.some((line) => line.startsWith(`addr add ${address}/`)),
  )
  return owners.length === 1 ? owners[0]!.node.name : '*'
}
