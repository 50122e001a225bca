/** The request header in which a node names its host. */
export const NODE_IDENTITY_HEADER = 'netq-node'

/** The header with the node's read key (agent-login.ts). */
export const NODE_KEY_HEADER = 'netq-node-key'

/**
 * Returns the hostname, or undefined if the text is malformed. Release 0.5.0 puts a digest after the name.
 */
export const parseNodeHostname = (text: string): string | undefined =>
  /^([a-z\d][\w.-]{0,252})(?: [\da-f]{64})?$/.exec(text)?.[1]
