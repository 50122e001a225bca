/** The routes behind a server's join line. packaging/netq-downloads/join.sh is their client. */

export const JOIN_SCRIPT = 'join.sh'
/** Under the console's DOWNLOAD_PATH. */
export const JOIN_ENDPOINT = 'join'

/** On cts-auth's sockets: of the server that issues the line, and of the one that joins. */
export const JOIN_LINE_PATH = '/v1/setup/join'
export const JOIN_TOKEN_PATH = '/v1/setup/join-token'
export const JOIN_PINS_PATH = '/v1/setup/pins'

/** A pending replacement lasts as long. */
export const MAX_JOIN_LINE_MS = 3_600_000

export interface JoinGrant {
  /** The server list in order, with the fingerprints that the issuing server has verified. */
  readonly servers: readonly { readonly address: string; readonly fingerprint?: string | undefined }[]
}
