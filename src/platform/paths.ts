import { join } from 'node:path'
import { filterServices, getServiceDeclaration, type ServiceName } from './service-catalog.ts'

/** Where everything of one server or node is: the page's paths, below its root folder ('/' in production). */
export function resolvePaths(root: string) {
  const under = (...segments: string[]) => join(root, ...segments)
  return {
    root,
    netqConfig: under('etc/netq/netq.yml'),
    netqConfigDir: under('etc/netq/config.d'),
    /** The checks that operators have written. */
    checks: under('etc/netq/checks.d'),
    /** The configuration that this server was given and what it has learned: kept by cts-auth, fsynced. */
    clusterState: under('etc/cts/cluster.json'),
    identityKey: under('etc/cts/identity.key'),
    identityCertificate: under('etc/cts/identity.crt'),
    /** Copies of these, from which they are mended where they are damaged. */
    clusterStateCopy: under('var/lib/cts/cluster.json'),
    identityCopy: under('var/lib/cts/identity.pem'),
    secretsCopy: under('var/lib/cts/secrets.json'),
    secrets: under('etc/cts/secrets.json'),
    /** What netqd and the console show over TLS: a key and its certificates (server/pki/service-certificates.ts). */
    httpsCertificate: under('etc/cts/door/door.pem'),
    /** What the services of this server need of the secrets, and no more: they may read it. */
    serviceSecrets: under('etc/cts/run/services.json'),
    /** The log-in of the administrator of this server's Redis and Sentinel: root's, and no other server's. */
    adminPassword: under('etc/cts/admin.json'),
    redisConfig: under('etc/cts/run/redis/redis_6379.conf'),
    sentinelConfig: under('etc/cts/run/redis/snt1.conf'),
    /** What Redis and Sentinel show who connects over TLS (server/pki/service-certificates.ts). */
    storeKey: under('etc/cts/run/redis/tls.key'),
    storeCertificate: under('etc/cts/run/redis/tls.crt'),
    /** The certificates of the servers that they believe where they speak TLS with each other. */
    peerCaBundle: under('etc/cts/run/redis/servers.crt'),
    /**
     * Where each is administered: folders of the user that they run as, which only that one and root may
     * enter.
     */
    redisSocket: under('run/cts/redis/redis.sock'),
    sentinelSocket: under('run/cts/sentinel/sentinel.sock'),
    redisData: under('var/lib/cts/redis'),
    archive: under('var/lib/cts/archive'),
    /**
     * The newest backup, the earlier ones, what cts-backup says, and where a backup is loaded to see whether
     * it is one.
     */
    backup: under('var/log/backup'),
    olderBackups: under('var/backup'),
    historyBackups: under('var/backup/history'),
    backupLog: under('var/log/cts/cts-backup.log'),
    backupTempDir: under('var/lib/cts/scratch'),
    /** The same for a restore, which root makes. */
    restoreTempDir: under('var/lib/cts/restoring'),
    /** Where cts-support puts its archives. */
    support: under('var/support'),
    ctsLogs: under('var/log/cts'),
    /** Of each service what its process says. */
    logs: Object.fromEntries(
      filterServices(() => true).map((name) => [name, under(getServiceDeclaration(name).log)]),
    ) as Readonly<Record<ServiceName, string>>,
    /** The page's log of the notifier: a line a notification. */
    notifierLog: under('var/log/netq-notifier.log'),
    /** What netq.yml and the store last agreed on: kept by cts-auth. */
    notifierAgreed: under('var/lib/cts/notifier-agreed'),
    /** A stop of writes that was told: kept by the notifier. */
    notifierAlarm: under('var/lib/cts/notifier/alarm.json'),
    notifierUnrecorded: under('var/lib/cts/notifier/unrecorded.json'),
    /** The past, as netq-history keeps it and netqd reads it. */
    history: under('var/lib/cts/history/history.db'),
    /** By which cts-auth asks netq-history, for another server. */
    historySocket: under('run/netq/netq-history.sock'),
    influxConfig: under('etc/netq/influxdb.conf'),
    influxData: under('var/lib/cts/influxdb'),
    /** By which InfluxDB is asked: in such a folder, too. */
    influxSocket: under('run/cts/influxdb/influxdb.sock'),
    /** The passwords of its administrator, and of who may read the statistics with Grafana: a line each. */
    influxPassword: under('var/lib/cts/influxdb/password'),
    grafanaPassword: under('var/lib/cts/influxdb/grafana-password'),
    spool: under('var/lib/netq/agent/spool'),
    agentState: under('var/lib/netq/agent/agent.json'),
    /** What makes this agent the owner of its host name, and a token that lets a new host in. */
    agentSecret: under('var/lib/netq/agent/secret'),
    agentToken: under('var/lib/netq/agent/token'),
    /** The certificates of the servers that this node's agent reports to. */
    agentServers: under('var/lib/netq/agent/known_servers'),
    /** What an operator has the agent run, and how it does: /run/netq-agent-running.json links to it. */
    agentCommands: under('var/lib/netq/agent/commands.json'),
    /** What the running agent says of itself, for `netq config show server`. */
    agentStatus: under('run/netq/netq-agent.json'),
    /** What the running notifier says of itself, for `netq config ts show notifier`. */
    notifierStatus: under('run/netq/netq-notifier.json'),
    netqdSocket: under('run/netq/netqd.sock'),
    /** cts-auth's: everybody may look on the one, and administrators change something on the other. */
    ctsAuthSocket: under('run/cts/cts-auth.sock'),
    ctsAdminSocket: under('run/cts/cts-auth-admin.sock'),
    /** The same of those that its netqd asks. */
    knownServers: under('var/lib/netq/netqd/known_servers'),
    /**
     * The users of this machine, who is in the group that may administer, and the service by which users log
     * in.
     */
    users: under('etc/passwd'),
    groups: under('etc/group'),
    pam: under('etc/pam.d'),
    /** One file a service that runs as a child process: its pid and the start time of that pid. */
    pids: under('run/netq/pids'),
  }
}

export type Paths = ReturnType<typeof resolvePaths>
