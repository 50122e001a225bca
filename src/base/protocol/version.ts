/**
 * The protocol version tells servers and agents of different releases what the other side supports. Compare
 * it with a member of PROTOCOL_VERSIONS; do not add a feature flag to a message or parse a release version.
 *
 * To change what servers or agents send each other, add a member here, raise PROTOCOL_VERSION and extend the
 * table in docs/reference/stability.md. A higher version supports everything that a lower one does, so an
 * unknown higher version is never an error.
 */
export const PROTOCOL_VERSIONS = {
  /**
   * Release 0.1.0, first build. Servers administer each other's Redis with a shared login, and agents send
   * one batch per call, in clear text and without a secret.
   */
  initial: 1,
  /**
   * Release 0.1.0, second build. Only a server's own cts-auth administers its Redis (`/v1/take-over`,
   * `/v1/stage`), the store has `netq_push` and `netq_vouched`, and agents use TLS and a secret.
   */
  localAdministration: 2,
  /** Release 0.2.0. Server reports, store replies and agent heartbeats carry the protocol version. */
  explicitVersion: 3,
  /** Release 0.2.0. Servers confirm what they have on disk (`/v1/flush`), and store replies report it. */
  diskFlush: 4,
  /** Release 0.2.0. The replicas elect the successor of a lost master, and inform the Sentinels. */
  replicaElection: 5,
  /** Release 0.2.0. Read access, token restrictions, the audit log and rotation of the cluster key. */
  accessControl: 6,
  /** Release 0.2.0. Alerts, threshold rules, the Alertmanager channel and a CA file per channel. */
  alerts: 7,
  /** Release 0.3.0. The master learns the baseline, and edits it on request (`/v1/baseline`). */
  baseline: 8,
  /** Release 0.3.0. Labels (`/v1/labels`), and label selectors in settings. */
  labels: 9,
  /** Release 0.3.0. Maintenance windows, and accepting an alert. */
  maintenance: 10,
  /** Release 0.3.0. Planned changes, and the token scope `change`. */
  changeGate: 11,
  /** Release 0.3.0. Polled devices, their credentials, and the pollers. */
  devices: 12,
  /** Release 0.3.0. Devices that are read by eAPI or SSH, their logins and their fingerprints. */
  commandDrivers: 13,
  /** Release 0.3.0. Agents log in to the store. Single sign-on, the operator role, and sites. */
  logins: 14,
  /** Release 0.4.0. Servers test the paths between them, and recover from damaged files and wrong clocks. */
  recovery: 15,
  /** Release 0.4.0. Intent rules with ports, their probes, and the agents' socket summaries. */
  flows: 16,
  /** Release 0.4.0. Pollers report watermarks. Weekly silences, corrections of alerts, and `flap-hold`. */
  watermarks: 17,
  /** Release 0.4.0. `netq apply`, the token scope `configure`, and enrollment tokens that expire. */
  configuration: 18,
  /** Release 0.5.0. A replica delivers the notifications that the master does not. */
  redundantPaging: 19,
  /** Release 0.5.0. A server joins with a one-time token, and the servers enroll their own agents. */
  serverJoin: 20,
  /** Release 0.5.0. The limit `audit-days`, and devices that are held for an administrator. */
  tokenGuards: 21,
  /** Release 0.5.0. A server wakes its peers when it sees a change, so that they can poll it rarely. */
  wakeUps: 22,
} as const

/** The protocol version of this build. */
export const PROTOCOL_VERSION = 23

/** The oldest protocol that this build works with: that of release 0.5.0. */
export const MIN_PROTOCOL_VERSION = 22

/** The release with that protocol, for messages. */
export const MIN_RELEASE = '0.5.0'

/**
 * Returns true if this build works with a server or an agent. A higher version than its own is no error.
 * @param declared the version in its message; release 0.1.0 sends none
 */
export const isSupportedProtocol = (declared: unknown): boolean =>
  typeof declared === 'number' && declared >= MIN_PROTOCOL_VERSION

/**
 * Returns the protocol version of a server, a store or an agent.
 * @param declared the version in its message; builds before protocol 3 send none
 * @param hasProtocol2Field whether the message has a field that protocol 1 never sends
 */
export function resolveProtocolVersion(declared: unknown, hasProtocol2Field: boolean): number {
  if (typeof declared === 'number' && Number.isSafeInteger(declared) && declared >= PROTOCOL_VERSIONS.initial)
    return declared
  return hasProtocol2Field ? PROTOCOL_VERSIONS.localAdministration : PROTOCOL_VERSIONS.initial
}
