import type { FabricNetwork } from './network.ts'

/** A source node and a destination address. */
export interface ProbePair {
  readonly from: string
  readonly ip: string
}

/** The compared part of `netq trace ... bidir json`. */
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

/** A pair with the ping result that its trace predicts. */
interface TracedPair extends ProbePair {
  readonly forward: TraceDirection
  /** `some`: only some flows pass, or the result is unknown, so the ping is not compared. */
  readonly expectedReply: 'yes' | 'no' | 'some'
  /**
   * The largest unfragmented packet in both directions, in bytes; undefined if the trace does not predict it.
   */
  readonly pathMtu: number | undefined
}

/** Flows traced per pair. They differ in the UDP port, which ECMP hashes on. */
const FLOWS = 3
const BASE_PORT = 33_434
/** Size of the IP and ICMP headers. */
const headerBytes = (ip: string) => (ip.includes(':') ? 48 : 28)
/** A veth link accepts frames that exceed its MTU by a VLAN tag. */
const OVERSIZE_BYTES = 8
/** Ping timeout by expected result; generous where a reply must come. */
const PING_TIMEOUT_S = { yes: 10, no: 1, some: 1 } as const

/**
 * Sends real packets and compares their paths with `netq trace`.
 * @param trace runs a bidirectional trace on a telemetry server
 * @returns the pairs that differ, with the reason
 */
export async function probePairs(
  fabric: FabricNetwork,
  trace: (pair: ProbePair) => Promise<BidirectionalTrace>,
  pairs: readonly ProbePair[],
): Promise<(ProbePair & { readonly reason: string })[]> {
  const traced: TracedPair[] = []
  // Sequential, because netqd limits concurrent queries per user.
  for (const pair of pairs) traced.push(predictOutcome(pair, await trace(pair)))
  const found = [...Map.groupBy(traced, ({ from }) => from)].map(async ([from, all]) => {
    // The kernel caches a path MTU for ten minutes, even after the network has changed.
    await fabric.getNode(from).script('ip route flush cache; ip -6 route flush cache')
    // Concurrent, because most of the time is spent in timeouts.
    const outputs = await Promise.all(
      all.map((one) => fabric.getNode(from).run('sh', '-c', buildProbeScript(one))),
    )
    return all.flatMap((one, i) => {
      const mismatch = findMismatch(fabric, one, outputs[i]!.out)
      const reason = `${from} to ${one.ip}: ${mismatch}; netq trace reports ${formatPaths(one.forward)}`
      return mismatch === undefined ? [] : [{ from, ip: one.ip, reason }]
    })
  })
  return (await Promise.all(found)).flat()
}

function predictOutcome({ from, ip }: ProbePair, { back, ...forward }: BidirectionalTrace): TracedPair {
  const ends = [forward, back].map(({ paths }) => new Set(paths.map(({ verdict }) => verdict)))
  const isAll = (verdict: Path['verdict']) => (one: Set<string>) => one.size === 1 && one.has(verdict)
  const answer = ends.every(isAll('delivered')) ? 'yes' : ends.some(isAll('dropped')) ? 'no' : 'some'
  const paths = [...forward.paths, ...back.paths]
  // Outer tunnel packets may be fragmented, so a tunneled path predicts no MTU.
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
  // One hop more than the traced paths, to detect packets that go further.
  const hops = Math.max(1, ...forward.paths.map((path) => path.hops.length))
  // Use a different source port, or two nodes that probe each other would mistake a probe for a reply.
  const follow = (port: number) =>
    `traceroute -n -q1 -w1 -m${hops} -U -p${port} --sport=${port + FLOWS} ${ip} 2>&1`
  return [
    ping('answered'),
    ...(pathMtu === undefined ? [] : [ping('whole', pathMtu), `${ping('larger', pathMtu + OVERSIZE_BYTES)}`]),
    // Run the flows concurrently, because each waits for timeouts where packets are dropped.
    ...flows.map((port) => `{ out=$(${follow(port)}); printf 'flow\\n%s\\n' "$out"; } &`),
    'wait',
  ].join('\n')
}

/** Describes how the probe output contradicts the trace, or returns undefined. */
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
  // An incomplete path rules out no other path.
  if (forward.paths.some(({ verdict }) => verdict === 'unknown')) return undefined
  const real = output
    .split('flow\n')
    .slice(1)
    .map((flow) => parseTraceroute(fabric, flow, from))
  const unexpected = real.find((way) => !forward.paths.some((path) => matchesPath(way, listRouters(path))))
  return unexpected && `packets take the path ${unexpected.join(' ')}`
}

const formatPaths = ({ paths }: TraceDirection) =>
  paths.map((path) => `${path.verdict} via ${listRouters(path).join(' ')}`).join(', ')

/** Lists the routers that traceroute sees: neither underlay hops nor bridges. */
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
 * `*` matches any router. A router that fails ARP reports it up to 3 s late, when traceroute has already
 * advanced, so `leaf01 !` matches at any position.
 */
const matchesPath = (real: readonly string[], routers: readonly string[]) =>
  real.every((name, i) => name === '*' || name === routers[i] || routers.some((one) => name === `${one} !`))

/**
 * Lists the responding routers of one flow; `leaf01 !` reported the destination unreachable. The source
 * itself responds when its own ARP fails.
 */
function parseTraceroute(fabric: FabricNetwork, output: string, from: string): string[] {
  const names = [...output.matchAll(/^ *\d+ +(\S+)(.*)/gm)].map(([, address = '', rest = '']) => {
    const name = findOwner(fabric, address)
    if (name === from || name === '*') return '*'
    return / !\w/.test(rest) ? `${name} !` : name
  })
  return names.slice(0, names.findLastIndex((name) => name !== '*') + 1)
}

/** Returns the node that has the address, or `*` if it is not unique. */
function findOwner({ configured }: FabricNetwork, address: string): string {
  const owners = configured.filter(({ configuration: { ip } }) =>
    ip.some((line) => line.startsWith(`addr add ${address}/`)),
  )
  return owners.length === 1 ? owners[0]!.node.name : '*'
}
