/** The routes behind the install line. packaging/netq-downloads/install.sh is their client. */

/** On the console's port. */
export const DOWNLOAD_PATH = '/download/'
export const INSTALL_SCRIPT = 'install.sh'

export interface TokenCheck {
  readonly isValid: boolean
  /** A standalone server has no address, because the node knows better how it reaches it. */
  readonly servers: readonly { readonly address?: string; readonly fingerprint: string | undefined }[]
}
