/** The kernel objects whose changes netlink reports along with their new state. */
export type KernelObjectKind = 'ipv4-route' | 'ipv6-route' | 'neighbor' | 'fdb'

/** An unvalidated object from a command's JSON output. */
export type JsonObject = Readonly<Record<string, unknown>>

/** A netlink notification about one object. */
export interface KernelEvent {
  readonly kind: KernelObjectKind
  /** `replaced` means that the object overwrites one with the same identity in the kernel. */
  readonly op: 'added' | 'replaced' | 'gone'
  /** The object as `ip` or `bridge` would print it. For a removed object, its last state. */
  readonly item: JsonObject
}

/** A subprocess to run. */
export interface ExecCommand {
  readonly argv: readonly string[]
  /** Names a shell script in messages, and makes its exit status 127 mean "not installed". */
  readonly scriptName?: string
  /** Recognizes an error exit that only means "nothing here", and returns the output to use for it. */
  readonly toEmptyOutput?: (stdout: string, stderr: string) => string | undefined
}

/** A long-running command that prints something whenever its daemon's state changes. */
export interface ChangeWatchCommand extends ExecCommand {
  /** The daemon's socket, which exists while it runs. */
  readonly socket: string
}

/** A cheap FRR command that the agent repeats about once a second, to detect changes. */
export interface FrrStateWatch {
  readonly daemon: string
  /** The first one that the daemon knows is used. */
  readonly commands: readonly string[]
  /** A global pattern for the parts of the response that matter, as opposed to timers and counters. */
  readonly significant: RegExp
}

/** An HTTP GET endpoint on a daemon's unix socket. */
export interface UnixHttpEndpoint {
  /** The daemon's name, for logs and warnings. */
  readonly name: string
  readonly path: string
  readonly socket: string
  /** Exists while the daemon runs. Checked first, because connecting would make systemd start the daemon. */
  readonly pidFile: string
}

/** Controls when a source is polled. */
interface PollSchedule {
  /** The kernel changes that trigger a poll: see `SOCKET_GROUPS` in the agent's netlink monitor. */
  readonly triggers: readonly string[]
  /** Set if `triggers` cover every change. While netlink works, the source is polled every 5 minutes. */
  readonly isEventDriven?: true
  /**
   * Polls the source `ms` after a change in `table`, the time the daemon needs to react. A session that fails
   * with its link is then reported promptly, and after the link.
   */
  readonly dependsOn?: { readonly table: string; readonly ms: number }
  /** Polls the source after a change in this table. Unlike `dependsOn`, this does not order the two. */
  readonly follows?: string
  /** A command whose output triggers a poll. */
  readonly watch?: ChangeWatchCommand
  /** An FRR command whose changes trigger a poll. */
  readonly frrWatch?: FrrStateWatch
  /** Runs the source only on every Nth periodic poll (default 1). For costly sources whose data can wait. */
  readonly pollEvery?: number
  /** Returns the delay until an extra poll, if the output has data that changes without a trigger. */
  readonly repeatAfterMs?: (output: string) => number | undefined
}

/** What an optional program lists. The agent can tell without the program whether a node has any. */
export type ProgramSubject =
  | 'nftables'
  | 'iptables-nft'
  | 'iptables-legacy'
  | 'ebtables-legacy'
  | 'ipset'
  | 'qdisc'
  | 'wireguard'
  | 'team'
  | 'vxlan'
  | 'port'
  | 'mstpd'
  | 'lldpd'
  | 'containerd'

/** What a daemon that the agent cannot reach would list. `host` is what a container sees nothing of. */
export type DaemonSubject = 'bgp' | 'ospf' | 'vrrp' | 'host' | 'host-sockets'

/** What an installed program failed to list, while the rest of its table is current. */
export type ListingSubject = 'tc-filter' | 'vni-map' | 'nexthop' | 'team-state' | 'tcx'

export type SourceSubject = ProgramSubject | DaemonSubject | ListingSubject

/** The output of a command. A command that is not installed is logged once and is not an error. */
export interface ExecSource extends PollSchedule, ExecCommand {
  readonly kind: 'exec'
  /** If the program is missing and the node may have such a thing, the agent reports it as unseen. */
  readonly subject?: ProgramSubject
  /** Returns what an output leaves out, because a second program is missing or a listing failed. */
  readonly findUnseen?: (output: string) => SourceSubject | undefined
  /** Files in /proc. While all are empty or missing, the output is empty and no process is started. */
  readonly requiresAnyOf?: readonly string[]
  /** A program that the script needs. While it is not installed, no process is started. */
  readonly requiresProgram?: string
  /** While it returns false, the output is empty and no process is started. */
  readonly isNeeded?: () => boolean
  /** The source only adds detail. If it fails, its output is undefined and its table is still collected. */
  readonly isOptional?: true
  /** Multiplies the time that the command may take. */
  readonly timeoutFactor?: number
  /** Shrinks a large output once, for all the tables that read it. It may throw. */
  readonly condense?: (output: string) => string
  /** The output may name a time daemon that its client cannot reach. The agent then queries it directly. */
  readonly mayNameTimeDaemon?: true
}

/** Kernel settings, printed as `<path> = <value>`. */
export interface SysctlSource extends PollSchedule {
  readonly kind: 'sysctl'
  readonly name: string
  /** Absolute paths, or those below /proc/sys. A directory `*` stands for every interface. */
  readonly paths: readonly string[]
  /** Files in /proc that are printed whole, each after the line `# <path>`. */
  readonly files?: readonly string[]
}

