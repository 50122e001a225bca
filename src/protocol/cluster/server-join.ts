/** The routes behind a server's join line. packaging/netq-downloads/join.sh is their client. */

export const JOIN_SCRIPT = 'join.sh'
/** Under the console's DOWNLOAD_PATH. */
export const JOIN_ENDPOINT = 'join'

/** A pending replacement lasts as long. */
export const MAX_JOIN_LINE_MS = 3_600_000

export interface JoinGrant {
  /** The server list in order, with the fingerprints that the issuing server has verified. */
  readonly servers: readonly { readonly address: string; readonly fingerprint?: string | undefined }[]
}
