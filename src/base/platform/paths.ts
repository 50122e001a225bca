import { join } from 'node:path'
import { filterServices, getServiceDeclaration, type ServiceName } from './service-catalog.ts'

/** Returns all file paths of a server or node under `root`, which is '/' in production. */
export function resolvePaths(root: string) {
  const under = (...segments: string[]) => join(root, ...segments)
  return {
    root,
    netqConfig: under('etc/netq/netq.yml'),
    netqConfigDir: under('etc/netq/config.d'),
    /** NETQ_ADDRESS and NETQ_BIND_ADDRESS of a server. Written by the operator. */
    serverDefaults: under('etc/default/netq-ts'),
    /** Custom checks. */
    checks: under('etc/netq/checks.d'),
    /** Configured and learned cluster state. Written and fsynced by cts-auth. */
    clusterState: under('etc/cts/cluster.json'),
    identityKey: under('etc/cts/identity.key'),
    identityCertificate: under('etc/cts/identity.crt'),
    /** Random text that tells this server's agent from that of the server it was cloned from. */
    cloneId: under('etc/cts/clone-id'),
    /** The address that setup was given for a standalone server, for the links in notifications. */
    reachableAddress: under('var/lib/cts/reachable-address'),
    /** The unused tokens of join lines. They outlast a restart of cts-auth, but not of the machine. */
    joinTokens: under('run/cts/join-tokens.json'),
    /** Recovery copies, used to repair corrupt originals. */
    clusterStateCopy: under('var/lib/cts/cluster.json'),
    identityCopy: under('var/lib/cts/identity.pem'),
    secretsCopy: under('var/lib/cts/secrets.json'),
    secrets: under('etc/cts/secrets.json'),
    /** The cluster key in use, and the progress of its rotation. */
    keyring: under('etc/cts/keyring.json'),
    /** In a directory of its own, because a unit cannot hide a file that is replaced. */
    secretsKey: under('etc/cts/key/secrets.key'),
    /** TLS keys and certificate chains of netqd and the console; see http/https-certificates.ts. */
    httpsCertificate: under('etc/cts/door/door.pem'),
    generatedCertificate: under('etc/cts/door/generated.pem'),
    installedCertificate: under('etc/cts/door/installed.pem'),
    /** The source of installedCertificate, under certbot's names, in a directory that only root can enter. */
    operatorCertificate: under('etc/cts/tls/fullchain.pem'),
    operatorKey: under('etc/cts/tls/privkey.pem'),
    /** The subset of the secrets that the unprivileged services may read. */
    serviceSecrets: under('etc/cts/run/services.json'),
    /** Admin password of the local Redis and Sentinel. Readable by root only, and unique to this server. */
    adminPassword: under('etc/cts/admin.json'),
    redisConfig: under('etc/cts/run/redis/redis_6379.conf'),
    sentinelConfig: under('etc/cts/run/redis/snt1.conf'),
    /** TLS key and certificate of Redis and Sentinel. */
    storeKey: under('etc/cts/run/redis/tls.key'),
    storeCertificate: under('etc/cts/run/redis/tls.crt'),
    /** Server certificates that Redis and Sentinel trust for TLS between servers. */
    peerCaBundle: under('etc/cts/run/redis/servers.crt'),
    /** The service group can connect to the socket of Redis, but not to that of Sentinel. */
    redisSocket: under('run/cts/redis/redis.sock'),
    sentinelSocket: under('run/cts/sentinel/sentinel.sock'),
    redisData: under('var/lib/cts/redis'),
    /** The version of the confirmed data that this server gave up as damaged, until it has a copy again. */
    redisOwed: under('var/lib/cts/redis-owed.json'),
    /** Exists while `redisData` must hold data, so that a deleted directory is not taken for a new one. */
    redisInUse: under('var/lib/cts/redis-in-use'),
    archive: under('var/lib/cts/archive'),
    /** Directory of the latest backup. */
    backup: under('var/log/backup'),
    olderBackups: under('var/backup'),
    historyBackups: under('var/backup/history'),
    backupLog: under('var/log/cts/cts-backup.log'),
    backupTempDir: under('var/lib/cts/scratch'),
    /** Like backupTempDir, where backups are loaded for verification, but for restores, which run as root. */
    restoreTempDir: under('var/lib/cts/restoring'),
    /** Archives written by cts-support. */
    support: under('var/support'),
    ctsLogs: under('var/log/cts'),
    /** Process log of each service. */
    logs: Object.fromEntries(
      filterServices(() => true).map((name) => [name, under(getServiceDeclaration(name).log)]),
    ) as Readonly<Record<ServiceName, string>>,
    /** NetQ's notification log, with one line per notification. */
    notifierLog: under('var/log/netq-notifier.log'),
    /** The notifier settings at the last sync between netq.yml and the store. Written by cts-auth. */
    notifierAgreed: under('var/lib/cts/notifier-agreed'),
    /** The console sessions that cts-auth watches, and those that have ended. */
    consoleSessions: under('var/lib/cts/console-sessions.json'),
    /** Audit entries that the cluster has not stored yet. Written by cts-auth. */
    auditSpool: under('var/lib/cts/audit-spool.json'),
    /** The write outage that the notifier has already reported. */
    notifierAlarm: under('var/lib/cts/notifier/alarm.json'),
    /** Likewise, the outage of the master's cts-auth. */
    notifierHeartbeatAlarm: under('var/lib/cts/notifier/heartbeat-alarm.json'),
    /** A copy of the notifier's settings, for alarms while no Redis runs. */
    notifierSettings: under('var/lib/cts/notifier/settings.json'),
    /** The other members' addresses, which the notifier asks while cts-auth is down. */
    notifierPeers: under('var/lib/cts/notifier/peers.json'),
    notifierUnrecorded: under('var/lib/cts/notifier/unrecorded.json'),
    /** Written by netq-history, read by netqd. */
    history: under('var/lib/cts/history/history.db'),
    /** cts-auth forwards history requests from peers to this socket. */
    historySocket: under('run/netq/netq-history.sock'),
    /** cts-auth has devices tested through this socket. */
    pollerSocket: under('run/netq/netq-poller.sock'),
    /** Exists while the poller has no devices, and has released its memory. */
    pollerIdleMarker: under('run/netq/netq-poller.idle'),
    influxConfig: under('etc/netq/influxdb.conf'),
    influxData: under('var/lib/cts/influxdb'),
    /** In a directory that only the service user and root can enter. */
    influxSocket: under('run/cts/influxdb/influxdb.sock'),
    /** One-line files with the passwords of the InfluxDB admin and of the read-only Grafana user. */
    influxPassword: under('var/lib/cts/influxdb/password'),
    grafanaPassword: under('var/lib/cts/influxdb/grafana-password'),
    spool: under('var/lib/netq/agent/spool'),
    agentState: under('var/lib/netq/agent/agent.json'),
    /** The secret that proves ownership of the hostname, and the enrollment token for a new host. */
    agentSecret: under('var/lib/netq/agent/secret'),
    /** Exists from `netq config change agent secret` until the servers have accepted it. */
    agentNextSecret: under('var/lib/netq/agent/next-secret'),
    agentToken: under('var/lib/netq/agent/token'),
    /** What this node's netqd presents with a query: the agent's identity, or an API token. */
    nodeIdentity: under('var/lib/netq/node-identity'),
    nodeApiToken: under('var/lib/netq/api-token'),
    /** Pinned certificates of the servers that the agent reports to. */
    agentServers: under('var/lib/netq/agent/known_servers'),
    /** User commands and their status. /run/netq-agent-running.json links to this file. */
    agentCommands: under('var/lib/netq/agent/commands.json'),
    /** The probe assignment and the latest results. */
    agentProbes: under('var/lib/netq/agent/probes.json'),
    /** The agent packages that the install line fetches, from the package netq-downloads. */
    downloads: under('usr/share/netq/downloads'),
    /** Status of the running agent, for `netq config show server`. */
    agentStatus: under('run/netq/netq-agent.json'),
    /** Which filesystems were writable when the agent first saw them. */
    agentMounts: under('run/netq/netq-agent-mounts.json'),
    /** Status of the running notifier, for `netq show channels`. */
    notifierStatus: under('run/netq/netq-notifier.json'),
    /** The proxy variables of the running notifier, for `netq test channel`. */
    notifierProxyEnvironment: under('run/netq/netq-notifier-proxy.json'),
    netqdSocket: under('run/netq/netqd.sock'),
    /** Exists while netqd is idle or resuming, and so needs longer to respond. */
    netqdIdleMarker: under('run/netq/netqd.idle'),
    /** The first socket is public and read-only; the second is for administrators. */
    ctsAuthSocket: under('run/cts/cts-auth.sock'),
    ctsAdminSocket: under('run/cts/cts-auth-admin.sock'),
    /** Pinned certificates of the servers that this node's netqd forwards queries to. */
    knownServers: under('var/lib/netq/netqd/known_servers'),
    /** System files for authentication and authorization. */
    users: under('etc/passwd'),
    groups: under('etc/group'),
    pam: under('etc/pam.d'),
    /** systemd-logind's record of each login session. */
    loginSessions: under('run/systemd/sessions'),
    /** Pid files (pid and start time) of services that run as child processes. */
    pids: under('run/netq/pids'),
  }
}

export type InstallPaths = ReturnType<typeof resolvePaths>
