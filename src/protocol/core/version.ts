/**
 * The protocol version of this build. A release that changes what servers or agents send each other raises
 * it, and sets the minimum to that of the last release.
 */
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
