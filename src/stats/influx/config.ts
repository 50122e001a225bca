import type { InstallPaths } from '../../base/platform/paths.ts'
import { INFLUX_BACKUP_PORT, INFLUX_HTTP_PORT, resolveInfluxHost } from './names-and-ports.ts'

/**
 * Renders influxdb.conf for InfluxDB 1.x. netq connects over the unix socket with credentials; other clients
 * go through read-proxy.ts. Retention is not configured here: netq-stats-pushd sets it from netq.yml.
 * The output is packaged as a conffile. Any change, even to a comment, makes dpkg prompt on upgrade if the
 * operator has edited the file.
 * @param address the server's address from its environment (see resolveInfluxHost)
 */
export function renderInfluxConfig(paths: InstallPaths, address: string | undefined): string {
  const host = resolveInfluxHost(address)
  return `# InfluxDB of netq: the interface statistics of this server.
reporting-disabled = true
bind-address = "${host}:${INFLUX_BACKUP_PORT}"

[meta]
  dir = "${paths.influxData}/meta"

[data]
  dir = "${paths.influxData}/data"
  wal-dir = "${paths.influxData}/wal"
  # Every write is on the disk before it is answered: what netq-stats-pushd has counted as written, is.
  wal-fsync-delay = "0s"
  query-log-enabled = false

[retention]
  check-interval = "30m"

[monitor]
  store-enabled = false

[subscriber]
  enabled = false

[continuous_queries]
  enabled = false

[http]
  bind-address = "${host}:${INFLUX_HTTP_PORT}"
  unix-socket-enabled = true
  bind-socket = "${paths.influxSocket}"
  auth-enabled = true
  pprof-enabled = false
  log-enabled = false
`
}
