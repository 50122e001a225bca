import { join } from 'node:path'
import { filterServices, getServiceDeclaration, type ServiceName } from './service-catalog.ts'

/** Where everything of one server or node is: the page's paths, below its root folder ('/' in production). */
export function resolvePaths(root: string) {
  const at = (...parts: string[]) => join(root, ...parts)
  return {
    root,
    netqConfig: at('etc/netq/netq.yml'),
    netqConfigDir: at('etc/netq/config.d'),
    /** The checks that operators have written. */
    checks: at('etc/netq/checks.d'),
    /** The configuration that this server was given and what it has learned: kept by cts-auth, fsynced. */
    clusterState: at('etc/cts/cluster.json'),
    identityKey: at('etc/cts/identity.key'),
    identityCertificate: at('etc/cts/identity.crt'),
    /** Copies of these, from which they are mended where they are damaged. */
    clusterStateCopy: at('var/lib/cts/cluster.json'),
    identityCopy: at('var/lib/cts/identity.pem'),
    secretsCopy: at('var/lib/cts/secrets.json'),
    secrets: at('etc/cts/secrets.json'),
    /** What netqd and the console show over TLS: a key and its certificates (server/pki/service-certificates.ts). */
    httpsCertificate: at('etc/cts/door/door.pem'),
    /** What the services of this server need of the secrets, and no more: they may read it. */
    serviceSecrets: at('etc/cts/run/services.json'),
    /** The log-in of the administrator of this server's Redis and Sentinel: root's, and no other server's. */
    adminPassword: at('etc/cts/admin.json'),
    redisConfig: at('etc/cts/run/redis/redis_6379.conf'),
    sentinelConfig: at('etc/cts/run/redis/snt1.conf'),
    /** What Redis and Sentinel show who connects over TLS (server/pki/service-certificates.ts). */
    storeKey: at('etc/cts/run/redis/tls.key'),
    storeCertificate: at('etc/cts/run/redis/tls.crt'),
    /** The certificates of the servers that they believe where they speak TLS with each other. */
    peerCaBundle: at('etc/cts/run/redis/servers.crt'),
    /**
     * Where each is administered: folders of the user that they run as, which only that one and root may
     * enter.
     */
    redisSocket: at('run/cts/redis/redis.sock'),
    sentinelSocket: at('run/cts/sentinel/sentinel.sock'),
    redisData: at('var/lib/cts/redis'),
    archive: at('var/lib/cts/archive'),
    /**
     * The newest backup, the earlier ones, what cts-backup says, and where a backup is loaded to see whether
     * it is one.
     */
    backup: at('var/log/backup'),
    olderBackups: at('var/backup'),
    historyBackups: at('var/backup/history'),
    backupLog: at('var/log/cts/cts-backup.log'),
    backupTempDir: at('var/lib/cts/scratch'),
    /** The same for a restore, which root makes. */
    restoreTempDir: at('var/lib/cts/restoring'),
    /** Where cts-support puts its archives. */
    support: at('var/support'),
    ctsLogs: at('var/log/cts'),
    /** Of each service what its process says. */
    logs: Object.fromEntries(
      filterServices(() => true).map((name) => [name, at(getServiceDeclaration(name).log)]),
    ) as Readonly<Record<ServiceName, string>>,
    /** The page's log of the notifier: a line a notification. */
    notifierLog: at('var/log/netq-notifier.log'),
    /** What netq.yml and the store last agreed on: kept by cts-auth. */
    notifierAgreed: at('var/lib/cts/notifier-agreed'),
    /** A stop of writes that was told: kept by the notifier. */
    notifierAlarm: at('var/lib/cts/notifier/alarm.json'),
    notifierUnrecorded: at('var/lib/cts/notifier/unrecorded.json'),
    /** The past, as netq-history keeps it and netqd reads it. */
    history: at('var/lib/cts/history/history.db'),
    /** By which cts-auth asks netq-history, for another server. */
    historySocket: at('run/netq/netq-history.sock'),
    influxConfig: at('etc/netq/influxdb.conf'),
    influxData: at('var/lib/cts/influxdb'),
    /** By which InfluxDB is asked: in such a folder, too. */
    influxSocket: at('run/cts/influxdb/influxdb.sock'),
    /** The passwords of its administrator, and of who may read the statistics with Grafana: a line each. */
    influxPassword: at('var/lib/cts/influxdb/password'),
    grafanaPassword: at('var/lib/cts/influxdb/grafana-password'),
    spool: at('var/lib/netq/agent/spool'),
    agentState: at('var/lib/netq/agent/agent.json'),
    /** What makes this agent the owner of its host name, and a token that lets a new host in. */
    agentSecret: at('var/lib/netq/agent/secret'),
    agentToken: at('var/lib/netq/agent/token'),
    /** The certificates of the servers that this node's agent reports to. */
    agentServers: at('var/lib/netq/agent/known_servers'),
    /** What an operator has the agent run, and how it does: /run/netq-agent-running.json links to it. */
    agentCommands: at('var/lib/netq/agent/commands.json'),
    /** What the running agent says of itself, for `netq config show server`. */
    agentStatus: at('run/netq/netq-agent.json'),
    /** What the running notifier says of itself, for `netq config ts show notifier`. */
    notifierStatus: at('run/netq/netq-notifier.json'),
    netqdSocket: at('run/netq/netqd.sock'),
    /** cts-auth's: everybody may look on the one, and administrators change something on the other. */
    ctsAuthSocket: at('run/cts/cts-auth.sock'),
    ctsAdminSocket: at('run/cts/cts-auth-admin.sock'),
    /** The same of those that its netqd asks. */
    knownServers: at('var/lib/netq/netqd/known_servers'),
    /**
     * The users of this machine, who is in the group that may administer, and the service by which users log
     * in.
     */
    users: at('etc/passwd'),
    groups: at('etc/group'),
    pam: at('etc/pam.d'),
    /** One file a service that runs as a child process: its pid and the start time of that pid. */
    pids: at('run/netq/pids'),
  }
}

export type Paths = ReturnType<typeof resolvePaths>
