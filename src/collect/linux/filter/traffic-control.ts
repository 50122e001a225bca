import {
  defineExecSource,
  defineScriptSource,
  type ExecSource,
} from '../../../tables/core/source-definitions.ts'
import { DEFINE_TRY_LISTING, hasFailedListing, removeFailureMarks } from '../core/failed-listing.ts'

const COUNTER_INTERVAL_MS = 5000

/**
 * Prints the qdiscs with their counters. The text form is used because older versions print invalid JSON for
 * several kinds. The kernel's default qdiscs, whose handle is 0, are sampled only by the periodic poll.
 */
export const qdiscSource = defineExecSource(['tc', '-s', 'qdisc', 'show'], {
  triggers: ['tc', 'link'],
  pollEvery: 2,
  repeatAfterMs: (output) => (/^qdisc \S+ (?!0:)/m.test(output) ? COUNTER_INTERVAL_MS : undefined),
})

/** Prints the filters of each configured qdisc, after a line `on <interface> <direction or parent>`. */
export const tcFilterSource: ExecSource = {
  ...defineScriptSource(
    'tc filters',
    `command -v tc >/dev/null || exit 127
${DEFINE_TRY_LISTING}
show() { echo "on $*" && try_listing tc filter show dev "$@"; }
tc qdisc show | while read -r _ kind handle _ port _; do
  case $kind/$handle in
  clsact/*) show "$port" ingress; show "$port" egress ;;
  ingress/*) show "$port" ingress ;;
  */0:) ;;
  *) show "$port" parent "$handle" ;;
  esac
done`,
    { triggers: ['tc'], isEventDriven: true },
  ),
  subject: 'qdisc',
  findUnseen: (output) => (hasFailedListing(output) ? 'tc-filter' : undefined),
}

export interface Qdisc {
  readonly kind: string
  readonly interface: string
  readonly handle: string
  /** The position and parameters, e.g. `root rate 8bit burst 64b lat 0us`. */
  readonly options: string
  readonly isRoot: boolean
  /** False for a qdisc that the kernel attached by default. */
  readonly isConfigured: boolean
  readonly packets: number
  readonly dropped: number
}

/** Parses the output of `qdiscSource`. */
export function parseQdiscs(output = ''): Qdisc[] {
  const entries = output.matchAll(
    /^qdisc (\S+) (\S+) dev (\S+) (.*)\n(?:(?!qdisc ).*\n)*? Sent \d+ bytes (\d+) pkt \(dropped (\d+)/gm,
  )
  return [...entries].map(([, kind, handle, name, options, packets, dropped]) => ({
    kind: kind!,
    interface: name!,
    handle: handle!,
    options: options!.replace(/ (refcnt|direct_packets_stat|seed) \d+| -{4,}/g, '').trim(),
    isRoot: options!.startsWith('root'),
    isConfigured: handle !== '0:',
    packets: Number(packets),
    dropped: Number(dropped),
  }))
}

/** True if the settings alone show that no packet passes. */
export function dropsEverything({ kind, options }: Qdisc): boolean {
  if (kind === 'pfifo' || kind === 'bfifo') return / limit 0[pb]( |$)/.test(options)
  // With `ecn`, netem marks the packets that allow it.
  return kind === 'blackhole' || (kind === 'netem' && / loss 100%/.test(options) && !/ ecn\b/.test(options))
}

/** The filters at one attachment point. */
export interface TcFilterList {
  readonly interface: string
  /** `ingress`, `egress` or `parent <handle>`. */
  readonly position: string
  /** One line per filter, with its matches and actions and without handles. */
  readonly filters: readonly string[]
}

/** Parses the output of `tcFilterSource`. Attachment points without filters are omitted. */
export function parseTcFilters(output = ''): TcFilterList[] {
  return removeFailureMarks(output)
    .split(/^(?=on )/m)
    .flatMap((section) => {
      const [, name, position] = /^on (\S+) (.+)/.exec(section) ?? []
      // `tc` heads the filters of each priority with a line that has no handle.
      const entries = section.split(/^(?=filter )/m).slice(1)
      const filters = entries
        .filter((entry) => !/chain \d+\s*(fh \S+ ht divisor \d+\s*)?$/.test(entry))
        .map(formatFilter)
      return name && position && filters.length > 0 ? [{ interface: name, position, filters }] : []
    })
}

const formatFilter = (entry: string): string =>
  entry
    .replace(/\s+/g, ' ')
    .replace(/ (fh|handle|index|ref|bind|id|installed|used) (0x)?[\da-f:]+\b(?: sec)?/g, (text, word) =>
      // The handle of an fw filter is the mark that it matches.
      word === 'handle' && / fw /.test(entry) ? text : '',
    )
    .trim()
