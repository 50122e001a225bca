/**
 * Where the statistics are in InfluxDB: database, its default retention policy, and the measurement of the
 * samples.
 */
export const INFLUX_DATABASE = 'netq'
export const SAMPLES_POLICY = 'netq'
export const SAMPLES_MEASUREMENT = 'interface_stats'
/** The retention policy of what netq-stats-pushd remembers: nothing of it is forgotten. */
export const STATE_POLICY = 'state'

/**
 * The fields of a sample: counters since the interface came up, as the kernel has them. The tags are
 * hostname, interface.
 */
export const INTERFACE_COUNTERS = [
  'rx_bytes',
  'rx_packets',
  'rx_errs',
  'rx_drop',
  'rx_frame',
  'rx_multicast',
  'tx_bytes',
  'tx_packets',
  'tx_errs',
  'tx_drop',
  'tx_colls',
  'tx_carrier',
] as const

export type InterfaceCounter = (typeof INTERFACE_COUNTERS)[number]

/** Where netq-stats-pushd lets Grafana and other programs ask for the statistics (read-proxy.ts). */
export const INFLUX_PROXY_PORT = 8086
/**
 * Where InfluxDB itself listens for HTTP, and for its own backup tool, which asks for no log-in. It cannot be
 * without either; on an installed machine both are in a network of its own (netq-influxdb.service).
 */
export const INFLUX_HTTP_PORT = 8087
export const INFLUX_BACKUP_PORT = 8088

/** Its administrator, and who may read the statistics and nothing else. */
export const INFLUX_ADMIN_USER = 'netq'
export const INFLUX_READER_USER = 'grafana'

/**
 * Where this server's InfluxDB is asked for by others: on its loopback; on a machine with several servers, on
 * that server's part of it.
 */
export function resolveInfluxHost(address: string | undefined): string {
  return address?.startsWith('127.') ? address : '127.0.0.1'
}

/** The samples in a FROM clause. */
export const SAMPLES_SOURCE = `"${INFLUX_DATABASE}"."${SAMPLES_POLICY}"."${SAMPLES_MEASUREMENT}"`
