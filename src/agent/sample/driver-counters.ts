import { IS_PORT_FUNCTION } from '../../collect/linux/link/port.ts'
import {
  type DriverSample,
  HARDWARE_COUNTERS,
  type HardwareCounter,
  type HardwareSample,
  type SampleData,
} from '../../protocol/stats/samples.ts'
import type { ExecCommand } from '../../tables/core/source-definitions.ts'

/**
 * Prints the driver's own counters and the IEEE and RMON groups, which need ethtool 5.13 and a physical
 * device. A port without statistics is not an error.
 */
const SCRIPT = `command -v ethtool >/dev/null || exit 127
${IS_PORT_FUNCTION}
for port; do
  echo "port $port"
  ethtool -S "$port" 2>/dev/null
  is_port "$port" && ethtool -S "$port" --all-groups 2>/dev/null
done
:`

export function buildDriverCountersCommand(ports: readonly string[]): ExecCommand {
  const scriptName = 'driver-counters'
  return { argv: ['sh', '-c', SCRIPT, scriptName, ...ports], scriptName }
}

/** Parses the output of that command. A name that a driver repeats for each queue gets a number. */
export function parseDriverCounters(output: string): SampleData['driver'] {
  const ports = new Map<string, DriverSample>()
  for (const section of output.split(/^port /m).slice(1)) {
    const names = [] as string[]
    const values = [] as number[]
    const repeats = new Map<string, number>()
    for (const [, name, value] of section.matchAll(/^ *([!-~][ -~]{0,99}): (\d+)$/gm)) {
      const count = (repeats.get(name!) ?? 0) + 1
      repeats.set(name!, count)
      names.push(count === 1 ? name! : `${name} #${count}`)
      values.push(Number(value))
    }
    if (names.length > 0) ports.set(section.split('\n', 1)[0]!, { names, values })
  }
  return ports
}

/** The names of each counter, best first: the kernel's standard name, then those of common drivers. */
const DRIVER_NAMES: Readonly<Record<HardwareCounter, string>> = {
  rx_broadcast:
    'eth-mac-BroadcastFramesReceivedOK HwIfInBcastPkts rx_broadcast_phy a_broadcast_frames_received_ok rx_bcast_frames rx_broadcast rx_bcast_packets broadcast',
  tx_broadcast:
    'eth-mac-BroadcastFramesXmittedOK HwIfOutBcastPkts tx_broadcast_phy a_broadcast_frames_xmitted_ok tx_bcast_frames tx_broadcast tx_bcast_packets',
  tx_multicast:
    'eth-mac-MulticastFramesXmittedOK HwIfOutMcastPkts tx_multicast_phy a_multicast_frames_xmitted_ok tx_mcast_frames tx_multicast tx_mcast_packets',
  rx_crc_errors:
    'eth-mac-FrameCheckSequenceErrors rx_crc_errors_phy a_frame_check_sequence_errors rx_fcs_err_frames port.rx_crc_errors rx_crc_errors.nic rx_crc_errors rx_fcs_errors',
  rx_oversize_errors:
    'rmon-etherStatsOversizePkts eth-mac-FrameTooLongErrors rx_oversize_pkts_phy a_frame_too_long_errors rx_ovrsz_frames port.rx_oversize rx_oversize.nic rx_long_length_errors',
  rx_undersize_errors:
    'rmon-etherStatsUndersizePkts rx_undersize_pkts_phy ether_stats_undersize_pkts rx_undrsz_frames port.rx_undersize rx_undersize.nic rx_short_length_errors',
  rx_alignment_errors: 'eth-mac-AlignmentErrors a_alignment_errors rx_align_err_frames rx_align_errors',
  rx_jabber_errors:
    'rmon-etherStatsJabbers rx_jabbers_phy rx_jbr_frames port.rx_jabber rx_jabber.nic rx_jabbers',
  rx_symbol_errors: 'eth-phy-SymbolErrorDuringCarrier rx_symbol_err_phy a_symbol_error_during_carrier',
}

/** Extracts the counters that mean the same for every driver. Omits ports that have none of them. */
export function toHardwareCounters(ports: SampleData['driver']): SampleData['hardware'] {
  const candidates = HARDWARE_COUNTERS.map((counter) => [counter, DRIVER_NAMES[counter].split(' ')] as const)
  const hardware = new Map<string, HardwareSample>()
  for (const [port, { names, values }] of ports) {
    const counters = candidates.flatMap(([counter, known]) => {
      const name = known.find((candidate) => names.includes(candidate))
      return name === undefined ? [] : [[counter, values[names.indexOf(name)]!] as const]
    })
    if (counters.length > 0) hardware.set(port, Object.fromEntries(counters))
  }
  return hardware
}