/** The tcx hooks with an eBPF program, as lines of `<interface> <direction>`, or the line `denied`. */
export interface TcxSource extends PollSchedule {
  readonly kind: 'tcx'
  readonly name: string
  readonly findUnseen: (output: string) => SourceSubject | undefined
}

/**
 * A command for an FRR daemon. The agent sends it over the daemon's vty socket, because starting vtysh costs
 * 37 ms of CPU. It falls back to vtysh where FRR runs elsewhere, such as in a container.
 */
export interface FrrVtySource extends PollSchedule {
  readonly kind: 'vty'
  readonly daemon: string
  readonly command: string
  /** Never falls back to vtysh, which would start a process for a daemon that few nodes run. */
  readonly isLocalOnly?: true
}

/** Commands for every BIRD on the node, sent over its control socket. The output is empty if none runs. */
export interface BirdSource extends PollSchedule {
  readonly kind: 'bird'
  readonly name: string
  readonly commands: readonly string[]
  /** Returns the commands to send next, given the replies to `commands`. */
  readonly listFollowUps?: (replies: string) => readonly string[]
}

/** An HTTP request to a daemon. The output is empty while the daemon is stopped. */
export interface UnixHttpSource extends PollSchedule, UnixHttpEndpoint {
  readonly kind: 'socket'
  /** The path on which the daemon streams one line per change. Each line triggers a poll. */
  readonly eventsPath?: string
}

/** Kernel objects that `argv` dumps as a JSON array and netlink events keep current. */
export interface NetlinkSource extends PollSchedule, ExecCommand {
  readonly kind: 'netlink'
  readonly objectKind: KernelObjectKind
  /** Objects without a string in each of these fields are skipped. */
  readonly requiredFields: readonly string[]
}

/** An input of a table. Tables that declare the same source share one poll of it. */
export type TableSource =
  | ExecSource
  | FrrVtySource
  | BirdSource
  | UnixHttpSource
  | NetlinkSource
  | SysctlSource
  | TcxSource

/** For data that may be 30 s old. Keeps the idle agent below 1% CPU. */
export const POLL_EVERY_OTHER_CYCLE = { pollEvery: 2 }
/** Polls after a link change. FRR daemons took up to 70 ms to drop the neighbors behind a failed link. */
export const POLL_AFTER_LINK_CHANGE = { dependsOn: { table: 'link', ms: 100 } }

/** Polls when FRR's configuration is edited. */
export const POLL_AFTER_CONFIG_CHANGE = { follows: 'config' }
/** Polls when a BGP session comes up or fails. `failed` omits healthy sessions, but old versions lack it. */
export const POLL_AFTER_BGP_CHANGE: { readonly frrWatch: FrrStateWatch } = {
  frrWatch: {
    daemon: 'bgpd',
    commands: ['show bgp vrf all summary failed json', 'show bgp vrf all summary json'],
    significant: /"[^"\n]+": ?\{|"(totalPeers|connections\w+|lastResetDueTo)":.*|"Established"/g,
  },
}

export function defineExecSource(argv: readonly string[], schedule: Partial<PollSchedule> = {}): ExecSource {
  return { kind: 'exec', argv, triggers: [], ...schedule }
}

/**
 * Declares a short `sh` script, for data that no single command prints. It may use only commands that every
 * Debian system has, and exits with 127 if the software it inspects is not installed.
 */
export function defineScriptSource(
  name: string,
  script: string,
  schedule: Partial<PollSchedule> = {},
): ExecSource {
  return { ...defineExecSource(['sh', '-c', script, name], schedule), scriptName: name }
}

/** As the `daemon` of a source, sends the command to every daemon that runs. */
export const ALL_FRR_DAEMONS = '*'

export function defineVtySource(
  daemon: string,
  command: string,
  schedule: Partial<PollSchedule> = {},
): FrrVtySource {
  return { kind: 'vty', daemon, command, triggers: [], ...schedule }
}

export function defineLocalVtySource(
  daemon: string,
  command: string,
  schedule: Partial<PollSchedule>,
): FrrVtySource {
  return { ...defineVtySource(daemon, command, schedule), isLocalOnly: true }
}

export function defineBirdSource(commands: readonly string[], schedule: Partial<PollSchedule>): BirdSource {
  return { kind: 'bird', name: `birdc ${commands.join('; ')}`, commands, triggers: [], ...schedule }
}

export function defineSysctlSource(
  name: string,
  paths: readonly string[],
  schedule: Partial<PollSchedule> = {},
): SysctlSource {
  return { kind: 'sysctl', name, paths, triggers: [], ...schedule }
}

/** @param asic selects the FRR instance on multi-ASIC SONiC, whose vtysh needs `-n` as its first option */
export function toVtyshCommand({ daemon, command }: FrrVtySource, asic?: number): ExecCommand {
  const asicOption = asic === undefined ? [] : ['-n', String(asic)]
  const daemonOption = daemon === ALL_FRR_DAEMONS ? [] : ['-d', daemon]
  return { argv: ['vtysh', ...asicOption, ...daemonOption, '-c', command] }
}

/** Formats a command for messages: as it would be typed, or by its name if it is a script. */
export function formatExecCommand({ argv, scriptName }: ExecCommand): string {
  return scriptName === undefined ? argv.join(' ') : `the script "${scriptName}"`
}

export function formatTableSource(source: TableSource): string {
  if (source.kind === 'sysctl') return `${source.name} sysctls`
  if (source.kind === 'bird' || source.kind === 'tcx') return source.name
  if (source.kind === 'socket') return `${source.name} ${source.path}`
  return formatExecCommand(source.kind === 'vty' ? toVtyshCommand(source) : source)
}
