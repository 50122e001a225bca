/** The database, default retention policy and measurement that hold the samples. */
export const INFLUX_DATABASE = 'netq'
export const SAMPLES_RETENTION_POLICY = 'netq'
export const SAMPLES_MEASUREMENT = 'interface_stats'
/** The retention policy for the state of netq-stats-pushd, which never expires. */
export const STATE_RETENTION_POLICY = 'state'

/** The port on which netq-stats-pushd serves Grafana and other clients (read-proxy.ts). */
export const INFLUX_PROXY_PORT = 8086
/**
 * InfluxDB's own HTTP port and its unauthenticated backup port. Neither can be disabled, so on an installed
 * server both are in a private network namespace (netq-influxdb.service).
 */
export const INFLUX_HTTP_PORT = 8087
export const INFLUX_BACKUP_PORT = 8088

/** The administrator, and the user that may only read the statistics. */
export const INFLUX_ADMIN_USER = 'netq'
export const INFLUX_READER_USER = 'grafana'

/** Returns the loopback address to listen on. Servers that share a machine each have their own. */
export function resolveInfluxHost(address: string | undefined): string {
  return address?.startsWith('127.') ? address : '127.0.0.1'
}

/** Returns a fully qualified measurement, for a FROM clause. */
export const qualifyMeasurement = (measurement: string, policy = SAMPLES_RETENTION_POLICY) =>
  `"${INFLUX_DATABASE}"."${policy}"."${measurement}"`

export const QUALIFIED_SAMPLES_MEASUREMENT = qualifyMeasurement(SAMPLES_MEASUREMENT)
